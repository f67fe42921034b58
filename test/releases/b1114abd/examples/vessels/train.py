"""One hospital's script: medoid up --trainer 'python train.py' --dataset FOLDER"""

import medoid
import torch
from vessels import Site

if medoid.dataset is None:
    raise SystemExit("Name this hospital's folder with --dataset.")
site = Site(medoid.dataset, seed=1)

with medoid.join(site.model, site.evaluate) as swarm:
    while swarm.receive():
        site.train_one_round()
        swarm.send(samples=len(site.train))

torch.save(site.model.state_dict(), medoid.state_directory / "vessels.pt")
