"""Turn nested data into properties, by one rule for JSON objects and for tables.

A member of a nested object or struct gets a dotted key: ``address.city``. Any other value that no property can hold,
such as a list of objects, becomes its JSON text.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator
from itertools import islice, repeat
from types import NoneType
from typing import Any

from memoradb.core.columnar.columns import Column, ListColumn, lift
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.semantics import check_storable
from memoradb.storage.arrow import column_of

from .typed_json import dumps, from_json, to_json

Note = Callable[[str], None]


def flat_object(tree: dict[str, Any], note: Note, nested: Container[str] = (), kept: Any = None) -> dict[str, Any]:
    """Flatten parsed JSON. Raise ``ArgumentError`` if two members get the same key.

    A member whose key is in ``nested`` is not flattened. If no property can hold it, it is moved to the dict ``kept``.

    >>> flat_object({"a": {"b": 1, "c": [{"d": 2}]}}, lambda text: None)
    {'a.b': 1, 'a.c': '[{"d":2}]'}
    """
    flat: dict[str, Any] = {}
    for key, item in tree.items():
        kind = type(item)
        if (kind is dict or kind is list) and not _is_value(item):
            if key in nested:
                kept[key] = item
                continue
            if kind is dict:
                note(_dotted(key.partition(".")[0]))
                members = flat_object({f"{key}.{name}": inner for name, inner in item.items()}, note, nested, kept)
                if twice := flat.keys() & members.keys():
                    raise _flattened_twice(min(twice))
                flat |= members
                continue
            note(stored_as_text(key))
            item = dumps(item).decode()
        if key in flat:
            raise _flattened_twice(key)
        flat[key] = item
    return flat


def _flattened_twice(key: str) -> ArgumentError:
    return ArgumentError(f"two members are flattened to `{key}`")


def _is_value(item: Any) -> bool:
    """Return whether a property can hold a JSON object or array."""
    # An array of plain objects is common, and an error for each would be slow.
    first = item[0] if type(item) is list and item else item
    if type(first) is dict and "crs" not in first and not ("$type" in first and "_value" in first):
        return False
    if type(item) is dict and "crs" not in item:
        return True
    try:
        check_storable(from_json(item) if type(first) is dict else item)
    except MemoraDBError:
        return False
    return True


def flat_arrays(name: str, array: Any, note: Note) -> Iterator[tuple[str, Any]]:
    """Yield the names and Arrow arrays of the flat columns for one Arrow array."""
    import pyarrow

    types, kind = pyarrow.types, array.type
    if types.is_struct(kind):
        note(_dotted(name))
        for field, inner in zip(kind, array.flatten(), strict=True):
            yield from flat_arrays(f"{name}.{field.name}", inner, note)
    elif _becomes_text(kind):
        texts = [None if tree is None else dumps(tree) for tree in _trees(array, name)]
        yield name, pyarrow.array(texts, pyarrow.large_string())
    else:
        yield name, array


def _becomes_text(kind: Any) -> bool:
    """Return whether an Arrow type other than a struct is a map, or a list of lists or structs."""
    import pyarrow

    return kind.num_fields == 1 and pyarrow.types.is_nested(kind.field(0).type)


def text_columns(name: str, kind: Any) -> Iterator[str]:
    """Yield the names of the flat columns of an Arrow type that are JSON text."""
    import pyarrow

    if pyarrow.types.is_struct(kind):
        for field in kind:
            yield from text_columns(f"{name}.{field.name}", field.type)
    elif _becomes_text(kind):
        yield name


def with_values(trees: list[Any]) -> list[Any]:
    """Decode those of some JSON trees that stand for a value, such as a date. Other objects and arrays stay."""
    return [from_json(tree) if type(tree) is dict and _is_value(tree) else tree for tree in trees]


def flat_column(column: Column) -> Column:
    """Return a column of JSON trees as properties. Objects are left out, since their members have columns."""
    if not isinstance(column, ListColumn) or {list, dict}.isdisjoint(map(type, column.items)):
        return column
    values: list[Any] = []
    for tree in column.items:
        if type(tree) is list:
            values.append(from_json(tree) if _is_value(tree) else dumps(tree).decode())
        else:
            values.append(None if type(tree) is dict else tree)
    return lift(values)


def _trees(array: Any, name: str) -> list[Any]:
    """Convert an Arrow array of any depth to one JSON tree per row."""
    import pyarrow

    types, kind = pyarrow.types, array.type
    if types.is_struct(kind):
        members = {field.name: _trees(inner, name) for field, inner in zip(kind, array.flatten(), strict=True)}
        cells = zip(*members.values(), strict=True) if members else repeat((), len(array))
        objects = map(dict, map(zip, repeat(members), cells))
        return [
            tree if is_valid else None for tree, is_valid in zip(objects, array.is_valid().to_pylist(), strict=True)
        ]
    if types.is_map(kind):
        rows = _trees(array.cast(pyarrow.list_(kind.field(0))), name)
        return [None if row is None else {str(key): value for key, value in map(dict.values, row)} for row in rows]
    if hasattr(array, "value_lengths"):
        items = iter(_trees(array.flatten(), name))
        return [None if count is None else list(islice(items, count)) for count in array.value_lengths().to_pylist()]
    values = column_of(array, name).values()
    return values if set(map(type, values)) <= {str, int, bool, NoneType} else list(map(to_json, values))


def flat_lists(name: str, lists: list[Any], note: Note) -> list[Any]:
    """Replace the lists that hold nulls by their JSON text."""
    note(stored_as_text(name))
    return [dumps(to_json(items)).decode() if items and None in items else items for items in lists]


def _dotted(key: str) -> str:
    return f"the members of `{key}` are stored as `{key}.NAME`"


def stored_as_text(key: str) -> str:
    """Return the note on a column that becomes JSON text."""
    return f"`{key}` is stored as JSON text where no property can hold it"
