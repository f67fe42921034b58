"""Trains one task at sites of unequal sizes: by Flower's FedAvg, at the largest site alone, and by medoid's daemons.

    python bench/fedavg/unequal/compare.py cifar DATA [--methods strict default] [--attacks none alie] [--seeds 1]

Prints each run's accuracy; for medoid, that of the honest founder.
The file of each task describes its folder DATA.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import asdict, dataclass
from pathlib import Path

import numpy
import torch
from task import TASKS, Site, Task, load_task

HERE = Path(__file__).resolve().parent
MEDOID = [str(HERE.parents[2] / path) for path in ("node_modules/.bin/node", "bin/medoid.js")]
#: The settings by which each of medoid's methods differs from `medoid init`.
RULES = {"strict": ["agreement.rule=arc>caf>clamp"], "default": []}
#: The default rule without daemons.
SIMULATED = "simulated"
METHODS = ["flower", "alone", "left-out", *RULES]
#: These attacks replace the attacker's update without reading it, so its script need not train.
IGNORE_OWN_UPDATE = ["sign-flip", "ipm", "alie", "opt-ipm", "opt-alie", "oppose", "drift"]


@dataclass(frozen=True)
class Run:
    task: str
    method: str
    seed: int
    attack: str = "none"
    #: The attacker's site; 1 is the largest.
    attacker: int = 1
    settings: str = ""


def alone(task: Task, decoded: Path, run: Run) -> float:
    site = Site(task, decoded, run.seed, 0)
    for _ in range(task.rounds):
        site.train_one_epoch()
    return site.evaluate()["accuracy"]


def left_out(task: Task, decoded: Path, run: Run) -> float:
    """FedAvg without the attacker's site, in this process."""
    sites, random_states = [], []
    for index in range(len(task.sizes)):
        if index + 1 != run.attacker:
            sites.append(Site(task, decoded, run.seed, index))
            random_states.append(torch.get_rng_state())
    total = sum(len(site.y) for site in sites)
    for _ in range(task.rounds):
        for index, site in enumerate(sites):
            # Each site draws the batches that it would draw in a process of its own.
            torch.set_rng_state(random_states[index])
            site.train_one_epoch()
            random_states[index] = torch.get_rng_state()
        for copies in zip(*(site.shared_tensors() for site in sites)):
            mean = sum(copy * (len(site.y) / total) for copy, site in zip(copies, sites))
            for copy in copies:
                copy.copy_(mean)
    return sites[0].evaluate()["accuracy"]


def without_daemons(task: Task, decoded: Path, run: Run) -> float:
    """medoid's protocol and attacks in the simulator, with all sites in this process. The last site attacks."""
    sys.path.append(str(HERE.parent))
    from simulated_swarm import simulate

    sites, random_states = [], []
    for index in sorted(range(len(task.sizes)), key=lambda index: index + 1 == run.attacker):
        sites.append(Site(task, decoded, run.seed, index))
        random_states.append(torch.get_rng_state())
    training = sites[:-1] if run.attack.split(":")[0] in IGNORE_OWN_UPDATE else sites

    def train(index: int, model: numpy.ndarray) -> numpy.ndarray:
        if index >= len(training):
            return model
        sites[index].load(model)
        torch.set_rng_state(random_states[index])
        sites[index].train_one_epoch()
        random_states[index] = torch.get_rng_state()
        return sites[index].vector()

    settings = [f"training.steps={task.rounds}"]
    sizes = [len(site.y) for site in sites]
    sites[0].load(simulate(sites[0].vector(), train, sizes, settings, run.attack, **sites[0].layout()))
    return sites[0].evaluate()["accuracy"]


