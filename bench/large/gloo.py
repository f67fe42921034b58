"""Prints one process's CPU seconds for an exchange over PyTorch's gloo. Arguments: parameters, processes, task.

The task is all_reduce, all_gather, or median, which is all_gather followed by torch.median.
"""

import multiprocessing
import os
import sys
import tempfile
import time

import torch
import torch.distributed as dist

REPEATS = 3


def measure(rank: int, parameters: int, processes: int, task: str, folder: str) -> None:
    torch.set_num_threads(1)
    dist.init_process_group("gloo", init_method=f"file://{folder}/meeting", rank=rank, world_size=processes)
    torch.manual_seed(rank)
    vector = torch.randn(parameters)
    gathered = torch.empty(processes, parameters)

    def exchange() -> None:
        if task == "all_reduce":
            dist.all_reduce(vector)
        else:
            dist.all_gather(list(gathered), vector)
        if task == "median":
            torch.median(gathered, dim=0)

    exchange()
    start = time.process_time()
    for _ in range(REPEATS):
        exchange()
    if rank == 0:
        print(f"seconds: {(time.process_time() - start) / REPEATS}", flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    count = int(sys.argv[2])
    with tempfile.TemporaryDirectory() as directory, multiprocessing.get_context("fork").Pool(count) as pool:
        jobs = [(rank, int(sys.argv[1]), count, sys.argv[3], directory) for rank in range(count)]
        pool.starmap(measure, jobs, chunksize=1)
