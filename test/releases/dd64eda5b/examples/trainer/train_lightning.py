"""Trains a network with BatchNorm on digits, with Lightning. One `fit` runs all rounds."""

from __future__ import annotations

import digits
import lightning
import medoid
import torch
from medoid.lightning import SwarmCallback
from torch.utils.data import DataLoader


class Classifier(lightning.LightningModule):
    def __init__(self) -> None:
        super().__init__()
        self.net = digits.network()

    def forward(self, images: torch.Tensor) -> torch.Tensor:
        return self.net(images)

    def training_step(self, batch: list[torch.Tensor]) -> torch.Tensor:
        images, labels = batch
        return torch.nn.functional.cross_entropy(self(images), labels)

    def configure_optimizers(self) -> torch.optim.Optimizer:
        return torch.optim.AdamW(self.parameters(), lr=3e-3)


lightning.seed_everything(0)
model = Classifier()
train, test = digits.load(medoid.partition)
trainer = lightning.Trainer(
    callbacks=[SwarmCallback(evaluate=lambda: digits.measure(model, test))],
    devices=1,
    max_epochs=-1,
    logger=False,
    enable_checkpointing=False,
    enable_progress_bar=False,
    enable_model_summary=False,
)
trainer.fit(model, DataLoader(train, batch_size=32, shuffle=True))
