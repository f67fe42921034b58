"""Prints the processor seconds that one process spends on PyTorch's gloo all_reduce. Arguments: parameters, processes."""

import os
import sys
import tempfile
import time

import torch
import torch.distributed as dist
from torch.multiprocessing.spawn import spawn

REPEATS = 3


def measure(rank: int, parameters: int, processes: int, folder: str) -> None:
    torch.set_num_threads(1)
    dist.init_process_group("gloo", init_method=f"file://{folder}/meeting", rank=rank, world_size=processes)
    vector = torch.ones(parameters)
    dist.all_reduce(vector)
    start = time.process_time()
    for _ in range(REPEATS):
        dist.all_reduce(vector)
    if rank == 0:
        print((time.process_time() - start) / REPEATS)
    dist.destroy_process_group()


if __name__ == "__main__":
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    with tempfile.TemporaryDirectory() as directory:
        spawn(measure, args=(int(sys.argv[1]), int(sys.argv[2]), directory), nprocs=int(sys.argv[2]))
