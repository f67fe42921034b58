"""Classifiers in PyTorch, without buffers. A round is one epoch, and each site keeps its optimiser's state."""

from __future__ import annotations

import copy
from typing import Sequence, Tuple

import medoid
import numpy
import torch
from calibration import calibration_error, mean_auc
from sites import TEMPERATURE, Run, Sites, deal
from torch import Tensor, nn

BATCH = 32
Samples = Tuple[Tensor, Tensor]


def trained(model: nn.Module) -> dict[str, Tensor]:
    return {name: one for name, one in model.named_parameters() if one.requires_grad}


def flatten(model: nn.Module) -> numpy.ndarray:
    return torch.cat([one.detach().flatten() for one in trained(model).values()]).numpy()


def loaded(model: nn.Module, vector: numpy.ndarray) -> nn.Module:
    tensors = trained(model).values()
    for tensor, part in zip(tensors, torch.from_numpy(vector).split([one.numel() for one in tensors])):
        tensor.data.copy_(part.view(tensor.shape))
    return model


def dirichlet_shares(run: Run, train: Samples) -> list[numpy.ndarray]:
    return deal(train[1].numpy(), run.sites, 0.5, BATCH, numpy.random.default_rng(run.seed))


def of_each_class(logits: Tensor) -> Tensor:
    """A single logit belongs to class 1, and class 0 gets the logit 0."""
    return nn.functional.pad(logits, (1, 0)) if logits.shape[1] == 1 else logits


def plain_loss(logits: Tensor, labels: Tensor) -> Tensor:
    return nn.functional.cross_entropy(of_each_class(logits), labels)


class TorchSites(Sites):
    def __init__(
        self, run: Run, model: nn.Module, train: Samples, test: Samples, shares: list[numpy.ndarray], rate: float
    ) -> None:
        (self.x, self.y), self.test, self.model = train, test, model
        self.labels = self.y.numpy()
        self.honest, self.is_balanced, self.site_shares = run.honest, run.balanced, shares
        self.shares = [numpy.concatenate(shares)] if run.pooled else shares
        self.orders = [numpy.random.default_rng([run.seed, index + 1]) for index in range(len(self.shares))]
        self.models = [copy.deepcopy(model) for _ in self.shares]
        self.optimizers = [self.optimizer(one, rate) for one in self.models]
        self.rounds = [0] * len(self.shares)
        self.first = flatten(model)
        self.shapes = {name: one.shape for name, one in trained(model).items()}

    def optimizer(self, model: nn.Module, rate: float) -> torch.optim.Optimizer:
        return torch.optim.AdamW(trained(model).values(), rate, fused=True)

    def counts(self, rows: numpy.ndarray) -> Tensor:
        return self.y[rows].bincount(minlength=int(self.y.max()) + 1)

    def batches(self, site: int) -> Sequence[Tensor]:
        """Returns the samples' indices for each step of a site's next round."""
        rows = torch.from_numpy(self.orders[site].permutation(self.shares[site]))
        return rows.tensor_split(-(-len(rows) // BATCH))

    def train(self, site: int, model: numpy.ndarray) -> numpy.ndarray:
        self.rounds[site] += 1
        network, optimizer = loaded(self.models[site], model).train(), self.optimizers[site]
        loss = medoid.balanced_loss(self.counts(self.shares[site])) if self.is_balanced else plain_loss
        for batch in self.batches(site):
            optimizer.zero_grad()
            loss(network(self.x[batch]), self.y[batch]).backward()
            optimizer.step()
        return flatten(network)

    def probe(self, model: numpy.ndarray, objective: str, rows: numpy.ndarray) -> tuple[float, numpy.ndarray]:
        logits, labels = of_each_class(loaded(self.model, model).eval()(self.x[rows])), self.y[rows]
        if objective == "margin":
            rivals = logits.scatter(1, labels[:, None], -torch.inf).logsumexp(1, keepdim=True)
            value = torch.sigmoid((rivals - logits.gather(1, labels[:, None])) / TEMPERATURE).mean()
        else:
            value = nn.functional.cross_entropy(logits, labels)
        gradients = torch.autograd.grad(value, list(trained(self.model).values()))
        return value.item(), torch.cat([one.flatten() for one in gradients]).numpy()

    @torch.no_grad()
    def test_logits(self, model: numpy.ndarray) -> Tensor:
        network = loaded(self.model, model).eval()
        return torch.cat([network(batch) for batch in self.test[0].split(256)])

    def test_weights(self, site: int) -> numpy.ndarray:
        """Returns each test sample's weight at a site. These give the test set the site's class frequencies."""
        labels = self.test[1]
        return (self.counts(self.site_shares[site])[labels] / labels.bincount()[labels]).numpy()

    def score(self, model: numpy.ndarray) -> float:
        return (self.test_logits(model).argmax(1) == self.test[1]).float().mean().item()

    def auc(self, logits: Tensor) -> float:
        return mean_auc(logits.log_softmax(1).numpy(), self.test[1].numpy())

    def figures(self, model: numpy.ndarray) -> dict[str, float]:
        logits, labels = self.test_logits(model), self.test[1].repeat(self.honest).numpy()
        weights = numpy.concatenate([self.test_weights(site) for site in range(self.honest)])
        raw = (logits.sigmoid() if logits.shape[1] == 1 else logits.softmax(1)).repeat(self.honest, 1)
        figures = {"auc": self.auc(logits), "calibrationError": calibration_error(raw.numpy(), labels, weights)}
        if self.is_balanced:
            losses = [medoid.balanced_loss(self.counts(rows)) for rows in self.site_shares[: self.honest]]
            at_sites = torch.cat([loss.probabilities(logits) for loss in losses])
            figures["siteCalibrationError"] = calibration_error(at_sites.numpy(), labels, weights)
        return figures
