"""In `private_gradient`, no record changes the parameters or the gradient of another."""

import collections
import copy
import functools
import math
import random
from types import SimpleNamespace

import medoid
import numpy
import pytest
import torch
from medoid._clipping import ClippedSum
from test_private import flat, gradient, joined, loss_for, train
from torch import nn
from torch.nn.functional import cross_entropy
from torch.utils.checkpoint import checkpoint

pytestmark = pytest.mark.filterwarnings("ignore:There is a performance drop")


def records(count, seed=0):
    source = torch.Generator().manual_seed(seed)
    with torch.device("cpu"):
        drawn = [(torch.randn(4, generator=source), torch.randint(3, (), generator=source)) for _ in range(count)]
    return [tuple(part.to(torch.get_default_device()) for part in record) for record in drawn]


def from_fresh_copies(model, data, clip=1, loss=loss_for):
    """The definition: each record gets its own copy of the model, and ordinary `backward`."""
    total = 0
    for record in data:
        fresh = copy.deepcopy(model)
        loss(fresh)(torch.utils.data.default_collate([record])).backward()
        for value, original in zip(fresh.parameters(), model.parameters()):
            value.requires_grad_(original.requires_grad)
            value.grad = None if value.grad is None else value.grad.to_dense()
        total = total + flat(fresh) / max(clip, flat(fresh).norm())
    return total


def assert_close(found, expected):
    assert expected.norm() > 0 and (found - expected).norm() < 1e-4 * expected.norm()


class Memory:
    def __init__(self):
        self.last = 1.0


class Leaky(nn.Module):
    """Runs `write` on itself with each record, before and after it uses all of its state."""

    def __init__(self, write, large=3):
        super().__init__()
        self.write, self.first, self.out = write, nn.Linear(4, 4), nn.Linear(4, 3)
        self.frozen = nn.Parameter(torch.ones(large), requires_grad=False)
        self.register_buffer("buffer", torch.ones(()))
        self.plain, self.number, self.array = torch.ones(()), 1.0, numpy.ones(1)
        self.history, self.nested, self.helper = [], {"a": [collections.deque([1.0])]}, Memory()

    def forward(self, x):
        python = self.number * float(self.array[0]) * self.nested["a"][0][-1] * self.helper.last
        scale = python * self.plain * self.buffer * self.frozen[-1] * getattr(self, "new", 1) + sum(self.history)
        self.write(self, x.detach().abs().max())
        return self.out(self.first(x * scale).tanh())


WRITES = {
    "parameter": lambda m, v: m.out.weight.detach().mul_(v),
    "parameter.data": lambda m, v: m.out.weight.data.mul_(v),
    "parameter by numpy": lambda m, v: m.out.weight.data.numpy().fill(float(v)),
    "new data": lambda m, v: setattr(m.out.weight, "data", m.out.weight.data * v),
    "frozen.data": lambda m, v: m.frozen.data.mul_(v),
    "frozen as out": lambda m, v: torch.add(m.frozen[-1:], v, out=m.frozen.data[-1:]),
    "new frozen": lambda m, v: setattr(m, "frozen", nn.Parameter(m.frozen * v, requires_grad=False)),
    "freezing": lambda m, v: m.first.requires_grad_(False) if v > 1.5 else None,
    "buffer, by some": lambda m, v: m.buffer.mul_(v) if v > 1.5 else None,
    "tensor": lambda m, v: m.plain.mul_(v),
    "new tensor": lambda m, v: setattr(m, "plain", v),
    "new attribute": lambda m, v: setattr(m, "new", v),
    "number": lambda m, v: setattr(m, "number", float(v)),
    "counter": lambda m, v: setattr(m, "number", m.number + 1),
    "array": lambda m, v: m.array.fill(float(v)),
    "list": lambda m, v: m.history.append(v),
    "nested": lambda m, v: m.nested["a"][0].append(v),
    "object": lambda m, v: setattr(m.helper, "last", v),
    "hook on a layer": lambda m, v: m.first.register_forward_hook(lambda *call: call[2] * v),
}


