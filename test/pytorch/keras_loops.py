"""The Keras scripts of test_measuring_keras.py: `python keras_loops.py LOOP=SOCKET...`, beside the file rows.npy.

Each loop gets the model that joins, and returns the work of one round. None knows of the measuring round.
"""

from __future__ import annotations

import os
import sys
import traceback
from pathlib import Path
from typing import Any, Callable

import keras
import medoid
import numpy
from keras import layers, ops, optimizers

Round = Callable[[], object]

BACKEND = keras.backend.backend()
X = numpy.load("rows.npy")
Y = X[:, :1] - X[:, 1:]
BATCHES = [(X[start : start + 32], Y[start : start + 32]) for start in range(0, len(X), 32)]


def fit_in_order(model: keras.Model, x: Any = X, **options: object) -> None:
    model.fit(x, Y[: len(x)], batch_size=32, shuffle=False, verbose=0, **options)


def fitting(model: keras.Model, optimizer: object = "sgd", **options: object) -> Round:
    model.compile(optimizer, "mse", **options)
    return lambda: fit_in_order(model)


def changing(variable: keras.Variable, work: Round) -> Round:
    """Fails if a round leaves `variable` as it was."""

    def checked() -> None:
        before = numpy.array(variable.numpy())
        work()
        assert not numpy.array_equal(before, variable.numpy()), f"{variable.path} has not changed"

    return checked


def fit(model: keras.Model) -> Round:
    return fitting(model, optimizers.AdamW(0.1, weight_decay=0.1))


def several_steps_per_execution(model: keras.Model) -> Round:
    model.compile("sgd", "mse", steps_per_execution=2)
    return lambda: fit_in_order(model, X[:64])


def compile_in_each_round(model: keras.Model) -> Round:
    return lambda: fitting(model)()


def average_of_weights(model: keras.Model) -> Round:
    return fitting(model, optimizers.SGD(0.1, use_ema=True))


def scaled_and_accumulated_gradients(model: keras.Model) -> Round:
    inner = optimizers.SGD(0.1, gradient_accumulation_steps=2)
    return fitting(model, optimizers.LossScaleOptimizer(inner))


