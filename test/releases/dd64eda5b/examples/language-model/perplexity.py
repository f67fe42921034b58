"""Prints the perplexity of the base model and of each adapter, on every tenth test question. These cover all topics.

python perplexity.py BANKING77_FOLDER FILE.safetensors...
"""

import csv
import sys
from pathlib import Path

import torch
from peft import set_peft_model_state_dict
from safetensors.torch import load_file
from train import blocks_of, new_model

with open(Path(sys.argv[1], "test.csv"), encoding="utf-8", newline="") as file:
    texts = [row["text"] for row in csv.DictReader(file)][::10]
device = "cuda" if torch.cuda.is_available() else "mps" if torch.backends.mps.is_available() else "cpu"
blocks = torch.stack([block["input_ids"] for block in blocks_of(texts)]).to(device)
model = new_model().to(device).eval()
for path in [None, *sys.argv[2:]]:
    if path is not None:
        # medoid's file has the names of the `state_dict`. PEFT's lacks the adapter's name.
        adapter = {name.replace(".default.", "."): value for name, value in load_file(path).items()}
        if set_peft_model_state_dict(model, adapter).unexpected_keys:
            sys.exit(f"{path} is no adapter of this model.")
    with torch.no_grad():
        loss = sum(model(input_ids=batch, labels=batch).loss * len(batch) for batch in blocks.split(16)) / len(blocks)
    print(f"{torch.as_tensor(loss).exp():.4g}\t{path or 'no adapter'}", flush=True)
