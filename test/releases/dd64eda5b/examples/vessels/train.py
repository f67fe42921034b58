"""One hospital's script: medoid up --trainer 'python train.py' --dataset FOLDER"""

import medoid
import torch
from vessels import Site

if medoid.dataset is None:
    raise SystemExit("Name this hospital's folder with --dataset.")
device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
site = Site(medoid.dataset, seed=1, device=device)

with medoid.join(site.model, site.evaluate) as swarm:
    while swarm.receive():
        site.train_one_round()
        swarm.send(samples=len(site.train))

# From the CPU, the file also loads on a machine without a GPU.
torch.save(site.model.cpu().state_dict(), medoid.state_directory / "vessels.pt")