@pytest.mark.parametrize("kind", WRITES)
def test_what_a_record_writes_is_undone(daemon, kind):
    # A frozen tensor of this size is watched, and not copied.
    for size in [3, 2**21 + 1] if "frozen" in kind else [3]:
        model, data = Leaky(WRITES[kind], size), records(12)
        before, parameters = copy.deepcopy(model), list(model.parameters())
        assert_close(gradient(daemon, model, data), from_fresh_copies(before, data))
        torch.testing.assert_close(model.state_dict(), before.state_dict(), rtol=0, atol=0)
        assert all(a is b for a, b in zip(parameters, model.parameters()))


@pytest.mark.parametrize("rows", [30, 2**19])
@pytest.mark.parametrize("layer", [nn.Embedding, nn.EmbeddingBag])
def test_max_norm_leaves_no_trace_of_the_rows_that_were_looked_up(daemon, capsys, layer, rows):
    codes = layer(rows, 6, max_norm=1).requires_grad_(rows == 30)
    model = nn.Sequential(codes, nn.Flatten(), nn.Linear(6, 3))
    data, before = [(torch.tensor([2 * i]), i % 3) for i in range(10)], copy.deepcopy(model)
    assert_close(gradient(daemon, model, data), from_fresh_copies(before, data))
    assert torch.equal(codes.weight, before[0].weight)
    assert "The loss writes to 0.weight" in capsys.readouterr().err
    if codes.weight.requires_grad:
        with pytest.raises(RuntimeError, match="max_norm changes the rows"), torch.no_grad():
            model(data[0][0][None])


def test_a_module_that_only_the_loss_names_is_restored_too(daemon):
    model, norm, data = nn.Linear(4, 3), nn.BatchNorm1d(1), records(9)
    joined(daemon, model, data).private_gradient(lambda b: cross_entropy(model(norm(b[0][None])[0]), b[1]), data)
    assert norm.running_mean == 0 and norm.num_batches_tracked == 0 and norm.weight.grad is None


class Scaled(nn.Module):
    top = 1.0

    def forward(self, value):
        self.top = max(self.top, float(value.detach().abs()))
        return value / self.top


SCALED, LISTED, NESTED = Scaled(), [Scaled()], {"a": (Scaled(),)}


@torch.enable_grad()
def helper(value, depth=1):
    return helper(value, depth - 1) if depth else SCALED(value)


class Helper:
    def scale(self, value):
        return LISTED[0](value)


NAMINGS = {
    "generator expression": lambda value: sum(SCALED(one) for one in [value]),
    "list": lambda value: LISTED[0](value),
    "dict": lambda value: NESTED["a"][0](value),
    "helper": lambda value: helper(value),
    "partial": functools.partial(helper, depth=0),
    "method": Helper().scale,
    "keyword": lambda value, *, scale=SCALED: scale(value),
}


@pytest.mark.parametrize("kind", NAMINGS)
def test_a_module_is_restored_however_the_loss_names_it(daemon, kind):
    model, data, scale = nn.Linear(1, 1, bias=False), [torch.tensor([2.0 + i]) for i in range(9)], NAMINGS[kind]
    nn.init.ones_(model.weight)
    joined(daemon, model, data).private_gradient(lambda batch: scale(model(batch)), data)
    assert flat(model).item() == pytest.approx(9)
    assert SCALED.top == LISTED[0].top == NESTED["a"][0].top == 1


@pytest.mark.parametrize("make", [lambda: nn.Linear(4, 3), lambda: Leaky(WRITES["number"])])
def test_hooks_on_parameters_see_no_record(daemon, make):
    model, data, seen = make(), records(9), []
    expected = from_fresh_copies(model, data)
    trained = [value for value in model.parameters() if value.requires_grad]
    for value in trained:
        value.register_hook(lambda gradient: seen.append(1) or gradient * len(seen))
        value.register_post_accumulate_grad_hook(seen.append)
    swarm = joined(daemon, model, data)
    swarm.private_gradient(loss_for(model), data)
    assert_close(flat(model), expected)
    assert not seen
    swarm.send()
    loss_for(model)((torch.ones(1, 4), torch.tensor([0]))).backward()
    assert len(seen) == 2 * len(trained)


