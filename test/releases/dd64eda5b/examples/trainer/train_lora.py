"""Teaches a tiny Llama to count, with LoRA and the Trainer of transformers. Only the adapters travel.

The frozen base has random weights in bf16 and tied embeddings. It stands for a checkpoint that all members have.
"""

from __future__ import annotations

import medoid
import torch
from peft import LoraConfig, get_peft_model
from transformers import LlamaConfig, LlamaForCausalLM, Trainer, TrainingArguments

TOKENS = 32


def sequences(count: int, seed: int) -> torch.Tensor:
    """Each row counts upwards from a random token, and starts again at 0 after the last one."""
    starts = torch.randint(TOKENS, (count, 1), generator=torch.Generator().manual_seed(seed))
    return (starts + torch.arange(8)) % TOKENS


torch.manual_seed(0)
config = LlamaConfig(
    vocab_size=TOKENS,
    hidden_size=32,
    intermediate_size=64,
    num_hidden_layers=1,
    num_attention_heads=2,
    initializer_range=0.2,
    tie_word_embeddings=True,
)
base = LlamaForCausalLM(config).bfloat16()
model = get_peft_model(base, LoraConfig(r=8, lora_alpha=16, target_modules="all-linear", task_type="CAUSAL_LM"))
train = [{"input_ids": row, "labels": row} for row in sequences(128, seed=medoid.member)]
test = sequences(200, seed=0)


@torch.no_grad()
def evaluate() -> dict[str, float]:
    # The Trainer moves the model to the GPU if there is one.
    tokens = test.to(model.device)
    output = model.eval()(input_ids=tokens, labels=tokens)
    accuracy = (output.logits[:, :-1].argmax(2) == tokens[:, 1:]).float().mean()
    return {"loss": output.loss, "accuracy": accuracy, "samples": len(test)}


with medoid.join(model, evaluate) as swarm:
    while swarm.receive():
        arguments = TrainingArguments(
            num_train_epochs=1,
            per_device_train_batch_size=16,
            learning_rate=1e-2,
            lr_scheduler_type="constant",
            seed=swarm.round,
            dataloader_pin_memory=False,
            output_dir=str(swarm.state_directory),
            save_strategy="no",
            report_to="none",
            disable_tqdm=True,
        )
        result = Trainer(model, arguments, train_dataset=train).train()
        swarm.send(samples=len(train), loss=result.training_loss)
