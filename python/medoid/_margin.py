"""Builds a smoothed error rate from the graph of a script's loss, whose nodes have saved the outputs and the labels."""

from __future__ import annotations

import math
from typing import Any, Iterable, Sequence

import torch
from torch.autograd.function import BackwardCFunction

from ._balanced_loss import OFFSETS_KEY

#: In logits. The objective is the same as that of built-in models, in src/model/graph/margin.ts.
_TEMPERATURE = 2

#: PyTorch has no public type for a node of the graph with its saved tensors.
Node = Any


def nodes_of(losses: Iterable[torch.Tensor]) -> list[Node]:
    """All nodes of the graph behind `losses`."""
    found: dict[Node, None] = {}
    pending = [loss.grad_fn for loss in losses]
    while pending:
        node = pending.pop()
        if node is not None and node not in found:
            found[node] = None
            pending.extend(earlier for earlier, _ in node.next_functions)
    return list(found)


def count_labels(nodes: Sequence[Node]) -> int:
    """The size of the batch, if a loss function of PyTorch has saved its labels; otherwise 0."""
    return max((node._saved_target.numel() for node in nodes if hasattr(type(node), "_saved_target")), default=0)


def classes_of(nodes: Sequence[Node], samples: int) -> list[int]:
    """The class of each sample. Empty unless a cross-entropy has saved one label for each."""
    for node in nodes:
        if node.name().startswith(("NllLoss", "BinaryCrossEntropy")) and node._saved_target.numel() == samples:
            return [round(label) for label in node._saved_target.flatten().tolist()]
    return []


def error_rates(nodes: Sequence[Node]) -> list[torch.Tensor]:
    """For each cross-entropy in the graph, the smoothed error of each label, between 0 and 1.

    There are none if the graph has a function in Python, which may not allow a second backward pass. torch.compile,
    reentrant checkpointing, SyncBatchNorm and the hooks of Opacus add such functions.
    """
    if any(isinstance(node, BackwardCFunction) for node in nodes):
        return []
    with torch.enable_grad():
        leads = [lead for lead in map(_lead_of_wrong_class, nodes) if lead is not None and lead.numel() > 0]
        return [torch.sigmoid(lead / _TEMPERATURE) for lead in leads]


def _lead_of_wrong_class(node: Node) -> torch.Tensor | None:
    name = node.name()
    # The model predicts without the offsets of the balanced loss.
    offsets = node.metadata.get(OFFSETS_KEY, 0)
    if name in ("NllLossBackward0", "NllLoss2DBackward0"):
        scores = torch.atleast_2d(node._saved_self.float()).movedim(1, -1) - offsets
        return _lead_among_classes(scores, node._saved_target, node._saved_ignore_index)
    if name == "BinaryCrossEntropyWithLogitsBackward0":
        logits = node._saved_self.float() - offsets
    elif name == "BinaryCrossEntropyBackward0":
        logits = node._saved_self.float().logit(eps=1e-6)
    else:
        return None
    lead: torch.Tensor = (1 - 2 * node._saved_target.detach()) * logits
    return lead.flatten()


def _lead_among_classes(scores: torch.Tensor, labels: torch.Tensor, ignored: int) -> torch.Tensor:
    rows = scores.flatten(end_dim=-2)
    labels = labels.flatten().long()
    # PyTorch presents a negative `ignored` as an unsigned number, which no tensor can hold.
    counts = labels >= 0 if ignored >= 2**63 else labels != ignored
    rows, labels = rows[counts], labels[counts, None]
    rivals: torch.Tensor = rows.scatter(1, labels, -math.inf).logsumexp(1)
    own: torch.Tensor = rows.gather(1, labels)[:, 0]
    return rivals - own
