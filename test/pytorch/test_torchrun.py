"""Several ranks over gloo, on one machine or on two."""

import contextlib
import itertools
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path

import medoid
import numpy
import pytest
import torch
from safetensors.torch import load_file, save_file

ONE_MACHINE = ["--standalone", "--local-addr=127.0.0.1", "--nproc-per-node=2"]
TORCHRUN = [sys.executable, "-m", "torch.distributed.run", *ONE_MACHINE, "train.py"]

SCRIPT = """
import json, os, time
import medoid, torch, torch.distributed as dist

rank = int(os.environ["RANK"])
torch.manual_seed(0)
net = torch.nn.Linear(2, 1, bias=False)
seen = []

def evaluate():
    ranks = torch.ones(1)
    dist.all_reduce(ranks)
    return {"ranks": ranks} if rank == 0 else None

def wrap():
    dist.init_process_group("gloo")
    return torch.nn.parallel.DistributedDataParallel(net)
"""


def torchrun_with(python, options=ONE_MACHINE):
    """Like `TORCHRUN`, with another Python for the launcher and its ranks."""
    return [python, "-m", "torch.distributed.run", *options, "--no-python", python, "train.py"]


def test_all_ranks_get_each_model_and_evaluate(daemon, tmp_path):
    (tmp_path / "train.py").write_text(
        SCRIPT
        + """
swarm = medoid.join(net, evaluate)
model = wrap()
while swarm.receive():
    seen.append([swarm.round, *net.weight[0].tolist()])
    model.zero_grad()
    model(torch.full((1, 2), rank + 1.0)).sum().backward()
    net.weight.data -= net.weight.grad
    swarm.send()
json.dump([*seen, net.weight[0].tolist()], open(f"{rank}.json", "w"))
dist.destroy_process_group()
"""
    )
    mock = daemon(("train", numpy.ones_like), "evaluate", ("train", lambda x: x * 4), ("end", numpy.zeros_like))
    subprocess.run(TORCHRUN, cwd=tmp_path, check=True, timeout=300)
    for rank in (0, 1):
        assert json.loads((tmp_path / f"{rank}.json").read_text()) == [[1, 1, 1], [2, -2, -2], [0, 0]]
    assert mock.reports[1]["metrics"] == {"ranks": 2}
    assert mock.returned[2].tolist() == [-3.5, -3.5]


def test_no_rank_outlives_the_kill_of_the_process_group(daemon, tmp_path):
    (tmp_path / "train.py").write_text(
        SCRIPT
        + """
swarm = medoid.join(wrap(), evaluate)
swarm.receive()
os.write(1, b"training\\n")
time.sleep(400)
"""
    )
    mock = daemon()
    with subprocess.Popen(TORCHRUN, cwd=tmp_path, stdout=subprocess.PIPE, start_new_session=True) as torchrun:
        try:
            assert len(list(itertools.islice((line for line in torchrun.stdout if b"training" in line), 2))) == 2
        finally:
            os.killpg(torchrun.pid, signal.SIGKILL)
        # The pipe closes when the last rank has ended.
        torchrun.communicate(timeout=120)
    assert mock.names == ["weight"]