class Reusing(torch.utils.data.Dataset):
    """Pads each record in the same memory, and forgets to clear it."""

    def __init__(self, data, memory):
        self.data, self.memory = data, memory

    def __len__(self):
        return len(self.data)

    def __getitem__(self, index):
        x, y = self.data[index]
        self.memory[: 2 + y] = x[: 2 + y]
        return self.memory[:4], y


@pytest.mark.parametrize("memory", [torch.zeros(4), torch.zeros(2**17), numpy.zeros(4, "float32")])
def test_a_data_set_may_use_its_memory_again(daemon, memory):
    model, data = nn.Linear(4, 3), records(12)
    expected = from_fresh_copies(model, [(x * (torch.arange(4) < 2 + y), y) for x, y in data])
    assert_close(gradient(daemon, model, Reusing(data, memory)), expected)


@pytest.mark.filterwarnings("ignore:The given NumPy array is not writable")
def test_a_data_set_may_lie_in_a_read_only_file(daemon, tmp_path):
    class InFile(torch.utils.data.TensorDataset):
        pass

    numpy.save(tmp_path / "x.npy", numpy.array([[1, 2, 3, 4], [math.nan] * 4], "float32"))
    model, data = nn.Linear(4, 3), InFile(torch.from_numpy(numpy.load(tmp_path / "x.npy", "r")), torch.tensor([0, 1]))
    assert_close(gradient(daemon, copy.deepcopy(model), data), from_fresh_copies(model, [data[0]]))


def test_a_loss_may_write_to_its_batch(daemon):
    def loss(model):
        return lambda batch: cross_entropy(model(batch[0].mul_(2)), batch[1])

    model, data = nn.Linear(4, 3), records(1) * 9 + [(torch.ones(4), torch.tensor(99))]
    expected = from_fresh_copies(model, data[:9], loss=loss)
    joined(daemon, model, data).private_gradient(loss(model), data)
    assert_close(flat(model), expected)


class Draws:
    """Each record is its own index, and a random number."""

    def __init__(self, draw):
        self.draw, self.of_torch, self.of_numpy = draw, torch.Generator().manual_seed(0), numpy.random.default_rng(0)

    def __len__(self):
        return 20

    def __getitem__(self, index):
        number = float(self.draw(self))
        torch.manual_seed(index), random.seed(index), numpy.random.seed(index)
        return index, number


@pytest.mark.parametrize(
    "draw",
    [
        lambda _: torch.rand(()),
        lambda _: random.random(),
        lambda _: numpy.random.rand(),
        lambda data: torch.rand((), generator=data.of_torch),
        lambda data: data.of_numpy.random(),
    ],
)
def test_no_record_and_no_seed_decides_the_random_numbers_of_another(daemon, draw):
    def drawn(loss):
        model, data = nn.Embedding(20, 1), Draws(draw)
        random.seed(0), numpy.random.seed(0)
        joined(daemon, model, data).private_gradient(lambda batch: model(batch[0]) * loss(batch[1]), data)
        assert (random.random(), numpy.random.rand()) == (random.Random(0).random(), numpy.random.RandomState(0).rand())
        return flat(model)

    for loss in (lambda number: number, lambda _: torch.rand(())):
        first, second = drawn(loss), drawn(loss)
        assert (first != second).sum() > 18 and len(first.unique()) > 18


def test_a_seed_in_the_loss_gives_each_record_the_same_numbers(daemon):
    model = nn.Embedding(9, 1)

    def loss(index):
        torch.manual_seed(1)
        return model(index) * torch.rand(())

    joined(daemon, model, range(9)).private_gradient(loss, range(9))
    assert len(flat(model).unique()) == 1 and flat(model)[0] > 0


def through_a_view(one):
    memory = one.repeat(2)
    memory[1:].mul_(torch.rand(()))
    return memory.sum() < 1.25


#: Each is true for a quarter of the draws.
CHANCES = {
    "rand": lambda one: torch.rand(()) < 0.25,
    "dropout": lambda one: nn.functional.dropout(one, 0.25) == 0,
    "view": through_a_view,
    "after another branch": lambda one: bool(one > 0) and torch.rand(()) < 0.25,
}
#: Each raises if its argument is true.
ERRORS = {
    "index": lambda is_rare: torch.ones(1)[is_rare.long()[None]],
    "label": lambda is_rare: cross_entropy(torch.ones(1, 1), is_rare.long()[None]),
    "matrix": lambda is_rare: torch.linalg.cholesky(torch.ones(1, 1) - 2 * is_rare),
    "probability": lambda is_rare: torch.bernoulli(2.0 * is_rare),
}


