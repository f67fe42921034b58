"""A network with one hidden layer in JAX, with a compiled step that donates its arrays."""

from __future__ import annotations

import functools

import jax
import jax.numpy as jnp
import medoid
import mnist
import numpy as np

Parameters = dict[str, jax.Array]

images, labels = map(jnp.asarray, mnist.training_digits())
test_images, test_labels = map(jnp.asarray, mnist.common_test_digits())
first, second = jax.random.split(jax.random.key(0))
tree = {
    "parameters": {
        "hidden": jax.random.normal(first, (784, 64)) / 28,
        "bias": jnp.zeros(64),
        "output": jax.random.normal(second, (64, 10)) / 8,
    }
}


def scores_of(parameters: Parameters, images: jax.Array) -> jax.Array:
    return jax.nn.relu(images.reshape(-1, 784) @ parameters["hidden"] + parameters["bias"]) @ parameters["output"]


def loss_of(parameters: Parameters, images: jax.Array, labels: jax.Array) -> jax.Array:
    return -jnp.take_along_axis(jax.nn.log_softmax(scores_of(parameters, images)), labels[:, None], 1).mean()


@functools.partial(jax.jit, donate_argnums=0)
def step(parameters: Parameters, batch: jax.Array) -> tuple[Parameters, jax.Array]:
    loss, gradients = jax.value_and_grad(loss_of)(parameters, images[batch], labels[batch])
    return jax.tree.map(lambda value, gradient: value - 0.1 * gradient, parameters, gradients), loss


def evaluate() -> dict[str, object]:
    is_right = scores_of(tree["parameters"], test_images).argmax(1) == test_labels
    return {"accuracy": is_right.mean(), "samples": len(test_labels)}


random = np.random.default_rng(0)
with medoid.join(tree, evaluate) as swarm:
    while swarm.receive():
        for batch in random.permutation(len(labels))[: len(labels) // 64 * 64].reshape(-1, 64):
            tree["parameters"], loss = step(tree["parameters"], batch)
        swarm.send(samples=len(labels), loss=loss)
