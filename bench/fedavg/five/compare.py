"""Trains one task at five sites: by Flower's FedAvg, at each site alone, and by medoid's daemons.

    python bench/fedavg/five/compare.py movielens DATA --results runs.jsonl [--attacks none rare-rows] [--seeds 1]

Prints the mean score of the honest sites. The fifth site is the attacker. With --no-daemons, the attack `left-out`
trains without it. bench/fedavg/README.md has the figures.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import mean

from five_sites import ROUNDS, RULES, SITES

HERE = Path(__file__).resolve().parent
MEDOID = [str(HERE.parents[2] / path) for path in ("node_modules/.bin/node", "bin/medoid.js")]


def rehearsal_of(script: list[str], method: str, attack: str) -> list[list[str]]:
    settings = [f"n={SITES}", f"training.steps={ROUNDS}", "evaluation.everySteps=0", *RULES[method]]
    init = ["init", "swarm.yaml", "--script", *(f"--set={each}" for each in settings)]
    rehearsal = ["rehearse", "--swarm=swarm.yaml", f"--trainer={shlex.join(script)}", "--report=report.json"]
    rehearsal += ["--no-page", "--no-baseline", *([] if attack == "none" else [f"--attack={attack}"])]
    return [MEDOID + init, MEDOID + rehearsal]


def measure(options: argparse.Namespace, method: str, attack: str, seed: int) -> dict:
    """Returns the run's line of the file of results. Runs it only if the file has none."""
    has_daemons = method in RULES and not options.no_daemons
    run = [options.task, method, attack, seed, has_daemons]
    for line in options.results.read_text().splitlines() if options.results.exists() else []:
        if json.loads(line)["run"] == run:
            return json.loads(line)
    with tempfile.TemporaryDirectory() as folder:
        out, report = Path(folder, "out.json"), Path(folder, "report.json")
        script = [sys.executable, "-B", HERE / "run.py", method, options.task, options.data.resolve(), seed, out]
        environment = {**os.environ, "OMP_NUM_THREADS": "1"}
        words = list(map(str, script))
        for command in rehearsal_of(words, method, attack) if has_daemons else [[*words, attack]]:
            subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
        peers = json.loads(report.read_text())["peers"] if has_daemons else []
        warnings = sorted({warning["code"] for peer in peers for warning in peer.get("warnings", [])})
        result = {"run": run, **json.loads(out.read_text()), "warnings": warnings}
    with options.results.open("a") as file:
        print(json.dumps(result), file=file)
    return result


def main(options: argparse.Namespace) -> None:
    for attack in options.attacks:
        for method in (method for method in options.methods if method in RULES or attack == "none"):
            results = [measure(options, method, attack, seed) for seed in options.seeds]
            scores = [mean(result["scores"][: SITES if attack == "none" else -1]) for result in results]
            notes = [f"{score:.3f}" for score in scores] + sorted({one for each in results for one in each["warnings"]})
            if attack == "none":
                notes.append(f"at the first four sites {mean(mean(one['scores'][:-1]) for one in results):.3f}")
            if method == "alone":
                notes.append(f"at other sites {mean(result['elsewhere'] for result in results):.3f}")
            print(f"{method:10} {attack:44} mean {mean(scores):.3f}  ", *notes, flush=True)


if __name__ == "__main__":
    methods = ["flower", "alone", *RULES]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("task", choices=["movielens", "words", "retina"])
    parser.add_argument("data", type=Path, help="the data folder, as TASK.py describes it")
    parser.add_argument("--results", type=Path, required=True, help="a file that keeps finished runs")
    parser.add_argument("--methods", nargs="+", choices=methods, default=methods[:4])
    parser.add_argument("--seeds", nargs="+", type=int, default=[1, 2, 3])
    parser.add_argument("--attacks", nargs="+", default=["none"], help="medoid's attacks, or none")
    parser.add_argument("--no-daemons", action="store_true", help="run medoid's protocol in the simulator")
    main(parser.parse_args())
