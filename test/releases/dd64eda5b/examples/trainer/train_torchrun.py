"""Trains a network with BatchNorm on digits, with DistributedDataParallel. Every rank runs the same lines."""

import os

import digits
import medoid
import torch
from torch import distributed, nn
from torch.utils.data import DataLoader, DistributedSampler

gpus = torch.cuda.device_count()
device = torch.device("cuda", int(os.environ["LOCAL_RANK"]) % gpus) if gpus else torch.device("cpu")
if gpus:
    torch.cuda.set_device(device)
# NCCL needs a GPU for each rank. With Gloo, ranks can share one.
distributed.init_process_group("nccl" if gpus >= int(os.environ["LOCAL_WORLD_SIZE"]) else "gloo")
torch.manual_seed(0)
network = digits.network().to(device)
model = nn.parallel.DistributedDataParallel(network)
optimizer = torch.optim.AdamW(model.parameters(), lr=3e-3)
train, test = digits.load(medoid.partition)
sampler: DistributedSampler = DistributedSampler(train)

with medoid.join(model, evaluate=lambda: digits.measure(network, test)) as swarm:
    while swarm.receive():
        sampler.set_epoch(swarm.round)
        model.train()
        for images, labels in DataLoader(train, batch_size=16, sampler=sampler):
            optimizer.zero_grad()
            loss = nn.functional.cross_entropy(model(images.to(device)), labels.to(device))
            loss.backward()
            optimizer.step()
        swarm.send(samples=len(train), loss=loss)
distributed.destroy_process_group()
