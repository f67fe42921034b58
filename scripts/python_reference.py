"""Prints docs/reference/PYTHON.md. It reads the sources, because importing them would need every framework."""

from __future__ import annotations

import ast
import re
import textwrap
from itertools import takewhile
from pathlib import Path
from typing import Iterator

PACKAGE = Path(__file__).parent.parent / "python" / "medoid"
INTRODUCTION = """# The Python package

`scripts/python_reference.py` writes this page from the docstrings. There is also [a guide](../guides/scripts.md)."""


class Source:
    def __init__(self, module: str) -> None:
        self.text = (PACKAGE / f"{module}.py").read_text(encoding="utf-8")
        self.lines = self.text.split("\n")
        self.body = ast.parse(self.text).body

    def find(self, name: str) -> ast.ClassDef | ast.FunctionDef:
        return next(n for n in self.body if isinstance(n, (ast.ClassDef, ast.FunctionDef)) and n.name == name)

    def signature(self, title: str, function: ast.FunctionDef) -> str:
        """The function's head as the source has it, under the name by which a script calls it."""
        head = textwrap.dedent("\n".join(self.lines[function.lineno - 1 : function.body[0].lineno - 1])) + "\n"
        call = re.sub(r"\bself\b,?\s*", "", head[head.index("(") : head.index(":\n")])
        return f"```python\n{title}{call.replace(' -> None', '')}\n```"

    def attributes(self, owner: str, body: list[ast.stmt], only: list[str] | None = None) -> str:
        """Lists the annotated names that have a comment `#:` above them."""
        items = []
        for node in body:
            if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name):
                name, kind = node.target.id, ast.get_source_segment(self.text, node.annotation)
                above = takewhile(lambda line: "#: " in line, reversed(self.lines[: node.lineno - 1]))
                about = " ".join(reversed([line.partition("#: ")[2] for line in above]))
                if about and (only is None or name in only):
                    items.append(f"- `{owner}.{name}` (`{kind}`): {about}")
        return "\n".join(items)


def section(title: str, node: ast.ClassDef | ast.FunctionDef, *before: str) -> str:
    """A heading and the docstring, whose lines `name: meaning` become a list."""
    text = re.sub(r"^(\w+(?:, \w+)*): ", r"- `\1`: ", ast.get_docstring(node) or "", flags=re.MULTILINE)
    return "\n\n".join([f"## `{title}`", *before, text])


def methods(node: ast.ClassDef | ast.FunctionDef) -> dict[str, ast.FunctionDef]:
    return {method.name: method for method in node.body if isinstance(method, ast.FunctionDef)}


def callable_section(title: str, source: Source) -> str:
    node = source.find(title.rpartition(".")[2])
    function = node if isinstance(node, ast.FunctionDef) else methods(node)["__init__"]
    return section(title, node, source.signature(title, function))


def method_sections(owner: str, node: ast.ClassDef | ast.FunctionDef, source: Source) -> Iterator[str]:
    for name, method in methods(node).items():
        if not name.startswith("_"):
            yield "#" + section(f"{owner}.{name}", method, source.signature(f"{owner}.{name}", method))


def paragraphs() -> Iterator[str]:
    core, environment = Source("_swarm"), Source("_environment")
    swarm = core.find("Swarm")
    exported = re.findall(r'"(\w+)"', Source("__init__").text.partition("__all__")[2])
    yield INTRODUCTION
    yield callable_section("medoid.join", core)
    yield section("medoid.Swarm", swarm)
    yield core.attributes("swarm", swarm.body)
    yield from method_sections("swarm", swarm, core)
    yield callable_section("medoid.load_weights", Source("_load_weights"))
    yield callable_section("medoid.load_statistics", Source("_model_file"))
    yield "## Known before `join`"
    yield environment.attributes("medoid", environment.body, exported)
    package, config, statistics = Source("__init__"), Source("_config"), Source("_statistics")
    yield package.attributes("medoid", package.body)
    yield config.attributes("medoid", config.body)
    yield callable_section("medoid.common_statistics", statistics)
    result = statistics.find("Statistics")
    yield section("medoid.Statistics", result)
    yield statistics.attributes("statistics", result.body)
    scaler = methods(result)["scaler"]
    yield "#" + section("statistics.scaler", scaler, statistics.signature("statistics.scaler", scaler))
    balanced = Source("_balanced_loss")
    loss = balanced.find("BalancedLoss")
    yield callable_section("medoid.balanced_loss", balanced)
    yield section("medoid.BalancedLoss", loss)
    yield balanced.attributes("loss", loss.body)
    yield from method_sections("loss", loss, balanced)
    yield section("medoid.AbortedError", Source("_connection").find("AbortedError"))
    for module, name in [("lightning", "SwarmCallback"), ("transformers", "SwarmCallback"), ("flower", "run")]:
        yield callable_section(f"medoid.{module}.{name}", Source(module))


if __name__ == "__main__":
    print("\n\n".join(paragraphs()))