def train_on_batch(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    return lambda: [model.train_on_batch(x, y) for x, y in BATCHES]


def backbone(model: keras.Model) -> Round:
    head = layers.Dense(1)
    whole = keras.Sequential([keras.Input([2]), model, head])
    return changing(head.kernel, fitting(whole))


def frozen_base(model: keras.Model) -> Round:
    """Transfer learning: the base has a frozen BatchNorm of its own, which is not exchanged."""
    model.layers[0].trainable = False
    return fitting(model)


def frozen_batch_norm(model: keras.Model) -> Round:
    model.layers[1].momentum = 1.0
    return fitting(model)


def early_stopping(model: keras.Model) -> Round:
    """Restores the first of three epochs."""
    model.compile("sgd", "mse")

    def work() -> None:
        worsen = keras.callbacks.LambdaCallback(on_epoch_end=lambda epoch, logs: logs.update(val_loss=epoch))
        stop = keras.callbacks.EarlyStopping(patience=2, restore_best_weights=True)
        fit_in_order(model, epochs=9, validation_data=(X + 50, Y), callbacks=[worsen, stop])
        assert stop.stopped_epoch == 2

    return work


def restoring_the_received_model(model: keras.Model) -> Round:
    train = fitting(model)

    def work() -> None:
        received = model.get_weights()
        train()
        model.set_weights(received)

    return work


def training_a_clone(model: keras.Model) -> Round:
    clone = keras.models.clone_model(model)
    train = fitting(clone)

    def work() -> None:
        clone.set_weights(model.get_weights())
        train()
        model.set_weights(clone.get_weights())

    return work


def one_small_batch(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    return lambda: fit_in_order(model, X[:8])


def batch_with_momentum_one(model: keras.Model) -> Round:
    train, norm = fitting(model), model.layers[1]

    def work() -> None:
        train()
        norm.momentum = 1.0
        model(X + 50, training=True)
        norm.momentum = 0.99

    return work


def batch_that_is_undone(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    norm = model.layers[1]

    def work() -> None:
        for x, y in BATCHES:
            model.train_on_batch(x, y)
            before = norm.get_weights()
            model(x + 50, training=True)
            norm.set_weights(before)

    return work


def undoing_every_batch(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    norm = model.layers[1]

    def work() -> None:
        for x, y in BATCHES:
            before = norm.get_weights()
            model.train_on_batch(x, y)
            norm.set_weights(before)

    return work


def reset_and_estimate(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    norm = model.layers[1]

    def work() -> None:
        fit_in_order(model, X + 50)
        norm.moving_mean.assign(numpy.zeros(2))
        norm.moving_variance.assign(numpy.ones(2))
        for x, _ in BATCHES:
            model(x, training=True)

    return work


def estimate_by_momentum(model: keras.Model) -> Round:
    model.compile("sgd", "mse")
    norm = model.layers[1]

    def work() -> None:
        fit_in_order(model, X + 50)
        for count, (x, _) in enumerate(BATCHES):
            norm.momentum = count / (count + 1)
            model(x, training=True)
        norm.momentum = 0.99

    return work


def masked_rows(model: keras.Model) -> Round:
    """The first row of each batch is padding."""
    train = fitting(model)
    first, norm, _ = model.layers

    def work() -> None:
        train()
        norm.moving_mean.assign(numpy.zeros(2))
        for x, _ in BATCHES:
            norm(first(x), training=True, mask=ops.arange(len(x)) > 0)

    return work


def gradients_of(loss_of: Callable[[], Any], variables: list[keras.Variable]) -> list[Any]:
    """For the backends whose variables have a state."""
    if BACKEND == "torch":
        import torch

        return list(torch.autograd.grad(loss_of(), [one.value for one in variables]))

    import tensorflow as tf

    with tf.GradientTape() as tape:
        loss = loss_of()
    return list(tape.gradient(loss, variables))


def squared_error(model: keras.Model, x: Any, y: Any) -> Any:
    return ops.mean(ops.square(ops.subtract(model(x, training=True), y)))


def own_step(model: keras.Model) -> Round:
    """A step without an optimiser, under `tf.function` or `jax.jit`."""
    if BACKEND == "jax":
        return stateless_step(model)

    def step(x: Any, y: Any) -> None:
        assert BACKEND == "torch" or ops.is_tensor(x), "tf.function has not converted its argument"
        variables = model.trainable_variables
        for variable, gradient in zip(variables, gradients_of(lambda: squared_error(model, x, y), variables)):
            variable.assign_sub(0.1 * gradient)

    run = sys.modules["tensorflow"].function(step) if BACKEND == "tensorflow" else step
    return lambda: [run(x, y) for x, y in BATCHES]


def stateless_step(model: keras.Model) -> Round:
    import jax

    def loss_of(weights: Any, state: Any, x: Any, y: Any) -> Any:
        output, state = model.stateless_call(weights, state, x, training=True)
        return ((output - y) ** 2).mean(), state

    @jax.jit
    def step(weights: Any, state: Any, x: Any, y: Any) -> Any:
        gradients, state = jax.grad(loss_of, has_aux=True)(weights, state, x, y)
        return [weight - 0.1 * gradient for weight, gradient in zip(weights, gradients)], state

    def work() -> None:
        weights = [one.value for one in model.trainable_variables]
        state = [one.value for one in model.non_trainable_variables]
        for x, y in BATCHES:
            weights, state = step(weights, state, x, y)
        for variable, value in zip(model.trainable_variables + model.non_trainable_variables, weights + state):
            variable.assign(value)

    return work


def gan(generator: keras.Model) -> Round:
    """A custom `train_step` with two optimisers. Only the generator joins."""
    norm = layers.BatchNormalization(momentum=0.5)
    critic = keras.Sequential([keras.Input([1]), norm, layers.Dense(1)])
    of_critic, of_generator = optimizers.Adam(0.1), optimizers.Adam(0.1)

    class Gan(keras.Model):
        def train_step(self, data: Any) -> dict[str, Any]:
            noise, real = data

            def generator_loss() -> Any:
                return squared_error(critic, generator(noise, training=True), 1)

            def critic_loss() -> Any:
                return squared_error(critic, generator(noise, training=True), 0) + squared_error(critic, real, 1)

            steps = (of_generator, generator, generator_loss), (of_critic, critic, critic_loss)
            for optimizer, part, loss_of in steps:
                optimizer.apply(gradients_of(loss_of, part.trainable_variables), part.trainable_variables)
            return {}

    whole = Gan()
    whole.compile()
    whole.built = True

    def work() -> None:
        fit_in_order(whole)

        before = float(norm.moving_mean.numpy()[0])
        critic(numpy.full([4, 1], 100.0), training=True)
        numpy.testing.assert_allclose(norm.moving_mean.numpy(), (before + 100) / 2, rtol=1e-5)

    return changing(critic.layers[1].kernel, work)


def augmenting_dataset(model: keras.Model) -> Round:
    """Builds its pipeline in the round, with a function that needs AutoGraph."""
    import tensorflow as tf

    @tf.function
    def augment(x: Any, y: Any) -> Any:
        if tf.random.uniform(()) > 2:
            x = -x
        return x, y

    model.compile("sgd", "mse")
    return lambda: model.fit(tf.data.Dataset.from_tensor_slices((X, Y)).map(augment).batch(32), verbose=0)


def rounds_as_epochs(model: keras.Model) -> None:
    """One `fit` lasts for the whole run."""
    model.compile("sgd", "mse")
    with medoid.join(model, stable_names=True) as swarm:

        def end_round(*_: object) -> None:
            swarm.send()
            model.stop_training = not swarm.receive()

        swarm.receive()
        fit_in_order(model, epochs=99, callbacks=[keras.callbacks.LambdaCallback(on_epoch_end=end_round)])


def play(name: str) -> None:
    first = layers.Dense(2, kernel_initializer="identity")
    if name == "frozen_base":
        first = keras.Sequential([first, layers.BatchNormalization(epsilon=0)])
    model = keras.Sequential([keras.Input([2]), first, layers.BatchNormalization(), layers.Dense(1)])
    if name == "rounds_as_epochs":
        return rounds_as_epochs(model)

    work = globals()[name](model)
    with medoid.join(model, stable_names=True) as swarm:
        while swarm.receive():
            work()
            swarm.send()


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        loop, os.environ["MEDOID_SOCKET"] = argument.split("=", 1)
        try:
            play(loop)
        except Exception:
            Path(f"{loop}.error").write_text(traceback.format_exc())
