"""Scripts that replace the swarm's model, and schedules after a restart."""

import copy
import gc
import itertools
import json
import re
import sys
import weakref

import medoid
import numpy
import pytest
import torch
from safetensors.numpy import load_file
from torch import nn
from torch.optim import lr_scheduler

X = torch.linspace(-1, 1, 32).view(8, 4)
ROUNDS = ["train", *[("train", lambda values: values + 1e-3)] * 2, "end"]


def step(model, optimizer, before=lambda: None):
    optimizer.zero_grad()
    (model(X.to(model.weight.dtype)) - X).square().mean().backward()
    with torch.no_grad():
        before()
    optimizer.step()


@pytest.mark.parametrize("way", ["load", "data", "reset", "best of the round", "copy", "decay", "bf16", "clip"])
def test_a_replacement_in_a_round_is_noticed_and_nothing_else(play, capsys, way):
    model = nn.Linear(4, 4)
    own, optimizer = copy.deepcopy(model), torch.optim.SGD(model.parameters(), 0.1)

    def train():
        if way == "load":
            model.load_state_dict(own.state_dict())
        if way == "data":
            model.weight.data = own.weight.data.clone()
        if way == "reset":
            model.reset_parameters()
        if way == "bf16":
            model.bfloat16()
        if way == "copy":
            trained = copy.deepcopy(model)
            step(trained, torch.optim.SGD(trained.parameters(), 1))
            model.load_state_dict(trained.state_dict())
        changes = {"decay": lambda: model.weight.mul_(0.999), "clip": lambda: model.weight.clamp_(-0.3, 0.3)}
        step(model, optimizer, changes.get(way, lambda: None))
        own.load_state_dict(model.state_dict())
        if way == "best of the round":
            step(model, optimizer)
            model.load_state_dict(own.state_dict())
            step(model, optimizer)

    play(model, *ROUNDS, train=train)
    assert capsys.readouterr().err.count("replaces the swarm's model in round") == (way in ("load", "data", "reset"))


def test_normalising_before_each_step_is_no_replacement(play, capsys):
    model = nn.Linear(4, 4)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)

    def normalise():
        model.weight.data = nn.functional.normalize(model.weight.data)

    play(model, *ROUNDS, train=lambda: step(model, optimizer, normalise))
    assert "replaces" not in capsys.readouterr().err


def test_going_back_to_an_earlier_own_model_is_noticed(play, capsys):
    model = nn.Linear(4, 4)
    optimizer, saved = torch.optim.SGD(model.parameters(), 0.01), []

    def train():
        if len(saved) == 3:
            model.load_state_dict(saved[0])
        step(model, optimizer)
        saved.append(copy.deepcopy(model.state_dict()))

    play(model, "train", *[("train", lambda values: values * 1.01)] * 3, "end", train=train)
    assert "replaces the swarm's model in round 4" in capsys.readouterr().err


@pytest.mark.parametrize("reloads", [False, True])
def test_a_state_dict_is_watched_without_its_buffers(play, capsys, reloads):
    model = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4, momentum=1))
    own, optimizer = copy.deepcopy(model), torch.optim.SGD(model.parameters(), 0.1)

    def train():
        if reloads:
            model.load_state_dict(own.state_dict())
        model(100 * X).sum().backward()
        optimizer.step()
        own.load_state_dict(model.state_dict())

    play(model.state_dict(), *ROUNDS, train=train)
    assert ("replaces the swarm's model in round 2" in capsys.readouterr().err) == reloads


@pytest.mark.parametrize("way", ["load", "assign", "statistics", "half", "none"])
def test_a_replacement_after_the_loop_is_noticed_and_the_module_can_be_freed(play, capsys, monkeypatch, way):
    monkeypatch.setenv("MEDOID_PHASE", "swarm")
    model = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4), nn.Linear(4, 4))
    first = copy.deepcopy(model.state_dict())
    play(model, *ROUNDS, local=["2.*"])
    model.eval()(X)
    if way == "statistics":
        torch.optim.swa_utils.update_bn([X], model)
    model[2].reset_parameters()
    if way in ("load", "assign"):
        model.load_state_dict(first, assign=way == "assign")
    if way == "half":
        model.half()
    weight = weakref.ref(model[0].weight)
    del model
    gc.collect()
    assert weight() is None
    changed = {"load": ["0.weight"], "assign": ["0.weight"], "statistics": ["1.running_mean"]}.get(way, [])
    assert re.findall("after the last round: it has changed ([^, ]+)", capsys.readouterr().err) == changed


SCHEDULES = {
    "cosine": lambda optimizer: lr_scheduler.CosineAnnealingLR(optimizer, 24),
    "one cycle": lambda optimizer: lr_scheduler.OneCycleLR(optimizer, 0.1, total_steps=24),
    "warm-up": lambda optimizer: lr_scheduler.SequentialLR(
        optimizer, [lr_scheduler.LinearLR(optimizer, total_iters=4), lr_scheduler.ExponentialLR(optimizer, 0.9)], [4]
    ),
    "chain": lambda optimizer: lr_scheduler.ChainedScheduler(
        [lr_scheduler.StepLR(optimizer, 5), lr_scheduler.ExponentialLR(optimizer, 0.9)]
    ),
}


