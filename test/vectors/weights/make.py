"""Writes the files of this folder with PyTorch and Hugging Face's libraries."""
import torch
from huggingface_hub import save_torch_state_dict
from safetensors.torch import save_file

tensors = {}
for name in ("e4m3fn", "e4m3fnuz", "e5m2", "e5m2fnuz", "e8m0fnu"):
    tensors[name] = torch.arange(256, dtype=torch.uint8).view(getattr(torch, f"float8_{name}"))
for name in ("uint16", "uint32", "uint64"):
    tensors[name] = torch.tensor([0, 1, 2**15 + 1, 2**16 - 1]).to(getattr(torch, name))
save_file({**tensors, **{f"{name}.float": tensor.float() for name, tensor in tensors.items()}}, "types.safetensors")

shapes = {"layer.weight": (2, 3), "layer.bias": (2,), "head.weight": (4, 2)}
state = {name: torch.arange(torch.Size(shape).numel()).reshape(shape).bfloat16() for name, shape in shapes.items()}
save_torch_state_dict(state, ".", max_shard_size=12)
