"""The callback for the Trainer of transformers."""

import numpy
import pytest
import torch
from medoid.transformers import SwarmCallback
from safetensors.torch import load_file
from transformers import (
    DataCollatorWithFlattening,
    EarlyStoppingCallback,
    LlamaConfig,
    LlamaForCausalLM,
    LlamaForSequenceClassification,
    LlamaForTokenClassification,
    Trainer,
    TrainerCallback,
)
from transformers import TrainingArguments as Arguments

pytestmark = pytest.mark.filterwarnings("ignore:.*pin_memory")

#: The first token of a record is its number. With accumulation, an epoch has steps of 4, 4 and 2 records.
DATA = [{"input_ids": row, "labels": row} for row in (torch.arange(10)[:, None] + torch.arange(4)) % 16]


class Stream(torch.utils.data.IterableDataset):
    def __iter__(self):
        return iter(DATA[:8])


def llama():
    torch.manual_seed(0)
    sizes = dict(hidden_size=8, intermediate_size=8, num_hidden_layers=1, num_attention_heads=1)
    return LlamaForCausalLM(LlamaConfig(vocab_size=16, **sizes))


def flat(model):
    return torch.cat([value.detach().flatten() for value in model.parameters()]).numpy()


class Probe(TrainerCallback):
    """Records the rate of each step, and the records in their order."""

    def __init__(self, model):
        self.rates, self.records = [], []
        model.register_forward_pre_hook(self.see, with_kwargs=True)

    def see(self, model, _, inputs):
        if model.training:
            self.records += inputs["input_ids"][:, 0].tolist()

    def on_pre_optimizer_step(self, *_, optimizer, **__):
        self.rates.append(optimizer.param_groups[0]["lr"])


@pytest.fixture
def make(tmp_path):
    def trainer(*callbacks, data=DATA, test=None, model=None, **options):
        defaults = dict(per_device_train_batch_size=2, gradient_accumulation_steps=2, learning_rate=0.01)
        defaults.update(lr_scheduler_type="cosine", save_strategy="no", use_cpu=True, disable_tqdm=True)
        model = model or llama()
        probe = Probe(model)
        arguments = Arguments(str(tmp_path), **{**defaults, **options})
        made = Trainer(model, arguments, train_dataset=data, eval_dataset=test, callbacks=[*callbacks, probe])
        made.probe = probe
        return made

    return trainer


@pytest.fixture
def swarm(daemon, monkeypatch):
    """Starts a mock for a run of four rounds. A number stands for the request to train in that round."""
    monkeypatch.setenv("MEDOID_STEPS", "4")

    def message(request):
        if isinstance(request, tuple):
            return message(request[0]), request[1]
        return {"kind": "train", "step": request, "round": request, "steps": 4} if type(request) is int else request

    return lambda *requests: daemon(*map(message, requests))


@pytest.mark.parametrize(
    ("rounds", "options", "length", "samples"),
    [
        ({}, {}, {"num_train_epochs": 4}, [10] * 4),
        ({"epochs": 2}, {"max_steps": 1}, {"num_train_epochs": 8}, [20] * 4),
        ({"steps": 2}, {}, {"max_steps": 8}, [8, 6, 6, 8]),
        ({}, {"max_steps": 4}, {"max_steps": 4}, [4, 4, 2, 4]),
    ],
)
def test_one_train_runs_all_rounds_exactly_as_without_a_swarm(make, swarm, rounds, options, length, samples):
    plain = make(**length, logging_steps=1)
    plain.train()
    mock = swarm(1, "evaluate", 2, 3, 4, "end")
    trainer = make(SwarmCallback(**rounds, facts={"unit": "mm"}), test=DATA[:3], **options)
    trainer.train()
    assert "unit" in mock.hello["facts"]
    assert (flat(trainer.model) == flat(plain.model)).all()
    evaluated = mock.reports.pop(1)
    assert (evaluated["samples"], list(evaluated["metrics"])) == (3, ["loss"])
    assert "labelled" not in evaluated
    assert [report["samples"] for report in mock.reports] == samples
    losses = numpy.reshape([line["loss"] for line in plain.state.log_history if "loss" in line], (4, -1))
    assert [report["metrics"]["loss"] for report in mock.reports] == pytest.approx(losses.mean(1), abs=1e-4)


