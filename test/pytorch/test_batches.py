"""The number of samples in a batch, by which a callback's member is weighed."""

import numpy
import pytest
import torch
from medoid._batches import size_of


@pytest.mark.parametrize(
    "batch",
    [
        (numpy.zeros((5, 2)), numpy.zeros(5)),
        ([torch.zeros(3, 8, 8 + k) for k in range(5)], [{"boxes": torch.zeros(2, 4)}] * 5),
        ([torch.zeros(5, 2), torch.zeros(5, 2)], torch.zeros(5)),
        {"spacing": numpy.zeros(3), "image": torch.zeros(5, 2)},
    ],
    ids=["arrays", "detection", "two views", "metadata"],
)
def test_a_batch_counts_its_samples(batch):
    assert size_of(batch) == 5
