"""Two ranks with DistributedDataParallel over gloo."""

import itertools
import json
import os
import signal
import subprocess
import sys

import numpy

TORCHRUN = [sys.executable, "-m", "torch.distributed.run", "--standalone", "--local-addr=127.0.0.1"]
TORCHRUN += ["--nproc-per-node=2", "train.py"]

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