@pytest.mark.parametrize(
    ("data", "steps", "first", "seen"), [(DATA, 2, 3, 14), (DATA, 3, 2, 10), (Stream(), 1, 2, 4)]
)
def test_a_restart_goes_on_in_the_schedule_and_in_the_data(make, swarm, data, steps, first, seen):
    plain = make(data=data, max_steps=4 * steps)
    plain.train()
    swarm(*range(first, 5), "end")
    trainer = make(SwarmCallback(steps=steps), data=data, max_steps=1)
    trainer.train(resume_from_checkpoint=True)
    assert trainer.probe.rates == plain.probe.rates[(first - 1) * steps :]
    assert trainer.probe.records[:12] == plain.probe.records[seen : seen + 12]


@pytest.mark.parametrize("first", [2, 3, 4])
def test_a_checkpoint_of_any_round_gives_its_optimiser_but_not_its_model(make, swarm, tmp_path, first):
    plain = make(num_train_epochs=4)
    plain.train()
    swarm(1, 2, 3, {"kind": "abort", "reason": "STOPPED"})
    with pytest.raises(ConnectionError):
        make(SwarmCallback(), save_strategy="epoch").train()
    # Crashes have cut two checkpoints off, and the third is a copy of the user's.
    for name in ("9", "12", "best"):
        (tmp_path / f"checkpoint-{name}").mkdir()
    (tmp_path / "checkpoint-best/trainer_state.json").write_text('{"global_step": 99}')
    (tmp_path / "checkpoint-12/trainer_state.json").write_text('{"global_step": 12, ')
    mock = swarm((first, lambda values: values * 0 + 0.5), *range(first + 1, 5), "end")
    trainer = make(SwarmCallback(), save_strategy="epoch")
    trainer.train(resume_from_checkpoint=True)
    assert abs(mock.returned[0] - 0.5).max() < 0.05 and len(mock.reports) == 5 - first
    assert trainer.probe.rates == plain.probe.rates[3 * (first - 1) :]
    assert {int(state["step"]) for state in trainer.optimizer.state.values()} == {6 + 3 * (5 - first)}


def test_a_member_that_misses_a_round_keeps_to_the_schedule(make, swarm, monkeypatch):
    for watcher in ("_schedules._live_schedules", "_farewell._may_have_rounds"):
        monkeypatch.setattr(f"medoid.{watcher}", lambda *_: pytest.fail("A watcher inspects the script."))
    plain = make(num_train_epochs=4)
    plain.train()
    swarm(1, 4, "end")
    trainer = make(SwarmCallback())
    trainer.train()
    assert trainer.probe.rates == plain.probe.rates[:3] + plain.probe.rates[9:]


def test_a_start_after_the_last_round_trains_nothing(make, swarm):
    swarm(("end", numpy.ones_like))
    trainer = make(SwarmCallback())
    trainer.train()
    assert (flat(trainer.model) == 1).all()