@pytest.mark.parametrize("kind", [*CHANCES, *ERRORS])
def test_a_random_branch_or_error_keeps_its_probability(daemon, monkeypatch, kind):
    monkeypatch.setattr("medoid._secure.seed", functools.partial(random.Random(0).getrandbits, 64))
    monkeypatch.setattr("medoid._clipping._MAX_CHUNK", 3)
    model, data = nn.Linear(1, 1, bias=False), [torch.ones(1)] * 300

    def loss(one):
        if kind in ERRORS:
            return model(one) + 0 * ERRORS[kind](torch.rand(()) < 0.25).sum()
        return model(one) * (0 if CHANCES[kind](one[0]) else 1)

    joined(daemon, model, data).private_gradient(loss, data)
    assert 1 - flat(model).item() / 300 == pytest.approx(0.25, abs=0.08)


def test_dropout_beside_a_branch_on_the_record_still_shares_calls(daemon):
    model, data = nn.Sequential(nn.Linear(4, 4), nn.Dropout(), nn.Linear(4, 1), nn.Sigmoid()), records(60)
    calls = counted(model)

    def loss(batch):
        return nn.functional.binary_cross_entropy(model(batch[0]), torch.ones(1, 1)) * (1 if batch[1] > 0 else 2)

    joined(daemon, model, data).private_gradient(loss, data)
    assert len(calls) < 12


def forgiving(model):
    def loss(batch):
        try:
            return loss_for(model)(batch)
        except Exception:
            return sum(value.sum() for value in model.parameters())

    return loss


def by_type(model):
    """As with pictures, whose bytes are scaled and whose floats are not."""
    return lambda batch: loss_for(model)((batch[0] if batch[0].is_floating_point() else batch[0] / 255, batch[1]))


def branching(model):
    return lambda batch: loss_for(model)((sum(batch[0] * k for k in range(4) if batch[0][0, k] > -1), batch[1]))


def convolution():
    layers = nn.Unflatten(1, (1, 2, 2)), nn.Conv2d(1, 4, 2, padding=1), nn.GroupNorm(2, 4), nn.Conv2d(4, 3, 3)
    return nn.Sequential(*layers, nn.Flatten())


def odd_record(source):
    x, y = records(1, source.getrandbits(30))[0]
    values = [x * source.choice([1e3, 1e19, 1e30, 1e38, 1e-30, math.inf]), x.index_fill(0, y, math.nan)]
    others = [x.double(), x.half(), x.long(), x > 0, x[:3], x[:0], x.repeat(2), x.to_sparse(), x.numpy(), "text", None]
    labels = [torch.tensor(source.choice([-100, -1, 3, 2**40])), y.float(), y[None], int(y), "text"]
    odd = [(one, y) for one in values * 3 + others] + [(x, one) for one in labels * 2]
    return source.choice([*odd, (x,), (x, y, y), {"x": x}, None])


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("seed", range(60))
def test_one_more_record_however_odd_moves_the_sum_by_at_most_the_clip(daemon, monkeypatch, seed):
    source = random.Random(seed)
    monkeypatch.setattr("medoid._clipping._MAX_CHUNK", source.choice([5, 256]))
    write = WRITES[source.choice(list(WRITES))]
    model = source.choice([lambda: nn.Linear(4, 3), convolution, lambda: Leaky(write), lambda: Leaky(write)])()
    loss, clip = source.choice([loss_for, forgiving, by_type, branching]), source.choice([0.01, 1])
    data = [((x * 100).abs().byte() if loss is by_type else x, y) for x, y in records(14, seed)]
    data += [odd_record(source) for _ in range(source.randrange(3))]

    def total(data):
        fresh = copy.deepcopy(model)
        joined(daemon, fresh, data, clip=clip).private_gradient(loss(fresh), data)
        torch.testing.assert_close(fresh.state_dict(), model.state_dict(), rtol=0, atol=0)
        return flat(fresh)

    without = total(data)
    assert without.norm() > 0
    for odd in (odd_record(source), odd_record(source), (torch.full((4,), 9.0), torch.tensor(0))):
        place = source.randrange(len(data) + 1)
        # The sum is in units of the clip.
        assert (total([*data[:place], odd, *data[place:]]) - without).norm() <= 1 + 1e-4


