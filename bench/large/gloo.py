"""Prints one process's processor seconds for PyTorch's gloo all_reduce. Arguments: parameters, processes."""

import multiprocessing
import os
import sys
import tempfile
import time

import torch
import torch.distributed as dist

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
        print(f"seconds: {(time.process_time() - start) / REPEATS}", flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    count = int(sys.argv[2])
    with tempfile.TemporaryDirectory() as directory, multiprocessing.get_context("fork").Pool(count) as pool:
        pool.starmap(measure, [(rank, int(sys.argv[1]), count, directory) for rank in range(count)], chunksize=1)
