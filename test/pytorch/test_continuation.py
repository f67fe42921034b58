"""What `up --rounds` and `init --from` keep of a script's tensors, with real daemons."""

from pathlib import Path

import pytest
import torch
from medoid import load_weights
from preloaded import Preloaded
from test_daemons import medoid

#: Saves its tensors as they are in its first round, and after its last one.
SCRIPT = """
import medoid, torch
from torch import nn

torch.manual_seed(0)
model = nn.Sequential()
model.add_module("table", nn.Embedding(6, 4))
model.add_module("frozen", nn.Linear(4, 4).requires_grad_(False))
model.add_module("body", nn.Linear(4, 4))
model.add_module("norm", nn.BatchNorm1d(4))
model.add_module("tied", nn.Linear(4, 4))
model.add_module("site_norm", nn.BatchNorm1d(4))
model.add_module("site_head", nn.Linear(4, 1))
model.tied.weight = model.body.weight
model.register_buffer("mask", nn.Transformer.generate_square_subsequent_mask(4))
model.register_buffer("order", torch.tensor([2, 0, 1]))
optimizer = torch.optim.SGD(model.parameters(), 0.1)
swarm = medoid.join(model, local=["site_*"], freeze_batch_norm=True)
is_first = True
while swarm.receive():
    if is_first:
        torch.save(model.state_dict(), "first.pt")
    is_first = False
    optimizer.zero_grad()
    (model(torch.arange(6)) - torch.arange(6)[:, None]).square().mean().backward()
    optimizer.step()
    swarm.send()
torch.save(model.state_dict(), "last.pt")
"""

#: An integer buffer is not exchanged, and is stored only if it is local.
NOT_KEPT = {"norm.num_batches_tracked"}


def check_load_weights(state: Path, trained: dict[str, torch.Tensor], capfd: pytest.CaptureFixture[str]) -> None:
    script: dict[str, torch.nn.Module] = {}
    exec(SCRIPT.partition("optimizer =")[0], script)
    model, files = script["model"].eval(), [state / "model.safetensors", state / "local.safetensors"]
    with pytest.raises(ValueError, match="No file has the tensor site_head"):
        load_weights(model, files[0])

    load_weights(model, *files)
    assert {name for name, value in model.state_dict().items() if not value.equal(trained[name])} == NOT_KEPT
    assert "frozen tensors" not in capfd.readouterr().err

    model.get_parameter("frozen.weight").normal_()
    load_weights(model, *files)
    assert "frozen.bias keep their present values. They do not match" in capfd.readouterr().err


def test_more_rounds_and_a_new_swarm_begin_with_the_last_tensors(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], preloaded: Preloaded
) -> None:
    (tmp_path / "train.py").write_text(SCRIPT)

    def run(*arguments: str) -> None:
        done = medoid(tmp_path, *arguments)
        assert done.returncode == 0, done

    def train(*arguments: str) -> tuple[dict[str, torch.Tensor], dict[str, torch.Tensor]]:
        options = ["--listen=/ip4/127.0.0.1/tcp/0", "--no-page", "--no-baseline", "--threads=1"]
        run("up", *arguments, *options, f"--trainer='{preloaded.torch()}' train.py")
        return torch.load(tmp_path / "first.pt"), torch.load(tmp_path / "last.pt")

    def differing(one: dict[str, torch.Tensor], other: dict[str, torch.Tensor]) -> set[str]:
        return {name for name in one if not torch.equal(one[name], other[name])}

    settings = ["n=1", "f=0", "training.steps=2", "lookupTables=[table.weight]"]
    run("init", "a.yaml", "--data=a", "--script", *(f"--set={setting}" for setting in settings))
    initial, trained = train("--swarm=a.yaml", "--data=a")
    assert set(initial) - differing(initial, trained) == {"frozen.weight", "frozen.bias", "mask", "order"}
    check_load_weights(tmp_path / "a", trained, capfd)

    resumed, extended = train("--data=a", "--rounds=8")
    assert differing(resumed, trained) == NOT_KEPT
    # Rounds 3 and 4 are now in the first half, but the statistics stay frozen.
    assert differing(extended, trained) & {"norm.weight", "norm.running_var"} == {"norm.weight"}

    run("init", "b.yaml", "--data=b", "--from=a")
    inherited, _ = train("--swarm=b.yaml", "--data=b")
    assert not differing(inherited, extended)
