"""Which tensors of a PyTorch model travel, and how."""

import array
import collections
import copy
import ctypes
import subprocess
import types

import medoid
import numpy
import pytest
import torch
from medoid._clipping import ClippedSum
from torch import nn


def plus(amount):
    return lambda model: model + numpy.float32(amount)


def tied(frozen=False):
    model = nn.ModuleDict({"embed": nn.Embedding(5, 2), "norm": nn.BatchNorm1d(2), "head": nn.Linear(2, 5, False)})
    model.head.weight = model.embed.weight.requires_grad_(not frozen)
    return model


NORM = ["norm.weight", "norm.bias", "norm.running_mean", "norm.running_var"]
FORMS = {
    "module": lambda model: model,
    "state_dict": lambda model: model.state_dict(),
    "DataParallel": nn.DataParallel,
    "state_dict of DataParallel": lambda model: nn.DataParallel(model).state_dict(),
    "compiled": lambda model: torch.compile(model, backend="eager"),
    "state_dict of compiled": lambda model: torch.compile(model, backend="eager").state_dict(),
}


@pytest.mark.parametrize("form", ["module", "state_dict"])
def test_tables_are_the_exchanged_embeddings_and_the_named_tensors(play, form):
    model = nn.ModuleDict({name: nn.Linear(2, 5, False) for name in ("head", "embedding", "named")})
    model.update({name: nn.Embedding(5, 2) for name in ("tied", "frozen", "own")})
    model.bag, model.tied.weight = nn.EmbeddingBag(5, 2), model.head.weight
    model.frozen.requires_grad_(False)
    daemon = play(FORMS[form](model), "end", tables=["named.*"], local=["own.*"])
    assert daemon.hello["tables"] == ["head.weight", "named.weight", "bag.weight"]


def test_a_table_must_exist():
    with pytest.raises(ValueError, match="No tensor matches 'user'"):
        medoid.join({"users": numpy.zeros(2)}, tables=["user"])


@pytest.mark.parametrize("form", FORMS)
def test_tied_weights_travel_once_under_the_plain_name(play, form):
    model = tied()
    expected = model.embed.weight.detach() + 1
    daemon = play(FORMS[form](model), ("train", plus(1)), "end")
    assert daemon.names == ["embed.weight", *NORM]
    assert daemon.buffers == NORM[2:]
    assert "frozen" not in daemon.hello
    assert torch.equal(model.head.weight, expected)


@pytest.mark.parametrize("form", ["module", "state_dict"])
def test_frozen_weights_never_travel(play, form):
    model = tied(frozen=True)
    expected = model.embed.weight.clone()
    assert play(FORMS[form](model), ("train", plus(1)), "end").names == NORM
    assert torch.equal(model.head.weight, expected)


def test_a_script_may_refill_its_dict_with_copies(play):
    model = tied()
    state = model.state_dict()
    daemon = play(state, "train", ("end", plus(1)), train=lambda: state.update({k: v + 1 for k, v in state.items()}))
    assert numpy.array_equal(daemon.returned[0], daemon.first + 1)
    assert state["head.weight"].flatten().tolist() == daemon.sent[1][:10].tolist()


def test_a_dict_of_loose_tensors_keeps_its_masks_and_counters(play):
    state = {"w": torch.zeros(2), "mask": torch.tensor([0, -torch.inf]), "n": torch.tensor(3), "no": torch.zeros(0)}
    state["base"] = nn.Parameter(torch.ones(2), requires_grad=False)
    assert play(state, ("end", plus(2))).names == ["w", "no"]
    assert [state["w"].tolist(), state["n"].item()] == [[2, 2], 3]


def test_anything_indexed_like_a_list_travels(play):
    model = {"a": array.array("d", [1]), "c": (ctypes.c_double * 1)(2), "d": collections.deque([3]), "x": 4.0}
    play(model, ("end", plus(1)))
    assert [model["a"][0], model["c"][0], model["d"][0], model["x"]] == [2, 3, 4, 5]


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float16])
def test_rounding_is_no_update(play, dtype):
    model = nn.Sequential(nn.Linear(8, 8), nn.BatchNorm1d(8)).to(dtype)
    daemon = play(model, ("train", plus(1e-3 / 3)), "end")
    assert not numpy.array_equal(model[0].weight.detach().float().flatten().cpu(), daemon.sent[0][:64])
    assert numpy.array_equal(daemon.returned[0], daemon.sent[0])


def test_an_update_in_bf16_is_exact_and_keeps_a_small_variance_positive(play):
    model = nn.BatchNorm1d(1).bfloat16()

    def train():
        model.weight.data -= 0.25
        model.running_var.fill_(2**-14)

    daemon = play(model, ("train", plus(-(2**-10))), "end", train=train)
    assert daemon.sent[0][0] - daemon.returned[0][0] == 0.25
    assert daemon.returned[0][3] == 2**-14