@pytest.fixture
def rates(daemon, tmp_path, monkeypatch):
    """Runs a script through some of 8 rounds with 3 steps each, and returns the rates of its steps."""
    monkeypatch.setenv("MEDOID_STATE", str(tmp_path))
    monkeypatch.setattr("medoid._environment.state_directory", tmp_path)

    def run(rounds, make=SCHEDULES["cosine"], catches_up=0, is_new_in_each_round=False, knows_round=False):
        daemon(*[{"kind": "train", "step": number} for number in rounds], "end")
        model, used, schedule = nn.Linear(4, 4), [], None
        swarm = medoid.join(model)
        while swarm.receive():
            if schedule is None or is_new_in_each_round:
                optimizer = torch.optim.SGD(model.parameters(), 0.1)
                schedule = make(optimizer, 3 * (swarm.round - 1)) if knows_round else make(optimizer)
                for _ in range(catches_up):
                    schedule.step()
            for _ in range(3):
                step(model, optimizer)
                used.append(optimizer.param_groups[0]["lr"])
                schedule.step()
            swarm.send()
        return used

    return run


@pytest.mark.parametrize("name", SCHEDULES)
def test_a_restarted_schedule_is_where_the_round_says(rates, name):
    whole = rates(range(1, 9), SCHEDULES[name])
    rates([1, 2, 3], SCHEDULES[name])
    assert rates([6, 7, 8], SCHEDULES[name]) == whole[15:]


@pytest.mark.filterwarnings("ignore:Detected call")
@pytest.mark.parametrize("steps", [6, 15])
def test_a_script_may_restore_its_schedule_in_part_or_whole(rates, steps):
    whole = rates(range(1, 9))
    assert rates([6, 7, 8], catches_up=steps) == whole[15:]


@pytest.mark.parametrize("text", ["", "[1]", '{"a": 1}', '{"CosineAnnealingLR of 20 parameters": [1, 0, 1e99]}'])
def test_without_a_readable_file_a_schedule_moves_one_round_later(rates, tmp_path, text):
    whole = rates(range(1, 9))
    (tmp_path / "medoid-schedules.json").write_text(text)
    assert rates([6, 7, 8]) == whole[:3] + whole[18:]


def test_a_damaged_file_of_schedules_is_named(rates, tmp_path, capsys):
    whole, path = rates(range(1, 9)), tmp_path / "medoid-schedules.json"
    assert path.name not in capsys.readouterr().err
    path.write_bytes(path.read_bytes().replace(b"[8", b"[9"))
    assert rates([6, 7, 8]) == whole[:3] + whole[18:]
    assert f"warning: Cannot read {path}" in capsys.readouterr().err


def test_a_file_that_the_daemon_has_set_aside_is_no_sign_of_an_earlier_release(rates, tmp_path):
    whole = rates(range(1, 9))
    (tmp_path / "checkpoint.safetensors").touch()
    (tmp_path / "medoid-schedules.json").rename(tmp_path / "medoid-damaged-1-medoid-schedules.json")
    used = rates([6, 7, 8], lambda optimizer, _: SCHEDULES["cosine"](optimizer), knows_round=True)
    assert used == whole[:3] + whole[18:]


def test_a_schedule_for_one_round_stays(rates):
    whole = rates([1, 2, 3], is_new_in_each_round=True)
    assert rates([6, 7, 8], is_new_in_each_round=True) == whole == whole[:3] * 3


@pytest.mark.parametrize("way", ["load", "compare", "best of the round"])
def test_a_script_without_pytorch_that_loads_its_last_result_is_noticed(play, capsys, monkeypatch, tmp_path, way):
    monkeypatch.delitem(sys.modules, "torch")
    model, path = {"w": numpy.zeros(3)}, tmp_path / "model.npy"

    def train():
        if way == "best of the round":
            numpy.save(path, model["w"] + 1)
        if path.exists():
            stored = numpy.load(path)
            if way != "compare":
                model["w"][:] = stored
        model["w"] += 1
        numpy.save(path, model["w"])

    play(model, *ROUNDS, train=train)
    printed = capsys.readouterr().err
    assert printed.count("replaces the swarm's model in round 2") == printed.count("EarlyStopping") == (way == "load")
    assert sys.gettrace() is None


def test_a_schedule_that_the_script_has_placed_stays(rates):
    def after(done):
        return lambda optimizer: lr_scheduler.LambdaLR(optimizer, lambda i: 1 - (done + i) / 24)

    whole = rates(range(1, 9), after(0))
    assert rates([4, 5], after(9)) + rates([6, 7, 8], after(15)) == whole[9:]


def with_lower_rate(optimizer, done):
    optimizer.param_groups[0]["lr"] *= 0.9**done
    return lr_scheduler.ExponentialLR(optimizer, 0.9)