def flower(task: Task, decoded: Path, run: Run) -> float:
    command = [sys.executable, str(HERE / "flower_fedavg.py"), run.task, str(decoded), str(run.seed)]
    command += [] if run.attack == "none" else [str(run.attacker)]
    return float(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def rehearse(task: Task, decoded: Path, run: Run) -> dict:
    """Returns the accuracy, the distance between honest models, the rule, and in which rounds each member counted."""
    script = [sys.executable, str(HERE / "train.py"), run.task, str(decoded), str(run.seed), f"--last={run.attacker}"]
    script += ["--flip-labels"] if run.attack == "flip-labels" else []
    script += ["--idle"] if run.attack.split(":")[0] in IGNORE_OWN_UPDATE else []
    settings = [f"n={len(task.sizes)}", "f=1", f"training.steps={task.rounds}", "evaluation.everySteps=0"]
    init = ["init", "swarm.yaml", *(f"--set={each}" for each in settings + RULES[run.method] + run.settings.split())]
    rehearsal = ["rehearse", "--swarm=swarm.yaml", f"--trainer={shlex.join(script)}", "--report=report.json"]
    rehearsal += ["--no-page", "--no-baseline", "--keep"]
    rehearsal += [] if run.attack in ("none", "flip-labels") else [f"--attack={run.attack}"]
    with tempfile.TemporaryDirectory() as folder:
        for words in (init, rehearsal):
            environment = {**os.environ, "TMPDIR": folder}
            subprocess.run([*MEDOID, *words], cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
        report = json.loads(Path(folder, "report.json").read_text())
        founder = json.loads(next(Path(folder).glob("medoid-*/peer-1/report.json")).read_text())
    return {
        "accuracy": report["peers"][0]["accuracy"],
        "spread": report["spread"],
        "rule": report["swarm"]["rule"],
        # One letter for each member and round, as the founder saw it.
        "history": [member["history"]["recent"] for member in founder["members"]],
    }


def measure(task: Task, decoded: Path, run: Run, results: Path) -> dict:
    """Returns the run's line of the file `results`. Runs it only if the file has none."""
    for line in results.read_text().splitlines() if results.exists() else []:
        if json.loads(line)["run"] == asdict(run):
            return json.loads(line)
    if run.method in RULES:
        result = rehearse(task, decoded, run)
    elif run.method == SIMULATED:
        result = {"accuracy": without_daemons(task, decoded, run)}
    else:
        train = {"flower": flower, "alone": alone, "left-out": left_out}[run.method]
        result = {"accuracy": train(task, decoded, run)}
    with results.open("a") as file:
        print(json.dumps({"run": asdict(run), **result}), file=file)
    return result


def print_row(method: str, attack: str, results: list[dict]) -> None:
    accuracies = [result["accuracy"] for result in results]
    each = " ".join(f"{accuracy:.3f}" for accuracy in accuracies)
    missed = sum(letters.count("m") for result in results for letters in result.get("history", []))
    note = f"   members missed {missed} rounds" if missed else ""
    note += "   honest models differ" if any(result.get("spread") for result in results) else ""
    print(f"{method:8} {attack:24} mean {sum(accuracies) / len(accuracies):.3f}   {each}{note}", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("task", choices=TASKS)
    parser.add_argument("data", type=Path, help="the data folder, as TASK.py describes it")
    parser.add_argument("--methods", nargs="+", choices=[*METHODS, SIMULATED], default=METHODS)
    parser.add_argument("--seeds", nargs="+", type=int, default=[1, 2, 3])
    parser.add_argument("--attacks", nargs="+", default=["none"], help="medoid's attacks, flip-labels, or none")
    parser.add_argument("--attacker", type=int, default=1, help="the attacker's site (default: 1, the largest)")
    parser.add_argument("--set", action="append", default=[], help="a further setting for medoid init")
    parser.add_argument("--cache", type=Path, help="a folder that keeps decoded data and finished runs")
    return parser.parse_args()


def main(options: argparse.Namespace, cache: Path) -> None:
    task = load_task(options.task)
    if not 1 <= options.attacker <= len(task.sizes):
        sys.exit(f"--attacker must be a site from 1 to {len(task.sizes)}.")
    cache.mkdir(parents=True, exist_ok=True)
    decoded = cache.resolve() / f"{options.task}.pt"
    if not decoded.exists():
        torch.save(task.decode(options.data), decoded)
    for attack in options.attacks:
        attackable = [*RULES, "flower"] if re.fullmatch(r"oppose:target=all(,rush=\d+)?", attack) else RULES
        for method in (method for method in options.methods if method in [*attackable, SIMULATED] or attack == "none"):
            attacker = 1 if attack == "none" and method != "left-out" else options.attacker
            settings = " ".join(options.set) if method in RULES else ""
            runs = [Run(options.task, method, seed, attack, attacker, settings) for seed in options.seeds]
            print_row(method, attack, [measure(task, decoded, run, cache / "results.jsonl") for run in runs])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        chosen = parse_options()
        main(chosen, chosen.cache or Path(temporary))
