"""Validate client parameters and convert them to engine values.

Values enter the engine here, also those that a user's procedure returns. The result shares nothing mutable with them.

``exec.runtime.materialise`` copies what goes out, and the change feed does likewise. Arrays are copied when they become
columns or come from an embedder. Rows of one result may share an element. ``tests/test_ownership.py`` finds the public
calls, and edits all that they take and return.
"""

from __future__ import annotations

import datetime
from collections.abc import Collection, Mapping, Sequence, Set
from functools import partial
from itertools import chain, filterfalse, islice, repeat
from operator import itemgetter
from typing import Any, Final

from memoradb.core import limits
from memoradb.core.concurrency.pieces import CHARACTERS, ITEMS, paced, spend, text_pieces, timed_slices
from memoradb.core.errors import ArithmeticOverflow, LimitError, ParameterMissing, TypeMismatch
from memoradb.core.scalars.spatial import Point
from memoradb.core.spans import Span
from memoradb.core.temporal.datetimes import Date, DateTime, LocalDateTime, from_python
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Node, NodeRef, Path, PathRef, Relationship, Value

from .host_values import cell_value, frame_rows, is_model, model_value, simplified


def normalise_parameters(parameters: Mapping[str, Any]) -> dict[str, Value]:
    """Validate all parameters and convert them to engine values.

    Raises:
        TypeMismatch: a value has no MemQL type or is not valid Unicode; the message gives its path.
        ArithmeticOverflow: an integer does not fit in 64 bits.
        LimitError: there are too many parameters, or they are nested too deeply.
    """
    if type(parameters) is not dict and not isinstance(parameters, Mapping):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise TypeMismatch(
            f"Parameters are a map of names to values, not a Python {type(parameters).__name__}.",
            hint='Write {"name": value}.',
            detail="InvalidParameterType",
        )
    if len(parameters) > limits.PARAMETERS_MAX:
        raise LimitError(
            f"A statement takes at most {limits.PARAMETERS_MAX:,} parameters; {len(parameters):,} were given.",
            limit="PARAMETERS_MAX",
            value=limits.PARAMETERS_MAX,
            hint="Pass one list, and UNWIND it.",
        )
    plain = {}
    for name, value in parameters.items() if len(parameters) <= ITEMS else paced(parameters.items()):
        if type(name) is not str and not isinstance(name, str):
            raise TypeMismatch(
                f"Parameter names are strings, not a Python {type(name).__name__}.", detail="InvalidParameterType"
            )
        # Fast path: plain scalars need no conversion.
        kind = type(value)
        if (
            (kind is int and INTEGER_MIN <= value <= INTEGER_MAX)
            or (kind is str and value.isascii())
            or kind is float
            or kind is bool
            or value is None
        ):
            plain[name] = value
        elif kind is dict and not value:  # the options of most procedure calls
            plain[name] = {}
        else:
            plain[name] = normalise(value, f"${name}")
    return plain


STEP_VALUES: Final = 4_096
"""The number of values of one level that are converted between checks for cancellation."""

JOINED_ITEMS_MAX: Final = 16 * ITEMS
"""The maximum number of items of sibling lists or maps that are joined into one level."""

_LONG_LIST: Final = 64
"""The mean length above which lists, such as embeddings, are converted one by one, which saves a copy."""

_SMALL_MAP: Final = 8
"""The entries of a map up to which a loop is faster than grouping its values by type."""

_TABLE_ROWS_MIN: Final = 16
"""The number of maps from which a step for each key pays off."""

_UNLOCATED: Final = "A value"
"""Stands for the path of a value until the conversion has failed. Building paths takes longer than converting."""

_UNCHANGED: Final = frozenset((float, bool, bytes, type(None), Date, DateTime, LocalDateTime))
_KEPT: Final = _UNCHANGED | {int, str}
"""Values of these types are at most checked, and never replaced."""
_PANDAS_NULLS = frozenset(("NaTType", "NAType"))
"""The types of ``pandas.NaT`` and ``pandas.NA``, by name, since pandas is optional and slow to import."""


def normalise(value: Any, where: str = "value") -> Value:
    """Convert a Python value to an engine value: tuples to lists, numpy and datetime values to MemQL types.

    Args:
        value: the value passed by the client.
        where: its name, with which the path in an error message begins.
    """
    try:
        return _value(value, _UNLOCATED, 0)
    except (TypeMismatch, ArithmeticOverflow, LimitError) as error:
        unlocated = error
    _value(value, where, 0)  # goes value by value, and raises at the first invalid one
    raise unlocated  # a stream of rows can be read only once


