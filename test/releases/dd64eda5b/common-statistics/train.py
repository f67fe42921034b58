"""Keeps the common mean in an exchanged tensor, a frozen one and a fact. It waits where its second argument says."""

import sys
import time

import medoid

x, stop = float(sys.argv[1]), sys.argv[2:]
mean, _ = medoid.common_statistics([[x + i] for i in range(21)], ["age"])
if stop == ["agreed"] and mean[0] != 0:
    print("waiting")
    time.sleep(600)
model = {"w": [0.5], "shift": list(mean), "frozen": list(mean)}


def evaluate() -> dict[str, float]:
    return {"loss": 1, "shift": model["shift"][0], "samples": 21}


with medoid.join(model, evaluate, exchange=["w", "shift"], facts={"mean": mean}) as swarm:
    while swarm.receive():
        if stop == ["trained"] and swarm.round == 3:
            print("waiting")
            time.sleep(600)
        model["w"][0] += 1
        swarm.send(samples=21)
