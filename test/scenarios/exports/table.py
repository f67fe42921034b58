"""Builds the table of src/model/graph/README.md, and fails if an entry is worse than documented.

    python test/scenarios/exports/table.py [ARCHITECTURE...]

Each architecture is exported with the code blocks of docs/guides/data.md and of that page. medoid then computes a
gradient and an output for another batch size, and both must be PyTorch's. Needs torch, torchvision, onnxscript,
safetensors, transformers and monai, and Node on the PATH.
"""

import contextlib
import io
import json
import logging
import re
import subprocess
import sys
import tempfile
import warnings
from dataclasses import dataclass
from pathlib import Path

import torch
from models import ARCHITECTURES, Architecture
from safetensors.torch import load_file
from torch import Tensor, nn

HERE = Path(__file__).resolve().parent
GUIDE = (HERE.parents[2] / "docs/guides/data.md").read_text(encoding="utf-8")
PAGE = (HERE.parents[2] / "src/model/graph/README.md").read_text(encoding="utf-8")
RECIPE, OLDER_RECIPE = re.findall(r"```python\n(.*?)```", GUIDE + PAGE, re.DOTALL)
#: The code of each column. It sees `model`, in training mode, and the tuple `example`.
COLUMNS = {
    "recipe": RECIPE,
    "older exporter": OLDER_RECIPE,
    "defaults, `train()`": 'torch.onnx.export(model, example, "model.onnx")',
    "defaults, `eval()`": 'torch.onnx.export(model.eval(), example, "model.onnx")',
}
#: The largest relative error of a gradient or an output. Merged batch normalisation alone causes 5e-4.
TOLERANCE = 2e-3
NO_EXPORT = "PyTorch fails"
REFUSED = "refused"


@dataclass(frozen=True)
class Reference:
    """PyTorch's results for one batch."""

    gradients: dict[str, Tensor]
    #: The output in evaluation mode.
    output: Tensor
    state: dict[str, Tensor]
    #: The names of the parameters of batch normalisation.
    normalising: set[str]
    has_dropout: bool


def new_model(architecture: Architecture) -> nn.Module:
    """Keeps the ones and zeros of a new model, which exporters merge. A matrix of zeros would stop the gradient."""
    torch.manual_seed(0)
    model = architecture.build().train()
    for layer in model.modules():
        if isinstance(layer, nn.Linear) and not layer.weight.any():
            nn.init.normal_(layer.weight)
    return model


def export(code: str, model: nn.Module, example: tuple[Tensor, ...], folder: Path) -> list[str] | None:
    """Returns the deprecation warnings of the export, or None if PyTorch cannot export the model."""
    quiet = contextlib.redirect_stdout(io.StringIO())
    with warnings.catch_warnings(record=True) as caught, contextlib.chdir(folder), quiet:
        warnings.simplefilter("always")
        try:
            exec(code, {"torch": torch, "model": model, "example": example})
        except torch.onnx.OnnxExporterError:
            return None
    return [str(one.message) for one in caught if issubclass(one.category, (DeprecationWarning, FutureWarning))]


def first_output(model: nn.Module, inputs: dict[str, Tensor]) -> Tensor:
    result = model(*inputs.values())
    return result if isinstance(result, Tensor) else result[0]


def write_reference(model: nn.Module, inputs: dict[str, Tensor], folder: Path) -> Reference:
    """Writes a batch for medoid. The reference has no Dropout, because medoid draws other random numbers."""
    training = model.training
    with torch.no_grad():
        output = first_output(model.eval(), inputs)
        state = {name: tensor.clone() for name, tensor in model.state_dict().items()}
        has_dropout = training and not first_output(model.train(), inputs).equal(first_output(model, inputs))
        model.eval().load_state_dict(state)
    normalising = {name: layer for name, layer in model.named_modules() if hasattr(layer, "running_var")}
    for layer in normalising.values():
        layer.train(training)
    target = torch.randn_like(output)
    nn.functional.mse_loss(first_output(model, inputs), target).backward()

    def stored(tensor: Tensor) -> dict[str, object]:
        return {"shape": list(tensor.shape), "data": tensor.flatten().tolist()}

    batch = {"inputs": [stored(tensor) for tensor in inputs.values()], "target": stored(target)}
    (folder / "batch.json").write_text(json.dumps(batch))
    return Reference(
        gradients={name: weight.grad for name, weight in model.named_parameters() if weight.grad is not None},
        output=output,
        state={name: tensor for name, tensor in state.items() if not name.endswith("num_batches_tracked")},
        normalising={f"{name}.{part}" for name in normalising for part in ("weight", "bias")},
        has_dropout=has_dropout,
    )


