"""Tunes distilgpt2 with LoRA on the questions of a bank's customers. Each of four sites has other topics.

python train.py BANKING77_FOLDER
"""

from __future__ import annotations

import csv
import sys
from pathlib import Path

import medoid
import torch
from medoid.transformers import SwarmCallback
from peft import LoraConfig, PeftModel, get_peft_model
from transformers import AutoModelForCausalLM, AutoTokenizer, Trainer, TrainingArguments, set_seed

BASE = "distilbert/distilgpt2"
SITES, TOKENS, STEPS = 4, 32, 5


def blocks_of(texts: list[str]) -> list[dict[str, torch.Tensor]]:
    """Shuffles the texts, joins them, and cuts them into blocks of equal length."""
    order = torch.randperm(len(texts), generator=torch.Generator().manual_seed(0))
    lines = AutoTokenizer.from_pretrained(BASE)([texts[i].strip() + "\n" for i in order])["input_ids"]
    tokens = torch.tensor([token for line in lines for token in line])
    return [{"input_ids": block, "labels": block} for block in tokens.split(TOKENS) if len(block) == TOKENS]


def data_of(folder: Path, site: int) -> list[dict[str, torch.Tensor]]:
    """Replace this function to train on your own texts."""
    with open(folder / "train.csv", encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    topics = sorted({row["category"] for row in rows})
    own = topics[len(topics) * (site - 1) // SITES : len(topics) * site // SITES]
    return blocks_of([row["text"] for row in rows if row["category"] in own])


def new_model() -> PeftModel:
    set_seed(0)
    lora = LoraConfig(
        r=8,
        lora_alpha=16,
        target_modules=["c_attn", "c_proj", "c_fc"],
        layers_to_transform=[4, 5],
        fan_in_fan_out=True,
        task_type="CAUSAL_LM",
    )
    return get_peft_model(AutoModelForCausalLM.from_pretrained(BASE), lora)


def arguments() -> TrainingArguments:
    return TrainingArguments(
        output_dir=str(medoid.state_directory / "checkpoints"),
        per_device_train_batch_size=4,
        learning_rate=2e-3,
        lr_scheduler_type="constant",
        save_steps=STEPS,
        save_total_limit=1,
        dataloader_pin_memory=torch.cuda.is_available(),
        report_to="none",
        disable_tqdm=True,
    )


if __name__ == "__main__":
    data = data_of(Path(sys.argv[1]), medoid.partition)
    callbacks = [SwarmCallback(steps=STEPS)]
    trainer = Trainer(new_model(), arguments(), train_dataset=data[8:], eval_dataset=data[:8], callbacks=callbacks)
    trainer.train(resume_from_checkpoint=True)
    trainer.save_model(str(medoid.state_directory / "adapter"))