def test_rounding_of_numpy_is_no_update(play):
    daemon = play({"w": numpy.ones(3, numpy.float16)}, ("train", plus(1e-4)), "end")
    assert numpy.array_equal(daemon.returned[0], daemon.sent[0])


def test_complex_parameters_travel_as_pairs(play):
    model = nn.Linear(3, 2, dtype=torch.cfloat)
    expected = model.weight.detach() + (1 + 1j)
    assert play(model, ("end", plus(1))).hello["tensors"][0] == {"name": "weight", "shape": [2, 3, 2]}
    assert torch.equal(model.weight, expected)
    arrays = {"z": numpy.array([1j, 2])}
    play(arrays, ("end", plus(1)))
    assert arrays["z"].tolist() == [1 + 2j, 3 + 1j]


class WithExtraState(nn.Linear):
    def get_extra_state(self):
        return {"vocabulary": ["a"]}


@pytest.mark.parametrize("form", ["module", "state_dict"])
def test_extra_state_stays_with_the_member(play, form):
    assert play(FORMS[form](WithExtraState(2, 2))).names == ["weight", "bias"]


class Buffers(nn.Module):
    def __init__(self):
        super().__init__()
        self.linear = nn.utils.parametrizations.spectral_norm(nn.Linear(4, 4, bias=False))
        self.register_buffer("causal", nn.Transformer.generate_square_subsequent_mask(4))
        self.register_buffer("triangle", torch.ones(4, 4).tril())
        self.register_buffer("pe", (torch.arange(512.0)[:, None] * 0.9 ** torch.arange(16.0)).sin())
        self.register_buffer("inv_freq", 1 / 10000 ** (torch.arange(0, 8, 2) / 8))
        self.register_buffer("projection", torch.randn(4, 4))
        self.register_buffer("cache", torch.randn(4), persistent=False)
        self.register_buffer("centre", torch.zeros(4))
        self.register_buffer("codebook", torch.randn(4))
        self.loss = nn.CrossEntropyLoss(torch.rand(4))

    def forward(self, x):
        self.triangle = self.triangle.to(x.device)
        self.centre += x.mean(0)
        self.codebook.mul_(0.9).add_(x.mean(0))
        return self.linear(x @ self.projection)


def test_only_buffers_that_may_change_travel(play, capsys):
    model = Buffers()
    daemon = play(model, train=lambda: model(torch.randn(3, 4)))
    spectral = [f"linear.parametrizations.weight.0._{x}" for x in "uv"]
    assert daemon.buffers == ["projection", "centre", "codebook", *spectral]
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("name", ["triangle", "base.weight"])
def test_a_change_of_a_constant_is_reported_once_with_a_remedy_that_works(play, capsys, name):
    model = Buffers()
    model.base = nn.Linear(2, 2).requires_grad_(False)

    def train():
        model.state_dict()[name].data.add_(1)

    play(model, "train", "train", "end", train=train)
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(f"medoid: warning: The script changes {name},") and f"exchange=[{name!r}]" in line
    assert name in play(model, train=train, exchange=[name]).names
    assert name not in play(model, train=train, local=[name]).names
    assert capsys.readouterr().err == ""


def test_a_frozen_batch_norm_stays_frozen_and_a_half_frozen_one_shares_its_statistics(play):
    model = nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2).eval(), nn.BatchNorm1d(2))
    model[1:].requires_grad_(False)
    assert play(model, ("train", plus(1)), "end").names == ["0.weight", "0.bias", "2.running_mean", "2.running_var"]
    assert model[1].running_var.tolist() == [1, 1]


def test_the_frozen_digest_sees_other_weights_and_not_the_last_bits_of_computed_tables(play):
    model = Buffers()
    model.base = nn.Linear(4, 4).requires_grad_(False)
    model.pos_embed = nn.Parameter(torch.arange(64.0).cos(), requires_grad=False)

    def digest(change, *names):
        other = copy.deepcopy(model)
        for name in names:
            tensor = other.state_dict()[name]
            tensor.copy_(change(tensor))
        return play(other).hello["frozen"]

    def last_bits(tensor):
        return torch.nextafter(tensor, torch.randn_like(tensor) * 1e9)

    same = digest(None)
    assert all(digest(last_bits, "pe", "inv_freq", "pos_embed") == same for _ in range(20))
    assert digest(torch.rand_like, "loss.weight") == same
    assert digest(last_bits, "base.bias") != same
    assert digest(torch.randn_like, "pe") != same
    assert digest(torch.t_copy, "triangle") != same


def test_the_frozen_digest_ignores_a_lossless_conversion(play):
    model = nn.Sequential(nn.Linear(4, 4).requires_grad_(False), nn.Linear(4, 4)).bfloat16()
    assert play(model).hello["frozen"] == play(model.float()).hello["frozen"]


