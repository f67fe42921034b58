"""Models with constraints, and an ordinary network as a control. All train on images of 64 pixels from 0 to 1."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Iterator

import numpy as np
from numpy import ndarray as Array

PIXELS, CLASSES, BATCH = 64, 10, 32


class Kind(ABC):
    metric = "accuracy"

    def __init__(self, seed: int) -> None:
        self.random = np.random.default_rng(seed)
        self.model = {name: values.astype(np.float32) for name, values in self.first_model().items()}

    @abstractmethod
    def first_model(self) -> dict[str, Array]: ...

    @abstractmethod
    def train(self, x: Array, y: Array, round_number: int) -> None:
        """Changes `model` in place."""

    @abstractmethod
    def score(self, x: Array, y: Array) -> float: ...

    def violations(self, rounds_done: int) -> int:
        """The number of values that break the model's constraint."""
        return 0


def softmax(logits: Array) -> Array:
    powers = np.exp(logits - logits.max(1, keepdims=True))
    return powers / powers.sum(1, keepdims=True)


def squared_distances(x: Array, centres: Array) -> Array:
    return (x**2).sum(1)[:, None] - 2 * x @ centres.T + (centres**2).sum(1)


def assignments(x: Array, centres: Array) -> Array:
    return np.eye(len(centres))[squared_distances(x, centres).argmin(1)]


def smoothed_mean(sums: Array, counts: Array, old: Array) -> Array:
    """The old value counts as one sample, because a site may have none for a component."""
    return (sums + old) / (counts[:, None] + 1)


class Mixture(Kind):
    """A Gaussian mixture, with one step of EM in a round."""

    metric = "log-likelihood"

    def first_model(self) -> dict[str, Array]:
        means = self.random.uniform(size=(8, PIXELS))
        return {"means": means, "variances": np.ones_like(means), "shares": np.full(8, 1 / 8)}

    def log_joint(self, x: Array) -> Array:
        means, variances, shares = self.model.values()
        terms = (x[:, None] - means) ** 2 / variances + np.log(2 * np.pi * variances)
        return np.log(shares / shares.sum()) - terms.sum(2) / 2

    def train(self, x: Array, y: Array, round_number: int) -> None:
        means, variances, shares = self.model.values()
        weights = softmax(self.log_joint(x))
        counts = weights.sum(0)
        squares = np.einsum("nk,nkd->kd", weights, (x[:, None] - means) ** 2)
        variances[:] = smoothed_mean(squares, counts, variances) + 0.001
        means[:] = smoothed_mean(weights.T @ x, counts, means)
        shares[:] = (counts + 1) / (counts + 1).sum()

    def score(self, x: Array, y: Array) -> float:
        return np.logaddexp.reduce(self.log_joint(x), axis=1).mean()

    def violations(self, rounds_done: int) -> int:
        return int((self.model["variances"] <= 0).sum() + (self.model["shares"] <= 0).sum())


class KMeans(Kind):
    metric = "squared error"

    def first_model(self) -> dict[str, Array]:
        return {"centres": self.random.uniform(0.2, 0.4, (CLASSES, PIXELS))}

    def train(self, x: Array, y: Array, round_number: int) -> None:
        centres = self.model["centres"]
        chosen = assignments(x, centres)
        centres[:] = smoothed_mean(chosen.T @ x, chosen.sum(0), centres)

    def score(self, x: Array, y: Array) -> float:
        return squared_distances(x, self.model["centres"]).min(1).mean()

    def violations(self, rounds_done: int) -> int:
        return int(((self.model["centres"] < 0) | (self.model["centres"] > 1)).sum())


class Factorisation(Kind):
    """Non-negative factors by multiplicative updates, which never repair a sign."""

    metric = "squared error"

    def first_model(self) -> dict[str, Array]:
        return {"factors": self.random.uniform(size=(12, PIXELS))}

    def loadings(self, x: Array) -> Array:
        factors = self.model["factors"]
        loadings = np.full((len(x), len(factors)), 0.1)
        for _ in range(30):
            loadings *= x @ factors.T / (loadings @ (factors @ factors.T) + 1e-9)
        return loadings

    def train(self, x: Array, y: Array, round_number: int) -> None:
        factors, loadings = self.model["factors"], self.loadings(x)
        for _ in range(3):
            factors *= loadings.T @ x / (loadings.T @ loadings @ factors + 1e-9)

    def score(self, x: Array, y: Array) -> float:
        return float(((x - self.loadings(x) @ self.model["factors"]) ** 2).sum(1).mean())

    def violations(self, rounds_done: int) -> int:
        return int((self.model["factors"] < 0).sum())


