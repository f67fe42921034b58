"""Finds the settings with which a swarm aggregates as a Flower app's strategy does."""

from __future__ import annotations

import json
import os
from typing import Any

#: The parameters of medoid's `adam`: Flower's name, and the bounds of parse-optimiser.ts.
_ADAM = {
    "rate": ("eta", 1e-9, 10),
    "beta1": ("beta_1", 0, 0.9999),
    "beta2": ("beta_2", 0, 0.9999),
    "epsilon": ("tau", 1e-12, 1),
}
#: The default of `medoid init`, for an app that runs alone.
_USUAL_MEMBERS = 4
_OPTIMISER, _RULE = "agreement.serverOptimiser", "agreement.rule"
#: The values of Flower's strategies that only their aggregation reads.
_SERVER_VALUES = ("eta", "beta_1", "beta_2", "tau", "server_learning_rate", "server_momentum", "q", "q_param")


def aggregation_warning(strategy: object, method: str) -> str | None:
    """`method` combines the models. Returns None for FedAvg, and if the swarm has the settings of the strategy."""
    swarm = json.loads(os.environ.get("MEDOID_AGGREGATION") or "{}")
    members = swarm.get("n", _USUAL_MEMBERS)
    settings = settings_of(strategy, method, members)
    start = f"The swarm's rule combines the models, so the code in {type(strategy).__name__}.{method} does not run."
    if settings is None:
        values = [f"{name}={getattr(strategy, name)}" for name in _SERVER_VALUES if hasattr(strategy, name)]
        ignored = f", so {', '.join(values)} have no effect" if values else ""
        return f"{start} medoid knows no setting that reproduces it{ignored}."
    if all(_parsed(swarm.get(key)) == _parsed(value) for key, value in settings.items()):
        return None
    flags = " ".join(f"--set {key}={value}" for key, value in settings.items())
    if _RULE in settings:
        return f"{start} To reproduce it with {members} members, pass {flags} to medoid init."
    return (
        f"{start} To reproduce it, pass {flags} to medoid init. Add --set f=0 for Flower's plain mean, which "
        "withstands no attacker."
    )


def settings_of(strategy: Any, method: str, members: int) -> dict[str, object] | None:
    """Returns no settings for FedAvg, and None if there are none that reproduce the strategy."""
    owner = next(kind for kind in type(strategy).__mro__ if method in vars(kind))
    kind = owner.__name__ if owner.__module__.startswith("flwr.") else None
    if kind in ("FedAvg", "FaultTolerantFedAvg") or (kind == "FedAvgM" and not strategy.server_opt):
        return {}
    if kind == "FedAdam":
        return _adam_settings(strategy)
    if kind == "FedMedian":
        return {_RULE: "median", _OPTIMISER: "none"}
    if kind == "FedTrimmedAvg":
        return _rule_settings("trmean", int(strategy.beta * members), members)
    # Flower weights several selected updates by their sizes, and medoid's multikrum does not.
    if kind == "MultiKrum" and strategy.num_nodes_to_select == 1:
        return _rule_settings("krum", strategy.num_malicious_nodes, members)
    if kind == "Krum" and strategy.num_clients_to_keep <= 1:
        return _rule_settings("krum", strategy.num_malicious_clients, members)
    return None


def _adam_settings(strategy: object) -> dict[str, object] | None:
    if not all(least <= getattr(strategy, name) <= most for name, least, most in _ADAM.values()):
        return None
    pairs = [f"{key}={float(getattr(strategy, name))}" for key, (name, _, _) in _ADAM.items()]
    return {_OPTIMISER: f"adam:{','.join(pairs)}"}


def _rule_settings(rule: str, f: int, members: int) -> dict[str, object] | None:
    has_enough = members > 3 * f and (rule != "krum" or members >= 2 * f + 3)
    return {_RULE: rule, "f": f, _OPTIMISER: "none"} if has_enough else None


def _parsed(setting: object) -> object:
    """Python and JavaScript write numbers differently, as in 1e-09 and 1e-9."""
    name, _, pairs = str(setting).partition(":")
    if name != "adam":
        return setting
    return {key: float(value) for key, _, value in (pair.partition("=") for pair in pairs.split(","))}