def _level(values: Sequence[Any], depth: int) -> Sequence[Value]:
    """Convert values of the same depth, those of one type together. Return ``values`` itself if nothing changes."""
    if len(values) > STEP_VALUES:
        return _in_steps(values, depth)
    spend(len(values) + 16)
    kinds = set(map(type, values))
    made = values
    for kind in kinds:
        if kind in _UNCHANGED:
            continue
        same = values if len(kinds) == 1 else [value for value in values if type(value) is kind]
        if kind is int and min(same) >= INTEGER_MIN and max(same) <= INTEGER_MAX:
            continue
        if kind is str:
            if not all(map(str.isascii, same)):
                _check_texts(same)
            continue
        converted = _of_one_type(kind, same, depth)
        if same is values:
            return converted
        replacements = iter(converted)
        made = [next(replacements) if type(given) is kind else kept for given, kept in zip(values, made, strict=True)]
    return made


def _in_steps(values: Sequence[Any], depth: int) -> Sequence[Value]:
    made: list[Value] = []
    is_changed = False
    for some in timed_slices(values, STEP_VALUES):
        converted = _level(some, depth)
        is_changed |= converted is not some
        made += converted
    return made if is_changed else values


def _of_one_type(kind: type, values: Sequence[Any], depth: int) -> list[Value]:
    """Convert values of one type. The items of lists or maps form the next level."""
    if kind is datetime.datetime or kind is datetime.date:
        return list(map(from_python, values))
    if kind in (dict, list, tuple) and len(values) > 1 and depth <= limits.VALUE_DEPTH_MAX:
        count = sum(map(len, values))
        if kind is dict and count <= JOINED_ITEMS_MAX:
            return _maps(values, depth)
        if count <= min(JOINED_ITEMS_MAX, _LONG_LIST * len(values)):
            return _lists(values, depth)
    return [_value(value, _UNLOCATED, depth) for value in values]


def _lists(lists: Sequence[Any], depth: int) -> list[Value]:
    items = list(chain.from_iterable(lists))
    converted = _level(items, depth + 1)
    if converted is items:
        return list(map(list, lists))
    return list(map(list, map(islice, repeat(iter(converted)), map(len, lists))))


def _maps(maps: Sequence[Any], depth: int) -> list[Value]:
    keys = set(chain.from_iterable(maps))
    _check_keys(keys, _UNLOCATED)
    has_replacements = len(maps) >= _TABLE_ROWS_MIN and not _KEPT.issuperset(map(type, maps[0].values()))
    if has_replacements and min(map(len, maps)) == len(keys):
        return _table(maps, depth)
    items = list(chain.from_iterable(map(dict.values, maps)))
    converted = _level(items, depth + 1)
    if converted is items:
        return list(map(dict.copy, maps))
    return list(map(dict, map(zip, maps, repeat(iter(converted)))))  # each map takes a value for each of its keys


def _table(maps: Sequence[Any], depth: int) -> list[Value]:
    """Convert maps with the same keys. Replacing some values in a copy is cheaper than building a map again."""
    copies = list(map(dict.copy, maps))
    for key in maps[0]:
        column = list(map(itemgetter(key), maps))
        converted = _level(column, depth + 1)
        if converted is not column:
            for copy, value in zip(copies, converted, strict=True):
                copy[key] = value
    return copies


def _check_texts(texts: Sequence[str]) -> None:
    others = list(filterfalse(str.isascii, texts))
    if sum(map(len, others)) <= CHARACTERS:
        others = ["".join(others)]
    for text in others:
        _text(text, _UNLOCATED)


def _check_keys(keys: Collection[Any], where: str) -> None:
    try:
        if len(keys) <= ITEMS and all(map(str.isascii, keys)):
            return
    except TypeError:
        pass  # the loop names the type
    for key in paced(keys):
        if not isinstance(key, str):
            raise TypeMismatch(
                f"{where} has a map key that is no string but a Python {type(key).__name__}.",
                detail="InvalidParameterType",
            )
        _text(key, f"A key of {where}")


def _text(value: str, where: str) -> str:
    """Return ``value``, or raise TypeMismatch if it cannot be encoded as UTF-8."""
    if not value.isascii():
        start = 0
        try:
            for piece in (value,) if len(value) <= ITEMS else text_pieces(value):
                piece.encode()
                start += len(piece)
        except UnicodeEncodeError as error:
            start += error.start
            raise TypeMismatch(
                f"{where} holds U+{ord(value[start]):04X} at {start}, half of a surrogate pair.",
                hint="The text was decoded wrongly before it came here.",
                detail="InvalidParameterType",
            ) from None
    return value


def _items(given: Sequence[Any], where: str, depth: int) -> list[Value]:
    """Convert a list or tuple."""
    if where is not _UNLOCATED:
        return [_value(value, f"{where}[{i}]", depth + 1) for i, value in enumerate(paced(given))]
    if len(given) <= STEP_VALUES:
        return list(_level(given, depth + 1))
    made: list[Value] = []
    for some in timed_slices(given, STEP_VALUES):  # the copy is made in steps too
        made += _level(some, depth + 1)
    return made


