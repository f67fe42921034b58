"""Peers with hivemind's DecentralizedAverager, the all-reduce behind its Optimizer.

Argument: a class of hivemind.compression, or PowerSGD:RANK.
"""

from __future__ import annotations

import os
import sys
import time
from typing import Any

import hivemind.compression
import torch
import workload
from hivemind.averaging import DecentralizedAverager
from hivemind.averaging.control import AveragingStage, StepControl
from hivemind.dht import DHT
from hivemind.optim.power_sgd_averager import PowerSGDGradientAverager
from hivemind.p2p import P2P


def find_group(averager: DecentralizedAverager) -> StepControl:
    """hivemind's Optimizer, too, does this while it trains."""
    step = DecentralizedAverager.step(averager, wait=False, require_trigger=True)
    while step.stage != AveragingStage.AWAITING_TRIGGER and not step.done():
        time.sleep(0.02)
    return step


def average(averager: DecentralizedAverager, site: int, round: int, as_updates: bool) -> None:
    with averager.get_tensors() as tensors:
        arrays = [tensor.numpy() for tensor in tensors]
    previous = [array.copy() for array in arrays] if as_updates else []
    step = workload.train(arrays, site, round, meanwhile=lambda: find_group(averager))
    for array, before in zip(arrays, previous):
        array -= before
    step.allow_allreduce()
    step.result()
    for array, before in zip(arrays, previous):
        array += before


def open_averager(compression: str, **options: Any) -> DecentralizedAverager:
    model = [torch.from_numpy(array) for array in workload.first_model()]
    name, _, rank = compression.partition(":")
    if name != "PowerSGD":
        return DecentralizedAverager(model, compression=getattr(hivemind.compression, name)(), **options)
    halves = hivemind.compression.Float16Compression()
    shared = [tensor.clone().share_memory_() for tensor in model]
    return PowerSGDGradientAverager(model, int(rank), averaged_grads=shared, compression=halves, **options)


def run_site(compression: str, site: int, initial_peers: list[str]) -> None:
    # hivemind would leave its sockets in /tmp.
    P2P._UNIX_SOCKET_PREFIX = f"/unix{os.getcwd()}/"
    # Two sites that dial each other at once from their listening ports both fail, and the all-reduce then hangs.
    os.environ["LIBP2P_TCP_REUSEPORT"] = "false"
    dht = DHT(
        initial_peers,
        start=True,
        host_maddrs=[f"/ip4/{workload.ADDRESSES[site]}/tcp/0"],
        use_ipfs=False,
        use_relay=False,
        auto_nat=False,
        nat_port_map=False,
    )
    if site == 0:
        for other in range(1, workload.SITES):
            workload.start(other, sys.executable, __file__, compression, other, *dht.get_visible_maddrs())
    averager = open_averager(
        compression,
        dht=dht,
        start=True,
        prefix="peers",
        # A full group starts at once, without the wait for matchmaking.
        target_group_size=workload.SITES,
        min_group_size=workload.SITES,
        # The Optimizer's default. The averager's 5 s are short for many distant sites.
        min_matchmaking_time=15,
        request_timeout=10,
        # With the default of 2**19, a small model has too few parts to share the work evenly.
        part_size_bytes=min(2**19, workload.PARAMETERS // workload.SITES // 2),
        allow_state_sharing=False,
    )
    for round in range(1, workload.ROUNDS + 1):
        # 8 bits of a weight would round much of its update away.
        average(averager, site, round, as_updates="8Bit" in compression or "PowerSGD" in compression)


if __name__ == "__main__":
    if sys.argv[2:]:
        run_site(sys.argv[1], int(sys.argv[2]), sys.argv[3:])
    else:
        workload.start(0, sys.executable, __file__, sys.argv[1], 0)
        workload.supervise()
