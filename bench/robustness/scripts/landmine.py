"""A perceptron with one logit finds mines in the radar data of 29 real fields (Duke University).

The data folder has `LandmineData.mat`. Each field is a site, and holds out half of each class. The score is the mean
AUC within a field.
"""

from __future__ import annotations

from statistics import mean

import numpy
import torch
from calibration import mean_auc
from scipy.io import loadmat
from sites import Run
from torch import nn
from torch_sites import TorchSites


class Task(TorchSites):
    def __init__(self, run: Run) -> None:
        file, random = loadmat(run.folder / "LandmineData.mat"), numpy.random.default_rng(run.seed)
        # The file is sorted by terrain, so the seed decides which fields come last and attack.
        order = random.permutation(run.sites)
        features, labels = (numpy.concatenate(file[name][0][order]) for name in ("feature", "label"))
        fields = numpy.repeat(range(run.sites), [len(one) for one in file["label"][0][order]])
        rows = numpy.lexsort([random.random(len(fields)), labels[:, 0], fields])
        train, test = rows[::2], rows[1::2]
        x = torch.from_numpy((features - features[train].mean(0)) / features[train].std(0)).float()
        y = torch.from_numpy(labels[:, 0]).long()
        self.test_fields = fields[test]
        shares = [numpy.flatnonzero(fields[train] == site) for site in range(run.sites)]
        torch.manual_seed(run.seed)
        model = nn.Sequential(nn.Linear(x.shape[1], 32), nn.ReLU(), nn.Linear(32, 1))
        super().__init__(run, model, (x[train], y[train]), (x[test], y[test]), shares, rate=1e-2)

    def test_weights(self, site: int) -> numpy.ndarray:
        return (self.test_fields == site).astype(float)

    def score(self, model: numpy.ndarray) -> float:
        return self.auc(self.test_logits(model))

    def auc(self, logits: torch.Tensor) -> float:
        fields = [self.test_fields == site for site in range(self.honest)]
        return mean(mean_auc(logits.numpy()[rows], self.test[1].numpy()[rows]) for rows in fields)