def test_lora_sends_only_its_adapters(play, capsys):
    import peft
    import transformers

    sizes = dict(hidden_size=16, intermediate_size=16, num_attention_heads=2, num_hidden_layers=1, vocab_size=20)
    base = transformers.LlamaForCausalLM(transformers.LlamaConfig(**sizes, tie_word_embeddings=True)).bfloat16()
    model = peft.get_peft_model(base, peft.LoraConfig(r=2, target_modules=["q_proj"]))
    tokens = torch.randint(20, (2, 5))
    daemon = play(model, train=lambda: model(input_ids=tokens, labels=tokens).loss.backward())
    assert daemon.names == [name for name in model.state_dict() if "lora_" in name]
    assert daemon.first.size == 2 * 2 * 16
    assert "medoid" not in capsys.readouterr().err


def test_a_scripted_module_trains(play):
    assert play(torch.jit.script(nn.Sequential(nn.BatchNorm1d(2)))).buffers == ["0.running_mean", "0.running_var"]


@pytest.mark.parametrize(
    ("model", "options", "message"),
    [
        (lambda: nn.LazyLinear(2), {}, "weight has no values yet"),
        (lambda: nn.Linear(2, 2).requires_grad_(False), {}, "nothing to train"),
        (lambda: nn.Linear(2, 2), {"local": ["head.*"]}, "No tensor matches 'head"),
        (lambda: {"w": "text"}, {}, "'w' is of type str"),
        (lambda: {"w": [[1.0]]}, {}, "a flat list of numbers"),
        (lambda: [torch.zeros(2)], {}, "cannot train a list"),
    ],
)
def test_a_model_that_cannot_be_trained_is_refused_in_words(model, options, message):
    with pytest.raises((TypeError, ValueError), match=message):
        medoid.join(model(), **options)


def test_a_new_layer_is_refused(play):
    model = nn.Sequential(nn.Linear(2, 2))
    with pytest.raises(ValueError, match="other tensors than when it joined: 1.weight, 1.bias"):
        play(model, train=lambda: model.append(nn.Linear(2, 2)))


@pytest.mark.parametrize("form", ["module", "DataParallel", "compiled"])
@pytest.mark.parametrize("frozen", [False, True])
def test_a_swarm_of_the_release_gets_the_tensors_of_the_release(play, monkeypatch, form, frozen):
    release = types.ModuleType("release")
    exec(subprocess.check_output(["git", "show", "f7370257:python/medoid.py"]), vars(release))
    monkeypatch.setenv("MEDOID_TENSORS", "state_dict")
    first = tied(frozen)
    first.register_buffer("triangle", torch.ones(2, 2).tril())

    def run(library):
        model = copy.deepcopy(first)
        requests = ("train", lambda values: values + numpy.arange(values.size)), "end"
        daemon = play(FORMS[form](model), *requests, library=library, train=lambda: model.norm.bias.data.add_(1))
        tensors = [(tensor["name"], tensor["shape"]) for tensor in daemon.hello["tensors"]]
        state = {name: value.tolist() for name, value in model.state_dict().items()}
        return tensors, daemon.hello.get("frozen"), daemon.first.tolist(), daemon.returned[0].tolist(), state

    assert run(medoid) == run(release)


def test_layers_that_the_state_dict_leaves_out_stay_private(play):
    class Personal(nn.ModuleDict):
        def state_dict(self):
            return {name: value for name, value in super().state_dict().items() if name.startswith("body")}

    assert play(Personal({"body": nn.Linear(2, 2), "head": nn.Linear(2, 2)})).names == ["body.weight", "body.bias"]


def test_a_buffer_that_only_the_training_loop_writes_travels(play):
    model = nn.Linear(2, 2)
    model.register_buffer("centers", torch.tensor([[1.0, 2.0], [3.0, 4.0]]))
    started = play(model, train=lambda: model.centers.mul_(2))
    assert started.buffers == ["centers"]
    assert list(started.returned[0][-4:]) == [2, 4, 6, 8]


@pytest.mark.parametrize("collect", [list, tuple, lambda parts: dict(zip("gd", parts))])
def test_several_modules_belong_into_a_module_dict(collect):
    with pytest.raises(TypeError, match=r"nn\.ModuleDict"):
        medoid.join(collect([nn.Sequential(nn.Linear(2, 2)), nn.Linear(2, 2)]))


@pytest.mark.parametrize(("device", "records"), [("cpu", 1), ("cuda", 64)])
def test_only_the_free_memory_of_a_card_limits_a_private_chunk(monkeypatch, device, records):
    # Half of the free memory is in PyTorch's cache.
    monkeypatch.setattr(torch.cuda, "mem_get_info", lambda _: (2**33, 2**35))
    monkeypatch.setattr(torch.cuda, "memory_reserved", lambda _: 2**34)
    monkeypatch.setattr(torch.cuda, "memory_allocated", lambda _: 2**33)
    gradients = types.SimpleNamespace(device=torch.device(device), parameters={"w": torch.empty(2**23)})
    assert ClippedSum(gradients, None, 1, {})._chunk_size(2**25) == records