def test_a_loss_that_catches_the_error_of_one_record_still_trains_on_the_others(daemon):
    model, data = nn.Linear(4, 3), [(torch.ones(4), torch.tensor(99)), *records(12)]
    expected = from_fresh_copies(model, data, loss=forgiving)
    joined(daemon, model, data).private_gradient(forgiving(model), data)
    assert_close(flat(model), expected)


def test_sparse_gradients_are_clipped_like_dense_ones(daemon):
    model = nn.Sequential(nn.EmbeddingBag(9, 3, sparse=True))
    data = [(torch.tensor([i, i, 8]), i % 3) for i in range(9)]
    assert_close(gradient(daemon, copy.deepcopy(model), data, clip=0.1), from_fresh_copies(model, data, 0.1))


def with_saved_reference(model):
    weight = model.weight
    return lambda batch: loss_for(model)(batch) + (weight * batch[0]).square().sum()


def with_saved_result(model):
    penalty = model.weight.square().sum()
    return lambda batch: loss_for(model)(batch) + penalty


def with_checkpoint(model):
    return loss_for(lambda x: checkpoint(model, x, use_reentrant=False))


def with_frozen_checkpoint(model):
    return loss_for(lambda x: model(checkpoint(torch.tanh, x.requires_grad_(), use_reentrant=True)))


@pytest.mark.parametrize("loss", [with_saved_reference, with_saved_result, with_checkpoint, with_frozen_checkpoint])
def test_no_part_of_the_gradient_is_lost(daemon, capsys, loss):
    model, data = nn.Linear(4, 3), records(9)
    expected = from_fresh_copies(model, data, loss=loss)
    joined(daemon, model, data).private_gradient(loss(model), data)
    assert_close(flat(model), expected)
    assert "falls back to one record at a time, which is slower, for 9 of 9" in capsys.readouterr().err


def test_a_compiled_model_that_has_trained_before_keeps_its_gradient(daemon):
    model, data = nn.Sequential(nn.Linear(4, 4), nn.Mish(), nn.Linear(4, 3)), records(9)
    compiled, expected = torch.compile(copy.deepcopy(model), backend="aot_eager"), from_fresh_copies(model, data)
    loss_for(compiled)((torch.ones(1, 4), torch.tensor([0]))).backward()
    assert_close(gradient(daemon, compiled, data), expected)


def test_compiled_code_runs_again_after_the_step_but_never_within_it(daemon):
    """The kernels of a real backend write to tensors unseen, so their writes could not be undone."""
    model, runs, x = nn.Sequential(nn.Linear(4, 3), nn.Softsign()), [], torch.ones(1, 4)
    compiled = torch.compile(model, backend=lambda graph, _: lambda *inputs: runs.append(1) or graph(*inputs))
    compiled(x)
    gradient(daemon, compiled, records(9))
    assert len(runs) == 1
    compiled(x)
    assert len(runs) == 2


def test_a_layer_that_vmap_cannot_run_is_tried_once_and_reported_with_its_line(daemon, capsys):
    model, data = nn.GRU(4, 3, batch_first=True), records(9)
    calls = []
    model.register_forward_pre_hook(lambda *_: calls.append(1))
    joined(daemon, model, data).private_gradient(lambda batch: model(batch[0][None])[0].sum(), data)
    assert len(calls) == 1 + 1 + 9
    assert "9 of 9 in this step (100 %): torch.func.vmap raises RuntimeError at test_iso" in capsys.readouterr().err


UNREACHED = {
    "a copy": lambda model: copy.deepcopy(model),
    "detached": lambda model: lambda x: model(x).detach(),
    "reentrant": lambda model: lambda x: checkpoint(model, x.requires_grad_(), use_reentrant=True),
    "partly reentrant": lambda model: lambda x: model[1](checkpoint(model[0], x.requires_grad_(), use_reentrant=True)),
}