def ranks(script, count=2):
    """Starts ranks without PyTorch, and returns their exit codes and outputs."""
    environments = [
        {**os.environ, "RANK": str(rank), "LOCAL_RANK": str(rank), "WORLD_SIZE": "2"} for rank in range(count)
    ]
    options = dict(stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    started = [subprocess.Popen([sys.executable, "-c", script], env=one, **options) for one in environments]
    return [(one.communicate(timeout=120)[0], one.returncode) for one in started]


LOOP = """
import medoid
swarm = medoid.join({"w": [0.0]})
while swarm.receive():
    swarm.send()
print("final")
"""


def test_every_rank_hears_of_an_abort(daemon):
    daemon("train", {"kind": "abort", "reason": "DAEMON_OTHER_FIRST_MODEL: Seed it."})
    for output, code in ranks(LOOP):
        assert code == 1 and output.endswith("AbortedError: DAEMON_OTHER_FIRST_MODEL: Seed it.\n")


def test_a_script_may_join_on_rank_0_only(daemon):
    mock = daemon()
    ((output, code),) = ranks("import medoid._ranks; medoid._ranks._GATHER_SECONDS = 0" + LOOP, count=1)
    assert code == 0 and "Not all ranks" in output and len(mock.reports) == 1


def test_rank_and_world_size_without_a_launcher_are_one_process(play, monkeypatch):
    monkeypatch.setenv("RANK", "1")
    monkeypatch.setenv("WORLD_SIZE", "4")
    assert len(play({"w": [0.0]}).reports) == 1


@contextlib.contextmanager
def machines(folder, python, *arguments, medoid_at=0, ranks=(1, 1)):
    """Runs one torchrun for each machine on loopback. Only one has medoid's variables, and they share no TMPDIR."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        place = ["--nnodes=2", "--master-addr=127.0.0.1", f"--master-port={free.getsockname()[1]}"]
    started = []
    for node, count in enumerate(ranks):
        (folder / str(node)).mkdir()
        kept = {name: value for name, value in os.environ.items() if node == medoid_at or "MEDOID" not in name}
        options = dict(env={**kept, "TMPDIR": str(folder / str(node)), "GLOO_SOCKET_IFNAME": "lo"}, cwd=folder)
        command = [*torchrun_with(python, [*place, f"--node-rank={node}", f"--nproc-per-node={count}"]), *arguments]
        started.append(subprocess.Popen(command, stderr=subprocess.PIPE, text=True, **options))
    try:
        yield lambda node: (started[node].communicate(timeout=600)[1], started[node].returncode)
    finally:
        for one in started:
            one.kill()
            one.communicate()


NETWORK = """
import torch
from torch import nn

class Network(nn.Module):
    def __init__(self):
        super().__init__()
        torch.manual_seed(0)
        # Three ranks cannot split these sizes evenly, and some shards are empty.
        self.frozen = nn.Linear(5, 5).requires_grad_(False)
        self.inner = nn.Sequential(nn.Linear(5, 5), nn.Tanh())
        self.first, self.second, self.private = nn.Linear(5, 5), nn.Linear(5, 5), nn.Linear(5, 1)
        self.second.weight = self.first.weight
        self.register_buffer("running_mean", torch.zeros(2))
        self.hides = True

    def state_dict(self, *arguments, **options):
        state = super().state_dict(*arguments, **options)
        if self.hides:
            del state[options.get("prefix", "") + "private.bias"]
        return state

    def forward(self, x):
        self.running_mean += 1
        return self.private(self.second(self.first(self.inner(self.frozen(x))))).square().mean()

X = torch.linspace(-1, 1, 30).view(6, 5)

def train(medoid, model, x):
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    evaluate = torch.no_grad()(lambda: {"loss": model(X)})
    local = ["inner.0.weight", *([] if getattr(model, "hides", True) else ["private.bias"])]
    with medoid.join(model, evaluate, local=local) as swarm:
        while swarm.receive():
            optimizer.zero_grad()
            model(x).backward()
            optimizer.step()
            swarm.send()
            if swarm.round == 2:
                break
    return [evaluate()["loss"].item(), medoid.member, swarm.steps]
"""

SHARDED = """
import json, os, sys, medoid, pytest
from pathlib import Path
from torch import distributed
from torch.distributed.fsdp import FullyShardedDataParallel, fully_shard

distributed.init_process_group("gloo")
rank = distributed.get_rank()

def fsdp2(model):
    for part in (model.frozen, model.inner, model):
        fully_shard(part)
    return model

def fsdp1(model, **options):
    # This wrapper fails on a state_dict without some parameter.
    options["device_id"], model.hides = torch.device("cpu"), False
    model.frozen, model.inner = (FullyShardedDataParallel(part, **options) for part in (model.frozen, model.inner))
    return FullyShardedDataParallel(model, **options)

with pytest.raises(ValueError, match="Pass that wrapper"):
    medoid.join(fsdp1(Network()).module)
with pytest.raises(ValueError, match="with the module and no state_dict"):
    medoid.join(fsdp2(Network()).state_dict())

wrappers = [nn.parallel.DistributedDataParallel, fsdp2, fsdp1, lambda model: fsdp1(model, use_orig_params=True)]
results = []
for wrap, os.environ["MEDOID_SOCKET"] in zip(wrappers, sys.argv[1:]):
    # One process stands for several runs, so rank 0's old port must be forgotten.
    if rank == 0:
        medoid._machines._store().delete_key("gate")
    medoid._environment.state_directory = Path(os.environ["MEDOID_SOCKET"]).parent if rank < 2 else Path("none")
    distributed.barrier()
    results.append(train(medoid, wrap(Network()), X.chunk(3)[rank]))
json.dump(results, open(f"{rank}.json", "w"))
distributed.destroy_process_group()
"""


def test_two_machines_with_ddp_or_fsdp_are_one_member_like_a_single_process(daemon, tmp_path, monkeypatch, preloaded):
    first, second, left = ({"kind": "train", "step": step, "swarms": ["id"]} for step in (1, 2, 3))
    requests = [(first, lambda x: x + 0.1), ("evaluate", lambda x: x * 0.5), (second, lambda x: -x), left]
    requests.append(("end", lambda x: x + 0.2))

    def local_file(mock):
        return Path(mock.path).with_name("medoid-local.safetensors")

    def restarted():
        mock = daemon(*requests)
        save_file({"inner.0.weight": torch.eye(5)}, local_file(mock), {"swarm": "id"})
        return mock

    monkeypatch.setenv("MEDOID_STEPS", "2")
    monkeypatch.setenv("MEDOID_MEMBER", "3")
    plain, network = restarted(), {}
    monkeypatch.setattr("medoid._environment.state_directory", local_file(plain).parent)
    exec(NETWORK, network)
    loss, *_ = network["train"](medoid, network["Network"](), network["X"])
    assert "private.bias" not in plain.names and "second.weight" not in plain.names

    mocks = [restarted() for _ in range(4)]
    (tmp_path / "train.py").write_text(NETWORK + SHARDED)
    with machines(tmp_path, preloaded.torch(), *(mock.path for mock in mocks), ranks=(2, 1)) as outcome:
        for errors, code in map(outcome, (0, 1)):
            assert code == 0, errors
    for mock in mocks:
        assert mock.hello == plain.hello and (mock.first == plain.first).all()
        numpy.testing.assert_allclose(mock.returned, plain.returned, atol=1e-6)
        assert mock.reports[1]["metrics"] == pytest.approx(plain.reports[1]["metrics"], rel=1e-4)
        assert mock.stops == 1 and mock.reports[3]["left"]
        kept, expected = (load_file(local_file(one))["inner.0.weight"] for one in (mock, plain))
        assert kept.allclose(expected, atol=1e-6) and 0 < (kept - torch.eye(5)).abs().max() < 0.1
    for rank in range(3):
        assert json.loads((tmp_path / f"{rank}.json").read_text()) == [[pytest.approx(loss, rel=1e-4), 3, 2]] * 4


def test_medoid_on_another_machine_than_rank_0_is_refused_before_joining(daemon, tmp_path, preloaded):
    mock = daemon()
    (tmp_path / "train.py").write_text("import medoid")
    with machines(tmp_path, preloaded.torch(), medoid_at=1) as outcome:
        errors, code = outcome(1)
    assert code != 0 and "Give torchrun --node-rank 0 there" in errors and not hasattr(mock, "hello")


def test_ranks_meet_although_tmpdir_is_too_long_for_a_socket(daemon, tmp_path, monkeypatch):
    daemon()
    (tmp_path / ("x" * 100)).mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / ("x" * 100)))
    assert ranks(LOOP) == [("final\n", 0)] * 2


@pytest.mark.parametrize("has_group", [False, True])
def test_a_remote_rank_without_torchrun_is_refused(monkeypatch, has_group):
    monkeypatch.setenv("MEDOID_ROUNDS", "1")
    monkeypatch.setattr("medoid._ranks.time.sleep", lambda _: pytest.fail("The rank waits."))
    for name, value in {"RANK": "1", "LOCAL_RANK": "0", "WORLD_SIZE": "2"}.items():
        monkeypatch.setenv(name, value)
    if has_group:
        store = torch.distributed.HashStore()
        store.set("medoid/place", "another machine")
        monkeypatch.setattr("medoid._ranks._group_store", lambda: store)
    else:
        monkeypatch.setenv("SLURM_NODEID", "1")
    with pytest.raises(RuntimeError, match="also under srun"):
        medoid.join({"w": [0.0]})


def test_another_machine_gets_all_facts_and_no_state_of_the_swarm_in_a_run_alone(monkeypatch, tmp_path):
    store = torch.distributed.HashStore()
    monkeypatch.setattr("medoid._machines._store", lambda: store)
    torchrun = {"TORCHELASTIC_USE_AGENT_STORE": "True", "LOCAL_WORLD_SIZE": "1", "WORLD_SIZE": "2"}
    facts = {"MEDOID_PHASE": "alone", "MEDOID_MEMBERS": "3", "MEDOID_SHARES": "1 4 3", "MEDOID_FROZEN": "ab"}
    first = {**torchrun, **facts, "RANK": "0", "MEDOID_STATE": str(tmp_path / "not shared")}
    second = {**torchrun, "RANK": "1", "GROUP_RANK": "1", "MEDOID_MEMBERS": "9", "MEDOID_STATE": str(tmp_path)}
    for environment in (first, second):
        with monkeypatch.context() as machine:
            machine.setattr(os, "environ", environment)
            medoid._machines.share_environment()
    assert facts.items() <= second.items()
    assert second["MEDOID_STATE"] != str(tmp_path) and os.listdir(second["MEDOID_STATE"]) == []