def with_later_offset(optimizer, done):
    offset = 0
    schedule = lr_scheduler.LambdaLR(optimizer, lambda i: 1 - (offset + i) / 24)
    offset = done
    return schedule


PLACED = {
    "offset": lambda optimizer, done: lr_scheduler.LambdaLR(optimizer, lambda i: 1 - (done + i) / 24),
    "later offset": with_later_offset,
    "plateau": lambda optimizer, done: lr_scheduler.LambdaLR(optimizer, lambda i: min(1, (24 - done - i) / 6)),
    "milestones": lambda optimizer, done: lr_scheduler.MultiStepLR(optimizer, [20 - done]),
    "rest": lambda optimizer, done: lr_scheduler.CosineAnnealingLR(optimizer, 24 - done),
    "rate": with_lower_rate,
}


def store_as(release, path):
    if release == "0.2.0":
        path.unlink()
        path.with_name("checkpoint.safetensors").touch()
    elif release == "0.3.0":
        path.write_text(json.dumps({key: mark[:3] for key, mark in json.loads(path.read_text()).items()}))


@pytest.mark.parametrize(
    "name, release", [*itertools.product(PLACED, ["0.2.0", "0.4.0"]), ("offset", "0.3.0"), ("later offset", "0.3.0")]
)
def test_a_placed_schedule_stays_whichever_release_began_the_run(rates, tmp_path, monkeypatch, name, release):
    rates([1, 2, 3], PLACED[name], knows_round=True)
    store_as(release, tmp_path / "medoid-schedules.json")
    found = [rates(rounds, PLACED[name], knows_round=True) for rounds in ([4, 5], [6, 7, 8])]
    monkeypatch.setenv("MEDOID_WATCH", "0")
    assert found == [rates(rounds, PLACED[name], knows_round=True) for rounds in ([4, 5], [6, 7, 8])]


@pytest.mark.parametrize("name, release", list(itertools.product(["offset", "rest"], ["0.3.0", "0.4.0"])))
def test_a_schedule_that_ignores_the_known_round_moves(rates, tmp_path, name, release):
    def make(optimizer, _):
        return PLACED[name](optimizer, 0)

    whole = rates(range(1, 9), make, knows_round=True)
    store_as(release, tmp_path / "medoid-schedules.json")
    assert rates([6, 7, 8], make, knows_round=True) == whole[15:]


@pytest.mark.parametrize("name, is_placed", [("rest", False), ("offset", False), ("offset", True)])
def test_an_added_member_reaches_the_rates_of_the_others(rates, tmp_path, name, is_placed):
    def make(optimizer, done):
        return PLACED[name](optimizer, done if is_placed else 0)

    whole = rates(range(1, 9), make, knows_round=True)
    (tmp_path / "medoid-schedules.json").unlink()
    assert rates([6, 7, 8], make, knows_round=True)[3:] == whole[18:]


@pytest.mark.parametrize("way", ["argument", "method", "none", "unnamed"])
def test_a_block_moves_only_named_schedules_and_scans_no_heap(rates, daemon, monkeypatch, capsys, way):
    whole = rates(range(1, 9))
    monkeypatch.setattr(gc, "get_objects", lambda: pytest.fail("the heap is scanned"))
    daemon({"kind": "train", "step": 6}, "end")
    model = nn.Linear(4, 4)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    schedule = SCHEDULES["cosine"](optimizer)
    with medoid.join(model, optimizers=[optimizer], schedules={"argument": [schedule], "none": []}.get(way)) as swarm:
        if way == "method":
            swarm.add_schedule(schedule)
        while swarm.receive():
            step(model, optimizer)
            swarm.send()
    assert optimizer.param_groups[0]["lr"] == whole[15 if way in ("argument", "method") else 0]
    assert ("Pass schedules=" in capsys.readouterr().err) == (way == "unnamed")


LOCAL_HEADS = {
    "float64": lambda: torch.zeros(2, dtype=torch.float64),
    "bfloat16": lambda: torch.zeros(2, dtype=torch.bfloat16),
    "complex": lambda: torch.zeros(2, dtype=torch.complex128),
    "counter": lambda: torch.tensor(0),
    "frozen": lambda: nn.Parameter(torch.zeros(2), requires_grad=False),
    "numpy": lambda: numpy.zeros((2, 3)),
}


@pytest.mark.parametrize("kind", LOCAL_HEADS)
def test_local_tensors_come_back_bit_for_bit(play, monkeypatch, tmp_path, kind):
    monkeypatch.setattr("medoid._environment.state_directory", tmp_path)
    first, second = ({"w": [0.0], "own": {"head": LOCAL_HEADS[kind]()}} for _ in range(2))

    def train():
        first["own"]["head"] += 2**24 + 1

    play(first, {"kind": "train", "step": 1, "swarms": ["id"]}, "end", train=train, local=["own.*"])
    play(second, {"kind": "end", "swarms": ["id"]}, local=["own.*"])
    assert (second["own"]["head"] == first["own"]["head"]).all()
    assert list(load_file(tmp_path / "local.safetensors")) == ["own.head"]