@pytest.mark.parametrize("step", [1, 2])
@pytest.mark.parametrize("kind", UNREACHED)
def test_a_loss_that_reaches_no_trained_parameter_is_an_error(daemon, kind, step):
    model, data = nn.Sequential(nn.Linear(4, 4), nn.Linear(4, 3)), records(9)
    broken = UNREACHED[kind](model)
    swarm = joined(daemon, model, data, steps=2)
    if step == 2:
        swarm.private_gradient(loss_for(model), data)
    with pytest.raises(RuntimeError, match="reaches no trained parameter.*use_reentrant=False"):
        swarm.private_gradient(loss_for(broken), data)


def out_of_memory(value):
    raise RuntimeError("out of memory")


@pytest.mark.parametrize("good", [0, 1])
@pytest.mark.parametrize("step", [1, 2])
@pytest.mark.parametrize(
    ("spoil", "message"),
    [(lambda value: value * math.nan, "not finite"), (out_of_memory, "out of memory"), (torch.detach, "reaches no")],
)
def test_a_step_of_pure_noise_raises_even_with_one_good_record(daemon, capsys, spoil, message, step, good):
    model, data = nn.Linear(1, 1), [torch.ones(1)] * 20 + [torch.zeros(1)] * good
    swarm = joined(daemon, model, data, steps=2)
    if step == 2:
        swarm.private_gradient(model, data)
    with pytest.raises(RuntimeError, match=message):
        swarm.private_gradient(lambda batch: spoil(model(batch)) if batch > 0 else model(batch), data)
    if (step, good, message) == (2, 0, "not finite"):
        assert "All records count as 0 in private_gradient, 20 of 20 in this step" in capsys.readouterr().err


def test_a_parameter_that_the_loss_misses_is_named(daemon, capsys):
    model, data = nn.Sequential(nn.Linear(4, 4), nn.Linear(4, 3)), records(9)
    joined(daemon, model, data).private_gradient(loss_for(nn.Sequential(copy.deepcopy(model[0]), model[1])), data)
    assert "did not reach 0.weight, 0.bias" in capsys.readouterr().err


@pytest.mark.parametrize("label", [-1, 99])
def test_one_record_neither_causes_nor_prevents_an_error(daemon, label):
    model, odd, good = nn.Linear(4, 3), (torch.ones(4), torch.tensor(label)), records(20)

    def raises(data):
        swarm = joined(daemon, model, data)
        try:
            swarm.private_gradient(lambda batch: torch.zeros(()) if batch[1] < 0 else loss_for(model)(batch), data)
        except (RuntimeError, IndexError):
            return True
        finally:
            swarm.send()
        return False

    assert not raises([odd, *good]) and not raises([odd] * 16 + good) and not raises([odd] * 15 + good)
    assert raises([odd] * 20) and raises([good[0], *[odd] * 20])


def test_warnings_and_errors_give_the_share_and_quote_no_record(daemon, capsys):
    model = nn.Linear(4, 3)
    gradient(daemon, model, [(torch.ones(4), torch.tensor(4711)), *records(9)])
    (some,) = capsys.readouterr().err.splitlines()
    assert (
        "Some records count as 0 in private_gradient, 1 of 10 in this step (10 %): IndexError at test_private" in some
    )
    assert "4711" not in some
    with pytest.raises(RuntimeError, match="IndexError at test_private.py") as caught:
        gradient(daemon, nn.Linear(4, 3), [(torch.ones(4), 4711 + i) for i in range(9)])
    assert "471" not in str(caught.value) and caught.value.__context__ is None


def counted(model):
    calls = []
    model.register_forward_hook(lambda *_: calls.append(1))
    return calls


def test_a_bad_record_costs_few_calls(daemon):
    model, data = nn.Linear(4, 3), records(250)
    data[100] = data[100][0], torch.tensor(99)
    calls = counted(model)
    gradient(daemon, model, data)
    assert len(calls) <= 5 + 2 + 2 * math.log2(256) + 1