@pytest.mark.parametrize("strategy", ["steps", "epoch"])
def test_checkpoints_hold_the_swarms_model_and_its_score(make, swarm, tmp_path, strategy):
    def spoil(values):
        return values * 30

    mock = swarm(1, 2, 3, (4, spoil), "end")
    every = dict(eval_strategy=strategy, save_strategy=strategy, eval_steps=1, save_steps=1)
    trainer = make(SwarmCallback(steps=2), test=DATA, load_best_model_at_end=True, **every)
    trainer.train()
    scores = {line["step"]: line["eval_loss"] for line in trainer.state.log_history if "eval_loss" in line}
    assert list(scores) == ([2, 4, 6, 8] if strategy == "steps" else [4, 6, 8])
    assert sorted(path.name for path in tmp_path.iterdir()) == [f"checkpoint-{step}" for step in scores]
    assert (flat(trainer.model) == mock.sent[2]).all()
    for step, score in scores.items():
        trainer.model.load_state_dict(load_file(tmp_path / f"checkpoint-{step}/model.safetensors"))
        assert (flat(trainer.model) == mock.sent[step // 2]).all()
        assert trainer.evaluate()["eval_loss"] == score


@pytest.mark.parametrize(("strategy", "patience", "votes"), [("steps", 1, 1), ("epoch", 2, 1), ("epoch", 3, 0)])
def test_early_stopping_is_a_vote_and_counts_only_the_trainers_evaluations(make, swarm, strategy, patience, votes):
    worse = [(round, lambda values: values * 5) for round in (3, 4)]
    mock = swarm(1, 2, "evaluate", worse[0], "evaluate", worse[1], ("end", numpy.ones_like))
    options = dict(eval_strategy=strategy, eval_steps=3, metric_for_best_model="loss")
    trainer = make(SwarmCallback(), EarlyStoppingCallback(patience), test=DATA, **options)
    trainer.train()
    assert (mock.stops, len(mock.reports)) == (votes, 6) and (flat(trainer.model) == 1).all()


@pytest.mark.parametrize("phase", ["alone", "doctor"])
def test_runs_outside_the_swarm_leave_its_checkpoints_alone(make, swarm, tmp_path, monkeypatch, phase):
    swarm(1, 2, 3, 4, "end")
    make(SwarmCallback(), save_strategy="epoch", save_total_limit=1).train()
    saved = (tmp_path / "checkpoint-12/optimizer.pt").stat().st_mtime_ns
    monkeypatch.setenv("MEDOID_PHASE", phase)
    swarm(1, 2, 3, 4, "end")
    trainer = make(SwarmCallback(), save_strategy="epoch", save_total_limit=1)
    trainer.train(resume_from_checkpoint=True)
    assert (tmp_path / "checkpoint-12/optimizer.pt").stat().st_mtime_ns == saved
    assert {int(state["step"]) for state in trainer.optimizer.state.values()} == {12}


def test_compute_metrics_may_return_lists_and_dicts(make, swarm):
    mock = swarm("evaluate", 1, "end")
    trainer = make(SwarmCallback(samples=numpy.int64(7)), test=DATA)
    trainer.compute_metrics = lambda _: {"accuracy": {"accuracy": 0.5}, "f1": [0.4, 0.6]}
    trainer.train()
    assert mock.reports[0]["metrics"].items() >= {"accuracy": 0.5, "f1_0": 0.4, "f1_1": 0.6}.items()
    assert mock.reports[1]["samples"] == 7


def test_wrong_uses_are_refused_in_words(make, swarm):
    late = make()
    late.add_callback(SwarmCallback())
    with pytest.raises(RuntimeError, match=r"Pass it as Trainer\(callbacks"):
        late.train()
    with pytest.raises(ValueError, match=r"Use SwarmCallback\(steps="):
        make(SwarmCallback(epochs=1), data=Stream(), max_steps=1).train()

    class Once(Stream):
        records = iter(DATA[:4])

        def __iter__(self):
            return self.records

    swarm(1, "end")
    trainer = make(SwarmCallback(steps=2), data=Once(), max_steps=1, accelerator_config={"dispatch_batches": False})
    with pytest.raises(ValueError, match="yield no batch"):
        trainer.train()
    with pytest.raises(RuntimeError, match="calls train twice"):
        trainer.train()


def test_no_callback_saves_in_a_run_outside_the_swarm(make, swarm, tmp_path, monkeypatch):
    class Saver(TrainerCallback):
        def on_step_end(self, args, state, control, **_):
            control.should_save = True
            trainer.save_model()

    monkeypatch.setenv("MEDOID_PHASE", "own")
    swarm(1, "end")
    trainer = make(SwarmCallback(), Saver())
    trainer.train()
    assert not list(tmp_path.iterdir())


def pack(rows):
    """Takes each row for two records, as after TRL's packing."""
    return DataCollatorWithFlattening()([{"input_ids": half} for row in rows for half in row["input_ids"].chunk(2)])


@pytest.mark.parametrize(
    ("data", "collator", "rounds", "size"),
    [
        (DATA[:9], DataCollatorWithFlattening(), {"epochs": 1}, 9),
        (DATA[:9], DataCollatorWithFlattening(return_position_ids=False), {"epochs": 1}, 9),
        (DATA[:9], pack, {"epochs": 1}, 18),
        (Stream(), DataCollatorWithFlattening(), {"steps": 2}, 8),
        (DATA, pack, {"steps": 1, "samples": 77}, 77),
    ],
)
def test_the_size_does_not_depend_on_the_collator(make, swarm, data, collator, rounds, size):
    mock = swarm(1, "end")
    trainer = make(SwarmCallback(**rounds), data=data, max_steps=1)
    trainer.data_collator = collator
    trainer.train()
    assert mock.reports[0]["samples"] == size


def test_a_stream_that_ends_within_a_step_and_several_test_sets_report_true_losses(make, swarm):
    mock = swarm(1, "evaluate", "end")
    options = dict(max_steps=1, gradient_accumulation_steps=3, learning_rate=0)
    trainer = make(SwarmCallback(steps=3), data=Stream(), test={"a": DATA[:2], "b": DATA[2:8]}, **options)
    trainer.train()
    loss, (trained, evaluated) = trainer.evaluate(DATA[:8])["eval_loss"], mock.reports
    assert trained["metrics"]["loss"] == pytest.approx(loss, rel=0.02)
    assert (evaluated["samples"], list(evaluated["metrics"])) == (8, ["a_loss", "b_loss", "loss"])
    assert evaluated["metrics"]["loss"] == pytest.approx(loss)


@pytest.mark.parametrize("kind", [LlamaForSequenceClassification, LlamaForTokenClassification])
@pytest.mark.parametrize("way", ["plain", "smoothing", "own loss", "own evaluate"])
def test_a_classifier_gets_the_label_check(make, swarm, kind, way):
    config = llama().config
    config.id2label, config.pad_token_id = {0: "no", 1: "yes"}, 15
    labels = [one if kind is LlamaForSequenceClassification else [-100, -100, -100, one] for one in (1, 0, 1)]
    data = [{**row, "labels": label} for row, label in zip(DATA, labels)]
    mock = swarm({"kind": "evaluate", "cases": True}, "end")
    callback = SwarmCallback((lambda: trainer.evaluate()) if way == "own evaluate" else None)
    options = dict(per_device_eval_batch_size=2, label_smoothing_factor=0.1 if way == "smoothing" else 0)
    trainer = make(callback, data=data, test=data, model=kind(config), **options)
    if way == "own loss":
        trainer.compute_loss_func = lambda output, labels, **_: output.logits.mean()
    trainer.train()
    labelled = mock.reports[0]["labelled"]
    assert (labelled["classes"], labelled["labels"]) == (["no", "yes"], [0, 1, 1])
    logits = trainer.model.eval()(input_ids=DATA[1]["input_ids"][None]).logits
    assert labelled["scores"][:2] == pytest.approx(logits.flatten()[-2:].tolist(), abs=1e-6)
    # Tokens are no cases, even if each sample has only one with a label.
    case_labels = mock.reports[0].get("cases", {}).get("labels")
    assert case_labels == ([1, 0, 1] if kind is LlamaForSequenceClassification else None)