class Codebook(Kind):
    """The codebook of a VQ-VAE: moving averages of each code's count and sum. It is large enough to be quantised."""

    metric = "squared error"

    def first_model(self) -> dict[str, Array]:
        return {"counts": np.ones((160, 1)), "sums": self.random.uniform(0.2, 0.4, (160, PIXELS))}

    def codes(self) -> Array:
        return self.model["sums"] / self.model["counts"]

    def train(self, x: Array, y: Array, round_number: int) -> None:
        counts, sums = self.model.values()
        chosen = assignments(x, self.codes())
        counts += 0.3 * (chosen.sum(0)[:, None] - counts)
        sums += 0.3 * (chosen.T @ x - sums)

    def score(self, x: Array, y: Array) -> float:
        return squared_distances(x, self.codes()).min(1).mean()

    def violations(self, rounds_done: int) -> int:
        return int((self.model["counts"] <= 0).sum() + (self.model["sums"] < 0).sum())


class Network(Kind):
    """One hidden layer, with one epoch of SGD in a round. It is large enough to be quantised."""

    def first_model(self) -> dict[str, Array]:
        normal = self.random.normal
        return {"hidden": normal(0, 0.1, (PIXELS, 160)), "head": normal(0, 0.1, (160, CLASSES))}

    def gradients(self, x: Array, y: Array) -> Iterator[tuple[str, Array]]:
        for batch in np.array_split(self.random.permutation(len(x)), max(1, len(x) // BATCH)):
            features = np.maximum(0, x[batch] @ self.model["hidden"])
            errors = (softmax(features @ self.model["head"]) - np.eye(CLASSES)[y[batch]]) / len(batch)
            yield "hidden", x[batch].T @ (errors @ self.model["head"].T * (features > 0))
            yield "head", features.T @ errors

    def step(self, name: str, gradient: Array) -> None:
        self.model[name] -= 0.2 * gradient

    def train(self, x: Array, y: Array, round_number: int) -> None:
        for name, gradient in self.gradients(x, y):
            self.step(name, gradient)

    def score(self, x: Array, y: Array, prefix: str = "") -> float:
        logits = np.maximum(0, x @ self.model[f"{prefix}hidden"]) @ self.model[f"{prefix}head"]
        return (logits.argmax(1) == y).mean()


class Pruned(Network):
    """All sites prune the smallest 80 % of the global model's hidden layer in one round, and keep that mask."""

    pruning_round = 10
    mask = np.ones(1, bool)

    def train(self, x: Array, y: Array, round_number: int) -> None:
        if round_number == self.pruning_round:
            sizes = abs(self.model["hidden"])
            self.mask = sizes > np.quantile(sizes, 0.8)
        super().train(x, y, round_number)

    def step(self, name: str, gradient: Array) -> None:
        super().step(name, gradient)
        self.model["hidden"] *= self.mask

    def violations(self, rounds_done: int) -> int:
        return ((self.model["hidden"] != 0) & ~self.mask).sum()


class Clipped(Network):
    """Its weights are clipped after each step, like those of a Wasserstein critic."""

    bound = np.float32(0.15)

    def step(self, name: str, gradient: Array) -> None:
        super().step(name, gradient)
        self.model[name].clip(-self.bound, self.bound, out=self.model[name])

    def violations(self, rounds_done: int) -> int:
        return sum(int((abs(values) > self.bound).sum()) for values in self.model.values()) if rounds_done else 0


class Teacher(Network):
    """The score is that of a moving average of the weights."""

    def first_model(self) -> dict[str, Array]:
        student = super().first_model()
        return {**student, **{f"teacher.{name}": values for name, values in student.items()}}

    def step(self, name: str, gradient: Array) -> None:
        super().step(name, gradient)
        self.model[f"teacher.{name}"] += 0.03 * (self.model[name] - self.model[f"teacher.{name}"])

    def score(self, x: Array, y: Array, prefix: str = "teacher.") -> float:
        return super().score(x, y, prefix)


class SharedMoments(Network):
    """The sites average the second moments of RMSProp along with the weights."""

    def first_model(self) -> dict[str, Array]:
        weights = super().first_model()
        return {**weights, **{f"{name}.squares": np.zeros_like(values) for name, values in weights.items()}}

    def step(self, name: str, gradient: Array) -> None:
        squares = self.model[f"{name}.squares"]
        squares += 0.01 * (gradient**2 - squares)
        self.model[name] -= 0.002 * gradient / (np.sqrt(squares) + 1e-8)

    def violations(self, rounds_done: int) -> int:
        return int((self.model["hidden.squares"] < 0).sum() + (self.model["head.squares"] < 0).sum())


KINDS: dict[str, type[Kind]] = {
    "mixture": Mixture,
    "k-means": KMeans,
    "factorisation": Factorisation,
    "teacher": Teacher,
    "codebook": Codebook,
    "pruned": Pruned,
    "clipped": Clipped,
    "moments": SharedMoments,
    "ordinary": Network,
}