def test_records_with_texts_or_other_shapes_are_reported_once(daemon, capsys):
    model, data = nn.Linear(4, 3), [(*record, f"patient {i}") for i, record in enumerate(records(9))]
    expected = from_fresh_copies(model, data)
    daemon(train(), train(), "end")
    swarm = medoid.join(model, private_records=len(data))
    while swarm.receive():
        swarm.private_gradient(loss_for(model), data)
        swarm.send()
    assert_close(flat(model), expected)
    (line,) = capsys.readouterr().err.splitlines()
    assert line.endswith("for 9 of 9 in this step (100 %): the records differ in their shapes, types or texts")


@pytest.mark.parametrize("is_frozen", [False, True])
def test_large_activations_make_chunks_small(daemon, monkeypatch, is_frozen):
    monkeypatch.setattr("medoid._clipping._MAX_CHUNK_BYTES", 2**22)
    wide = nn.Sequential(nn.Unflatten(1, (1, 4)), nn.Upsample(2**17), nn.Tanh(), nn.AdaptiveAvgPool1d(4), nn.Flatten())
    model = nn.Sequential(nn.Linear(4, 4).requires_grad_(not is_frozen), wide, nn.Linear(4, 3))
    calls = counted(model)
    gradient(daemon, model, records(40))
    # A record holds at least two tensors of 2^19 bytes, so at most 4 fit.
    assert 40 / 4 <= len(calls) - 5 < 39


@pytest.mark.parametrize("kind", [list, dict])
def test_the_entries_of_a_container_of_128_are_restored(daemon, kind):
    def container():
        entries = [numpy.ones(1) for _ in range(128)]
        return entries if kind is list else dict(enumerate(entries))

    model, data, named = nn.Linear(4, 3), records(3), container()
    model.held = container()

    def loss(batch):
        named[127].fill(2)
        model.held[127].fill(2)
        return loss_for(model)(batch)

    joined(daemon, model, data).private_gradient(loss, data)
    assert (named[127][0], model.held[127][0]) == (1, 1)


def test_a_write_by_numpy_to_65536_elements_is_undone(daemon):
    # A model's larger arrays may be copied too, so only a data set shows the limit.
    class Writing(torch.utils.data.Dataset):
        def __init__(self):
            self.array, self.tensor = numpy.ones(65_536), torch.ones(65_536, device="cpu")

        def __len__(self):
            return 3

        def __getitem__(self, index):
            self.array[-1] = self.tensor.numpy()[-1] = 2
            return records(3)[index]

    data = Writing()
    gradient(daemon, nn.Linear(4, 3), data)
    assert data.array[-1] == data.tensor[-1] == 1


def chunk_size(device, parameters, bytes_of_one):
    gradients = SimpleNamespace(device=torch.device(device), parameters={"weight": torch.empty(parameters)})
    return ClippedSum(gradients, None, 1, {})._chunk_size(bytes_of_one)


def test_a_call_has_the_limits_of_the_manual(monkeypatch):
    """The numbers are those of python/README.md, "Time and memory of private gradients"."""
    assert chunk_size("cpu", 1, 1) == 256
    assert (chunk_size("cpu", 1, 2**26), chunk_size("cpu", 1, 2**26 + 1)) == (4, 3)
    assert (chunk_size("cpu", 2**17, 1), chunk_size("cpu", 2**17 + 1, 1)) == (64, 63)
    # 8 GiB are free, of which 2 are in PyTorch's cache.
    monkeypatch.setattr("torch.cuda.mem_get_info", lambda _: (6 * 2**30, 16 * 2**30))
    monkeypatch.setattr("torch.cuda.memory_reserved", lambda _: 3 * 2**30)
    monkeypatch.setattr("torch.cuda.memory_allocated", lambda _: 2**30)
    assert (chunk_size("cuda", 2**17, 1), chunk_size("cuda", 1, 2**26)) == (256, 32)


def test_the_trial_draws_32_records_and_raises_if_nine_tenths_fail(daemon):
    odd = (torch.full((4,), math.nan), torch.tensor(0))
    gradient(daemon, nn.Linear(4, 3), [odd] * 28 + records(4), sampling=1e-12)
    for data in ([odd] * 29 + records(3), [odd] * 100):
        model = nn.Linear(4, 3)
        calls = counted(model)
        with pytest.raises(RuntimeError, match="not finite for nearly all"):
            gradient(daemon, model, data)
        assert len(calls) == 32
