"""Writes trimmed-mean.onnx: logistic regression for MNIST, with standard normal initial weights.

Run it with NumPy and onnx installed: python3 examples/trimmed-mean.py
"""

from pathlib import Path

import numpy as np
import onnx

model = onnx.parser.parse_model("""
    <ir_version: 8, opset_import: ["": 17]>
    logistic (float[batch, 1, 28, 28] image) => (float[batch, 10] logits) {
        pixels = Flatten(image)
        logits = Gemm<transB = 1>(pixels, weight, bias)
    }
""")

random = np.random.default_rng(1)
for name, shape in [("weight", [10, 784]), ("bias", [10])]:
    values = random.standard_normal(shape, dtype=np.float32)
    model.graph.initializer.append(onnx.numpy_helper.from_array(values, name))

onnx.save(model, Path(__file__).with_suffix(".onnx"))
