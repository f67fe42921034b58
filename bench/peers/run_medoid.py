"""Daemons with this file as their script. Arguments: node, medoid.js, and further ones for `medoid init`."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys

import workload


def run_site() -> None:
    import medoid  # The daemon puts it on the path.

    arrays = workload.first_model()
    swarm = medoid.join({f"w{index}": array for index, array in enumerate(arrays)})
    while swarm.receive():
        workload.train(arrays, swarm.member - 1, swarm.round)
        swarm.send(samples=1)


def run_swarm(medoid: list[str], options: list[str]) -> None:
    def up(site: int) -> list[str]:
        trainer, address = shlex.join([sys.executable, __file__]), f"/ip4/{workload.ADDRESSES[site]}/tcp/0"
        return [*medoid, "up", "--data", str(site), "--trainer", trainer, "--listen", address, "--no-page"]

    size = [f"--set=training.steps={workload.ROUNDS}", f"--set=n={workload.SITES}"]
    if workload.SITES < 4:
        size.append("--set=f=0")
    subprocess.run([*medoid, "init", "swarm.yaml", "--data", "0", *size, *options], check=True)
    founder = workload.start(0, *up(0), "--swarm", "swarm.yaml", "--admit-anyone", stdout=subprocess.PIPE)
    assert founder.stdout is not None
    invitation = next(match[1] for line in founder.stdout if (match := re.search(r"--join '?([^\s']+)", line)))
    subprocess.Popen(["cat"], stdin=founder.stdout)
    for site in range(1, workload.SITES):
        workload.start(site, *up(site), "--join", invitation)
    workload.supervise()


if __name__ == "__main__":
    if sys.argv[1:]:
        run_swarm(sys.argv[1:3], sys.argv[3:])
    else:
        run_site()
