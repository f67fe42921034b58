"""Prints the ways in which each public name of the package can be called."""

import ast
import inspect
import json
from pathlib import Path
from typing import Callable

import medoid

found: dict = {}


def calls_of(function: Callable) -> list:
    """Each item is something that a caller may rely on. A new optional parameter only adds items."""
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    named = [one for one in parameters if one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD)]
    required = sum(one.default is one.empty for one in named)
    return [
        *(f"{one.name} at {i}" for i, one in enumerate(named) if one.kind != one.KEYWORD_ONLY),
        *(one.name for one in named if one.kind != one.POSITIONAL_ONLY),
        *(f"{one.name}={one.default!r}" for one in named if one.default is not one.empty),
        *(one.kind.description for one in parameters if one not in named),
        *(f"takes {count}" for count in range(required, len(named) + 1)),
    ]


def describe(name: str, value: object) -> None:
    if inspect.isfunction(value):
        found[name] = calls_of(value)
    elif inspect.isclass(value):
        found[name] = [base.__name__ for base in value.__mro__ if base.__module__ == "builtins"]
        for key, method in inspect.getmembers(value, inspect.isfunction):
            if key.endswith("__") or not key.startswith("_"):
                describe(f"{name}.{key}", method)
    else:
        found[name] = type(value).__name__


def describe_source(name: str, node: ast.stmt) -> None:
    """The adapters import their frameworks. So their functions and constructors are compiled alone."""
    if isinstance(node, ast.ClassDef):
        for method in node.body:
            if getattr(method, "name", "") == "__init__":
                describe_source(name, method)
    elif isinstance(node, ast.FunctionDef):
        module, scope = ast.parse("from __future__ import annotations"), {}
        module.body.append(node)
        exec(compile(module, name, "exec"), scope)
        describe(name, scope[node.name])


for name in getattr(medoid, "__all__", ["VERSION", "Swarm", "join"]):
    describe(f"medoid.{name}", getattr(medoid, name))
for folder in getattr(medoid, "__path__", []):
    for path in sorted(Path(folder).glob("[a-z]*.py")):
        for node in ast.parse(path.read_text(encoding="utf-8")).body:
            if not getattr(node, "name", "_").startswith("_"):
                describe_source(f"medoid.{path.stem}.{node.name}", node)
print(json.dumps(found))