def judge(reference: Reference, folder: Path) -> tuple[str, float]:
    """Returns the entry of the table, and the largest relative error. An entry with `wrong` is never documented."""
    result = json.loads((folder / "result.json").read_text())
    if "refusal" in result:
        print(result["refusal"], file=sys.stderr)
        return REFUSED, 0
    found = load_file(folder / "gradient" / "model.safetensors")
    trained, said = set(result["trained"]), " ".join(result["warnings"])
    is_recorded = result["isRecorded"]
    lost = reference.gradients.keys() - trained
    merged = lost & reference.normalising
    # Some gradients are 0 except for rounding, such as that of a bias before a normalisation.
    floor = 1e-3 * max(float(gradient.norm()) for gradient in reference.gradients.values())
    pairs = [(found[name], gradient) for name, gradient in reference.gradients.items() if name not in lost]
    errors = [float((ours - theirs).norm()) / max(float(theirs.norm()), floor) for ours, theirs in pairs]
    errors.append(float((torch.tensor(result["output"]) - reference.output.flatten()).norm() / reference.output.norm()))
    # The older exporter does not tell a buffer of integers from a constant.
    required = {name for name, tensor in reference.state.items() if is_recorded or tensor.is_floating_point()}
    checks = {
        "gradient or output": all(error < TOLERANCE for error in errors),
        f"trains {sorted(trained - reference.gradients.keys())}": trained <= reference.gradients.keys(),
        "state_dict": "merged" in said or required <= found.keys() <= reference.state.keys(),
        "Dropout": result["hasDropout"] == reference.has_dropout and result["isFinite"],
        "random numbers in the saved model": not result["savesRandomNumbers"],
        "warning of BatchNorm": bool(merged) == ("merged batch normalisation" in said),
        "warning of lost parameters": not lost - merged or "merged these tensors" in said,
        "needless warning": bool(lost) or "merged" not in said,
    }
    failed = [name for name, passed in checks.items() if not passed]
    if failed:
        return f"wrong: {', '.join(failed)}", max(errors)
    losses = ["BatchNorm"] * bool(merged) + [f"{len(lost - merged)} of {len(reference.gradients)} tensors"] * bool(
        lost - merged
    )
    return "trains" + (f" without {' and '.join(losses)}" if losses else ""), max(errors)


def is_as_good(entry: str, documented: str) -> bool:
    """Another version of PyTorch may export more, or lose less."""
    if entry in (documented, "trains"):
        return True
    return entry.startswith("trains") and documented in (NO_EXPORT, REFUSED)


def main(names: list[str]) -> int:
    logging.disable(logging.WARNING)
    entries: dict[tuple[str, str], str] = {}
    with tempfile.TemporaryDirectory() as scratch:
        exported: dict[tuple[str, str], tuple[Reference, Path]] = {}
        for name in names:
            for place, (column, code) in enumerate(COLUMNS.items()):
                architecture, folder = ARCHITECTURES[name], Path(scratch, f"{name}-{place}")
                folder.mkdir()
                model = new_model(architecture)
                deprecations = export(code, model, tuple(architecture.inputs(2).values()), folder)
                if deprecations is None:
                    entries[name, column] = NO_EXPORT
                elif deprecations and code == RECIPE:
                    entries[name, column] = f"deprecated: {deprecations[0]}"
                else:
                    exported[name, column] = write_reference(model, architecture.inputs(5), folder), folder
        subprocess.run(["node", HERE / "gradients.ts", *(folder for _, folder in exported.values())], check=True)
        judged = {key: judge(*one) for key, one in exported.items()}
    entries |= {key: entry for key, (entry, _) in judged.items()}

    print(f"| architecture | {' | '.join(COLUMNS)} |\n|{'---|' * (len(COLUMNS) + 1)}")
    worse = []
    for name in names:
        row = [entries[name, column] for column in COLUMNS]
        print(f"| {name} | {' | '.join(row)} |")
        line = re.search(rf"^\| {name} \| (.*) \|$", PAGE, re.MULTILINE)
        documented = line[1].split(" | ") if line else ["nothing"] * len(row)
        cells = zip(COLUMNS, row, documented, strict=True)
        worse += [
            f"{name}, {column}: {entry}; documented: {old}"
            for column, entry, old in cells
            if not is_as_good(entry, old)
        ]
    for column in COLUMNS:
        errors = [error for (_, own), (_, error) in judged.items() if own == column]
        print(f"{column}: largest relative error {max(errors, default=0):.0e}")
    print(f"PyTorch {torch.__version__}", *worse, sep="\n")
    return 1 if worse else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:] or list(ARCHITECTURES)))
