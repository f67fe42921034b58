"""Fits y = a x + b in plain Python, with one array of NumPy if that is installed.

Arguments: an error of the measurements, and a file. The script dies in its third step if that file is absent.
"""

import os
import signal
import sys

import medoid

try:
    from numpy import zeros
except ImportError:

    def zeros(length):
        return [0.0] * length


error = float(sys.argv[1])
points = [(x, 3 * x - 1 + error) for x in (-1, -0.5, 0.5, 1)]
model = {"slope": zeros(1), "offset": [0.0]}


def slopes():
    errors = [(x, model["slope"][0] * x + model["offset"][0] - y) for x, y in points]
    return [sum(x * e for x, e in errors) / 4, sum(e for _, e in errors) / 4], sum(e * e for _, e in errors) / 8


def evaluate():
    return {"loss": slopes()[1], "samples": len(points)}


swarm = medoid.join(model, evaluate)
steps = 0
while swarm.receive():
    steps += 1
    if steps == 3 and len(sys.argv) > 2 and not os.path.exists(sys.argv[2]):
        open(sys.argv[2], "w").close()
        os.kill(os.getpid(), signal.SIGKILL)
    for _ in range(2):
        (da, db), loss = slopes()
        model["slope"][0] -= 0.5 * da
        # A script may also replace an array.
        model["offset"] = [model["offset"][0] - 0.5 * db]
    swarm.send(samples=len(points), loss=loss)
print("final", model["slope"][0], model["offset"][0])
