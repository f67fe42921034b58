"""Writes the small exports in files/, with PyTorch's gradients, for the tests that run without PyTorch.

    python test/scenarios/exports/make_files.py

It does not write files/stopped: swarm.json there is from a run of the release f7370257 on the files beside it.
"""

import json
import tempfile
from pathlib import Path

import onnx
import torch
from table import COLUMNS, HERE, export, write_reference
from torch import Tensor, nn
from torchvision.ops import StochasticDepth


class Pictures(nn.Module):
    """Has what the optimiser of the exporter merges, drops or renames."""

    mean: Tensor

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("mean", torch.tensor([0.2]).view(1, 1, 1))
        self.conv, self.bn = nn.Conv2d(1, 4, 3, bias=False), nn.BatchNorm2d(4)
        self.groups, self.instance, self.act = nn.GroupNorm(2, 4), nn.InstanceNorm2d(4), nn.PReLU()
        self.first, self.second, self.drop = nn.LayerNorm(4), nn.LayerNorm(4), StochasticDepth(0.5, "row")
        self.pool, self.head = nn.AdaptiveAvgPool2d(1), nn.Linear(4, 2)
        nn.init.zeros_(self.head.bias)

    def forward(self, x: Tensor) -> Tensor:
        x = self.act(self.groups(self.bn(self.conv(x - self.mean)).tanh()))
        x = self.first((x + self.drop(self.instance(x))).permute(0, 2, 3, 1).contiguous())
        # Pooling a permuted tensor gives a Loop.
        pooled = self.pool(self.second(x.tanh()).permute(0, 3, 1, 2))
        scores: Tensor = self.head(pooled.flatten(1))
        return scores


class Tokens(nn.Module):
    """Causal attention over padded tokens, after a class token."""

    causal: Tensor
    order: Tensor
    angles: Tensor

    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("causal", torch.full((4, 4), -torch.inf).triu(1))
        self.register_buffer("order", torch.tensor([2, 0, 1, 3]))
        self.register_buffer("angles", torch.rand(4, 4), persistent=False)
        self.token, self.temperature = nn.Parameter(torch.randn(1, 1, 4)), nn.Parameter(torch.tensor(1.5))
        self.embedding, self.qkv = nn.Embedding(6, 4), nn.Linear(4, 12)

    def forward(self, ids: Tensor, mask: Tensor) -> Tensor:
        x = torch.cat([self.token.expand(ids.shape[0], -1, -1), self.embedding(ids)], 1) * self.angles.cos()
        q, k, v = self.qkv(x)[:, None].chunk(3, -1)
        seen = mask.bool()[:, None, None, :] & (self.causal == 0)
        x = nn.functional.scaled_dot_product_attention(q, k, v, attn_mask=seen)[:, 0]
        return ((x + self.causal).softmax(-1) @ x)[:, self.order].flatten(1)[:, ::2] * self.temperature


def pictures(batch: int) -> dict[str, Tensor]:
    return {"x": torch.randn(batch, 1, 5, 5)}


def tokens(batch: int) -> dict[str, Tensor]:
    """The first query of the last sample sees no key."""
    mask = torch.ones(batch, 4, dtype=torch.long)
    mask[0, -1] = mask[-1, 0] = 0
    return {"ids": torch.randint(6, (batch, 3)), "mask": mask}


def write(name: str, model: nn.Module, example: dict[str, Tensor], batch: dict[str, Tensor], code: str) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        if export(code, model, tuple(example.values()), folder) is None:
            raise RuntimeError(f"PyTorch cannot export {name}")
        file = onnx.load(folder / "model.onnx")
        reference = write_reference(model, batch, folder)
        case = json.loads((folder / "batch.json").read_text())
    drop_source_lines(file.graph)
    onnx.save(file, HERE / "files" / f"{name}.onnx")
    case["gradients"] = {key: gradient.flatten().tolist() for key, gradient in reference.gradients.items()}
    case["output"] = reference.output.flatten().tolist()
    (HERE / "files" / f"{name}.json").write_text(json.dumps(case) + "\n")


def drop_source_lines(graph: onnx.GraphProto) -> None:
    """Removes the metadata that medoid does not read. They contain paths of this machine."""
    for node in graph.node:
        kept = [entry for entry in node.metadata_props if entry.key.endswith(("fx_node", "name_scopes"))]
        node.ClearField("metadata_props")
        node.ClearField("doc_string")
        node.metadata_props.extend(kept)
        for attribute in node.attribute:
            if attribute.HasField("g"):
                drop_source_lines(attribute.g)


if __name__ == "__main__":
    ways = {"recipe": COLUMNS["recipe"], "older": COLUMNS["older exporter"], "defaults": COLUMNS["defaults, `eval()`"]}
    for way, code in ways.items():
        torch.manual_seed(0)
        write(f"pictures-{way}", Pictures(), pictures(2), pictures(3), code)
        write(f"tokens-{way}", Tokens(), tokens(2), tokens(3), code)