def _entries(given: Mapping[Any, Any], where: str, depth: int) -> dict[str, Value]:
    """Convert a map."""
    _check_keys(given, where)
    if where is _UNLOCATED and type(given) is dict and _SMALL_MAP < len(given) <= ITEMS:
        items = list(given.values())
        converted = _level(items, depth + 1)
        return given.copy() if converted is items else dict(zip(given, converted, strict=True))
    made: dict[str, Value] = {}
    entries = given.items() if type(given) is dict else list(given.items())  # a web form's are a generator
    for key, value in paced(entries):
        made[key] = _value(value, where if where is _UNLOCATED else f"{where}.{key[:200]}", depth + 1)
    return made


def _from_numpy(value: Any, where: str, depth: int) -> Value:
    """Convert a NumPy array or scalar. Vectors of floats need no checks, and a matrix is converted row by row."""
    if value.ndim and value.dtype.char in "efd":
        if value.ndim == 1 and len(value) <= ITEMS:
            spend(len(value) + 16)
            return value.tolist()
        if value.ndim == 2 and depth < limits.VALUE_DEPTH_MAX:
            return [_from_numpy(row, where, depth + 1) for row in value.__array__()]
    return _value(value.tolist(), where, depth)


def _value(value: Any, where: str, depth: int) -> Value:
    """Convert one value. ``where`` is its path or ``_UNLOCATED``, and ``depth`` counts the lists and maps around it."""
    kind = type(value)
    if kind is str:
        return value if value.isascii() else _text(value, where)
    if kind in _UNCHANGED:
        return value
    if kind is int:
        if not INTEGER_MIN <= value <= INTEGER_MAX:
            shown = value if value.bit_length() < 256 else f"{value.bit_length():,} bits"
            raise ArithmeticOverflow(f"{where} does not fit 64 bits: {shown}.")
        return value
    if depth > limits.VALUE_DEPTH_MAX:
        raise LimitError(
            f"{where} is nested deeper than {limits.VALUE_DEPTH_MAX} levels.",
            limit="VALUE_DEPTH_MAX",
            value=limits.VALUE_DEPTH_MAX,
            hint="A list that holds itself has no end either.",
        )
    if kind is dict:
        return _entries(value, where, depth)
    if kind is list or isinstance(value, (list, tuple)):
        return _items(value, where, depth)
    if kind.__name__ in _PANDAS_NULLS and kind.__module__.startswith("pandas"):  # before dates, since NaT is one
        return None
    if isinstance(value, (datetime.date, datetime.time, datetime.timedelta)):
        return from_python(value)
    if isinstance(value, Mapping):
        return _entries(value, where, depth)
    if kind is Point:  # its constructor also accepts a list
        return Point(value.srid, tuple(value.coordinates))
    if kind.__module__.startswith("memoradb.core") and not isinstance(
        value, (Node, Relationship, Path, NodeRef, PathRef)
    ):
        return value
    if isinstance(value, (Node, Relationship, Path)):
        raise TypeMismatch(
            f"{where} is a {kind.__name__.lower()}: pass its id or elementId and match it.",
            detail="InvalidParameterType",
        )
    if kind.__module__ == "numpy":
        return _from_numpy(value, where, depth)
    if isinstance(value, (int, float)):  # subclasses: enums, numpy's float64
        return _value(int(value) if isinstance(value, int) else float(value), where, depth)
    if isinstance(value, str) and value.__class__ is kind:  # a proxy claims a class that ``str.__str__`` does not see
        return _value(str.__str__(value), where, depth)
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, (set, frozenset)):
        from memoradb.core.semantics import order_key

        return sorted((_value(v, where, depth + 1) for v in value), key=order_key)
    if kind.__module__.startswith("pyarrow") and (as_py := getattr(value, "as_py", None)):  # an item of an Arrow array
        return _value(cell_value(as_py()), where, depth)
    if (rows := frame_rows(value, where)) is not None:
        return _value(rows, where, depth)
    if is_model(value):
        return model_value(value, where, partial(_value, where=where, depth=depth))
    return _value(simplified(value, where), where, depth)


def check_given(text: str, wanted: Set[str], given: Mapping[str, Value], lifted: Collection[str] = ()) -> None:
    """Check that each ``wanted`` parameter was given, or ``lifted`` from a literal of the text.

    Raises:
        ParameterMissing: located at the parameter's first use in ``text``.
    """
    name = min((name for name in wanted if name not in given and name not in lifted), default=None)
    if name is None:
        return
    from .syntax.lower_expressions import parameter_name
    from .syntax.suggest import did_you_mean
    from .syntax.tokens import tokenize

    places = [t for t in tokenize(text) if t.type == "PARAM" and parameter_name(t) == name]
    hint = did_you_mean(name, given) or f"Give a value for ${name} with the statement."
    if f"${name}" in given:
        hint = f"Name it without the dollar sign: {name!r}."
    raise ParameterMissing(
        f"Expected parameter: {name}.",
        span=Span(places[0].start_pos, places[0].end_pos) if places else None,
        hint=hint,
    ).located(text)
