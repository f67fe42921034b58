"""Trains the models of kinds.py with four daemons and the settings of `medoid init`, and with exact FedAvg.

If medoid warns of a lost constraint, a further run follows its advice. It needs NumPy and scikit-learn.
"""

from __future__ import annotations

import argparse
import json
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
from kinds import CLASSES, KINDS
from sklearn.datasets import load_digits

HERE = Path(__file__).resolve().parent
MEDOID = [str(HERE.parents[1] / path) for path in ("node_modules/.bin/node", "bin/medoid.js")]
#: The default of `medoid init`.
ROUNDS = 28
SHARES = np.array([0.4, 0.3, 0.2, 0.1])


def divide(labels: np.ndarray, seed: int) -> np.ndarray:
    """The member of each sample, or 0 for the test set. Sites differ in size and in their mix of classes."""
    random = np.random.default_rng(seed)
    by_class = random.dirichlet(10 * SHARES, CLASSES)
    sites = np.array([1 + random.choice(len(SHARES), p=by_class[label]) for label in labels])
    return np.where(random.uniform(size=len(labels)) < 0.25, 0, sites)


def fedavg(name: str, seed: int, x: np.ndarray, y: np.ndarray, sites: np.ndarray) -> float:
    kinds = [KINDS[name](seed) for _ in SHARES]
    for round_number in range(1, ROUNDS + 1):
        for member, kind in enumerate(kinds, 1):
            kind.train(x[sites == member], y[sites == member], round_number)
        for tensor in kinds[0].model:
            mean = np.average([kind.model[tensor] for kind in kinds], axis=0, weights=np.bincount(sites)[1:])
            for kind in kinds:
                kind.model[tensor][:] = mean
    return kinds[0].score(x[sites == 0], y[sites == 0])


def rehearse(folder: Path, arguments: list[str], settings: list[str]) -> tuple[str, list[str]]:
    """Returns the run's result, and the tensors that its warnings advise for `exact`."""
    work, result = tempfile.mkdtemp(dir=folder), folder / "result.json"
    result.unlink(missing_ok=True)
    assignments = [f"--set={one}" for one in (f"training.steps={ROUNDS}", *settings)]
    subprocess.run([*MEDOID, "init", "s.yaml", "--script", *assignments], cwd=work, check=True, capture_output=True)
    trainer = shlex.join([sys.executable, str(HERE / "constrained_site.py"), str(folder), *arguments])
    command = [*MEDOID, "rehearse", "--no-page", "--swarm", "s.yaml", "--out", "run", "--trainer", trainer]
    run = subprocess.run(command, cwd=work, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    print(run.stdout, file=sys.stderr)
    advice = " ".join(re.findall(r"\[([^]]*)\]\s+in\s+the\s+argument\s+exact", run.stdout))
    advised = sorted(set(re.findall(r"'([^']+)'", advice)))
    if run.returncode != 0:
        return "fails", advised
    return "{score:.3f}, {violations} violations".format(**json.loads(result.read_text())), advised


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=list(KINDS))
    parser.add_argument("--seeds", nargs="+", type=int, default=[1])
    parser.add_argument("--set", action="append", default=[], help="a further setting of medoid init")
    flags = parser.parse_args()
    pixels, y = load_digits(return_X_y=True)
    x = pixels / 16
    for name in flags.kinds:
        for seed in flags.seeds:
            sites = divide(y, seed)
            with tempfile.TemporaryDirectory() as folder:
                np.savez(Path(folder, "data.npz"), x=x, y=y, sites=sites)
                line = f"{name}, seed {seed}, {KINDS[name].metric}: FedAvg {fedavg(name, seed, x, y, sites):.3f}"
                result, advised = rehearse(Path(folder), [name, str(seed)], flags.set)
                line += f"; unchanged {result}"
                if advised:
                    result, further = rehearse(Path(folder), [name, str(seed), *advised], flags.set)
                    line += f"; exact={advised} {result}" + (f"; still warns of {further}" if further else "")
            print(line, flush=True)


if __name__ == "__main__":
    main()
