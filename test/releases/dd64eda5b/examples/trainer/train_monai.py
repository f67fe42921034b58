"""Trains MONAI's UNet to find balls in noisy volumes, and reports the Dice score."""

from __future__ import annotations

import medoid
import numpy
import torch
from monai.data import create_test_image_3d
from monai.losses import DiceLoss
from monai.metrics import compute_dice
from monai.networks.nets import UNet

device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"


def volumes(count: int, seed: int) -> tuple[torch.Tensor, torch.Tensor]:
    """Volumes and their masks, both of shape [count, 1, 16, 16, 16]."""
    random = numpy.random.RandomState(seed)
    pairs = [
        create_test_image_3d(16, 16, 16, num_objs=3, rad_min=2, rad_max=5, num_seg_classes=1, random_state=random)
        for _ in range(count)
    ]
    masks = numpy.stack([mask for _, mask in pairs])[:, None]
    images = masks + random.normal(0, 0.7, masks.shape)
    return torch.tensor(images).float().to(device), torch.tensor(masks).float().to(device)


torch.manual_seed(0)
model = UNet(spatial_dims=3, in_channels=1, out_channels=1, channels=(4, 8, 16), strides=(2, 2), num_res_units=1)
model.to(device)
optimizer = torch.optim.Adam(model.parameters(), lr=1e-2)
dice_loss = DiceLoss(sigmoid=True)
images, masks = volumes(24, seed=medoid.member)
test_images, test_masks = volumes(16, seed=0)


@torch.no_grad()
def evaluate() -> dict[str, float]:
    logits = model.eval()(test_images)
    dice = compute_dice(logits > 0, test_masks).mean().item()
    return {"loss": dice_loss(logits, test_masks).item(), "dice": dice, "samples": len(test_images)}


with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        model.train()
        for batch in torch.randperm(len(images)).split(4):
            optimizer.zero_grad()
            loss = dice_loss(model(images[batch]), masks[batch])
            loss.backward()
            optimizer.step()
        swarm.send(samples=len(images), loss=loss)
