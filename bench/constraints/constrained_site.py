"""One member of a run of beside_fedavg.py: constrained_site.py FOLDER KIND SEED [EXACT_TENSOR...]"""

from __future__ import annotations

import json
import sys
from pathlib import Path

import medoid
import numpy as np
from kinds import KINDS

folder, name, seed, *exact = sys.argv[1:]
data = np.load(Path(folder, "data.npz"))
x, y, sites = data["x"], data["y"], data["sites"]
kind = KINDS[name](int(seed))
violations = []

with medoid.join(kind.model, exact=exact) as swarm:
    while swarm.receive():
        violations.append(kind.violations(swarm.round - 1))
        own = sites == swarm.member
        kind.train(x[own], y[own], swarm.round)
        swarm.send(samples=own.sum())

violations.append(kind.violations(swarm.rounds))
if swarm.member == 1:
    result = {"score": float(kind.score(x[sites == 0], y[sites == 0])), "violations": int(max(violations))}
    Path(folder, "result.json").write_text(json.dumps(result))
