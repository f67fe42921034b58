"""Nested dicts, lists and tuples of tensors as models, with the trees of JAX."""

from __future__ import annotations

import numbers
import sys
from typing import Any, Callable, Hashable, Iterator, Mapping, MutableMapping, Tuple

from ._model import Model, Role, is_instance
from ._tensors import Tensor

KeyPath = Tuple[Any, ...]

_NOT_WRITTEN_BACK = (
    "The model has the same arrays as after receive. JAX returns new ones, so write them into the dict that "
    "medoid.join got, as in params.update(trained), and begin each round from that dict."
)


def is_tree(model: Mapping[str, object]) -> bool:
    """False for a flat dict without JAX, whose order is part of a swarm's id."""
    return any(_is_jax(value) or _children_of(key, value) is not None for key, value in model.items())


class Leaves(MutableMapping[str, object]):
    """A flat view of a tree, with names such as `layers.0.kernel`. They are sorted, because JAX reorders dicts."""

    def __init__(self, root: Mapping[str, object]) -> None:
        self._root = root
        self._paths: dict[str, KeyPath] = {}

    def __iter__(self) -> Iterator[str]:
        paths: dict[str, KeyPath] = {}
        for path in _paths_in("", self._root, {}, is_in_class=False):
            name = ".".join(map(str, path))
            if paths.setdefault(name, path) != path:
                raise ValueError(f"Two entries of the model have the name {name!r}. Rename a key that has a dot.")
        self._paths = paths
        return iter(sorted(paths))

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, name: str) -> object:
        node: object = self._root
        for key in self._paths[name]:
            node = (_children_of("", node) or {})[key]
        return node

    def __setitem__(self, name: str, value: object) -> None:
        _with(self._root, self._paths[name], value)

    def __delitem__(self, name: str) -> None:
        raise TypeError("A model keeps its tensors.")


class Tree(Model):
    """`flat` is the model of the `leaves`."""

    def __init__(self, leaves: Leaves, flat: Model) -> None:
        self._leaves, self._flat = leaves, flat
        self._has_written = False
        self._received: dict[str, object] = {}

    def tensors(self) -> dict[str, Tensor]:
        return self._flat.tensors()

    def roles(self) -> dict[str, Role]:
        roles = self._flat.roles()
        self.has_searched_heap = self._flat.has_searched_heap
        # Flax keeps the statistics of BatchNorm under this key.
        return {
            name: role._replace(is_buffer=True) if "batch_stats" in name.split(".") else role
            for name, role in roles.items()
        }

    def begin(self) -> None:
        self._received = {} if self._has_written else dict(self._leaves.items())

    def finish(self, has_trained: bool) -> bool:
        received, self._received = self._received, {}
        if has_trained and received:
            # A script that binds its variable to a new tree would train alone.
            if all(_is_jax(value) and value is received.get(name) for name, value in self._leaves.items()):
                raise RuntimeError(_NOT_WRITTEN_BACK)
            self._has_written = True
        return False


def _paths_in(key: Hashable, node: Any, seen: dict[int, object], is_in_class: bool) -> Iterator[KeyPath]:
    """Leaves out what each member keeps: whole numbers, random keys, Optax's state, and the settings of a class."""
    children = _children_of(key, node)
    if type(node).__module__.partition(".")[0] == "optax" or node is None or isinstance(node, numbers.Integral):
        return
    if children is not None:
        if children and isinstance(node, (dict, list)) and id(node) in seen:
            raise ValueError(f"The model has the same {type(node).__name__} twice, once as {key!r}. Make that a copy.")
        seen[id(node)] = node
        is_in_class = is_in_class or not isinstance(node, (Mapping, list, tuple))
        for inner, child in children.items():
            yield from ((inner, *path) for path in _paths_in(inner, child, seen, is_in_class))
    elif _is_jax(node) or is_instance(node, "numpy", "ndarray"):
        if not str(node.dtype).startswith(("int", "uint", "bool", "key")):
            yield ()
    elif not is_in_class:
        yield ()


def _children_of(key: Hashable, node: object) -> Mapping[Hashable, object] | None:
    """None for a leaf. A list of numbers is one, and so is the extra state in a `state_dict`."""
    if str(key).endswith("_extra_state") or _is_list_of_numbers(node):
        return None
    if isinstance(node, MutableMapping):
        return node
    if isinstance(node, (list, tuple)):
        return dict(zip(getattr(node, "_fields", range(len(node))), node))
    return _opened_by_jax(node)[0]


def _is_list_of_numbers(node: object) -> bool:
    return isinstance(node, list) and (not node or isinstance(node[0], numbers.Number) or _is_list_of_numbers(node[0]))


def _opened_by_jax(node: object) -> tuple[dict[Hashable, object] | None, Callable[[list[object]], object]]:
    """The children of a class that is registered with JAX, and a function that makes such an object of others."""
    trees = getattr(sys.modules.get("jax"), "tree_util", None)
    if trees is None or node is None or trees.all_leaves([node]):
        return None, list
    children, structure = trees.tree_flatten_with_path(node, is_leaf=lambda one: one is not node)
    return {trees.keystr(path).strip(".[]'"): child for path, child in children}, structure.unflatten


def _with(node: Any, path: KeyPath, value: object) -> object:
    """The node with another leaf. A dict or a list changes in place, and any other node is made anew."""
    if not path:
        return value
    key, children = path[0], _children_of("", node) or {}
    new = _with(children[key], path[1:], value)
    if new is children[key]:
        return node
    if isinstance(node, (MutableMapping, list)):
        node[key] = new
        return node
    make = getattr(node, "_make", tuple) if isinstance(node, tuple) else _opened_by_jax(node)[1]
    return make(list({**children, key: new}.values()))


def _is_jax(value: object) -> bool:
    return is_instance(value, "jax", "Array")
