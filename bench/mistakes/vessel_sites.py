"""Answers the requests of vessels.ts, one line of JSON each."""

from __future__ import annotations

import functools
import itertools
import json
import sys
from pathlib import Path

import torch
import vessels
from medoid._labels import take_labelled

#: A site evaluates this many pictures, which saves most of the time.
PICTURES = 3
vessels.read = functools.lru_cache(vessels.read)


def spoiled(pictures: list[torch.Tensor], mistake: str) -> list[torch.Tensor]:
    result: list[torch.Tensor] = []
    for i, (green, mask) in enumerate(pictures):
        other = torch.nn.functional.interpolate(pictures[i - 1][None], mask.shape)[0, 1]
        masks = {"inverted": 1 - mask, "shifted": other, "empty": 0 * mask}
        # Other units: pixels from 0 to 255, which nobody has standardised.
        result.append(torch.stack([128 + 42 * green if mistake == "units" else green, masks.get(mistake, mask)]))
    return result


sites: dict[str, vessels.Site] = {}
for line in sys.stdin:
    request = json.loads(line)
    if request["kind"] == "open":
        site = sites[request["folder"]] = vessels.Site(Path(request["folder"]), request["seed"])
        site.train, site.test = (spoiled(part, request["mistake"]) for part in (site.train, site.test))
        if request["mistake"] == "dead":
            site.optimizer.param_groups[0]["lr"] /= 1000
    site = sites[request["folder"]]
    buffers = [one for one in site.model.buffers() if one.is_floating_point()]
    tensors = [*site.model.parameters(), *buffers]
    if "model" in request:
        for tensor, values in zip(tensors, torch.tensor(request["model"]).split([*map(torch.numel, tensors)])):
            tensor.data.copy_(values.view_as(tensor))
    if request["kind"] == "train":
        site.train_one_round()
    if request["kind"] == "evaluate":
        with torch.no_grad():
            scores = [site.model.eval()(green[None, None]) for green, _ in site.test[:PICTURES]]
        answer = take_labelled({"labels": [mask for _, mask in site.test[:PICTURES]], "scores": scores})
    else:
        model = torch.nn.utils.parameters_to_vector(tensors).tolist()
        answer = {"model": model, "buffers": sum(map(torch.numel, buffers)), "size": len(site.train)}
        ends = [0, *itertools.accumulate(map(torch.numel, site.model.parameters()))]
        answer["layout"] = [{"name": str(start), "start": start, "end": end} for start, end in zip(ends, ends[1:])]
    print(json.dumps(answer), flush=True)
