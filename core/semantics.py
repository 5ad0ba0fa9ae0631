"""The reference semantics of equality, ordering and logic for single values.

openCypher defines four relations over values (CIP2016-06-14), which are easy to confuse:

* *equality* (``=``) is three-valued: null if either side is null, false across types, ``1 = 1.0``, NaN equals nothing;
* *comparability* (``<``) is null across types and false for NaN;
* *orderability* (ORDER BY, min, max) is a total order over all values;
* *equivalence* (DISTINCT, grouping) is like equality, except that null matches null and NaN matches NaN.

Property tests check the vectorised kernels against these functions. Arithmetic is in ``core.scalars.arithmetic`` and
type conversion in ``core.scalars.coercion``.
"""

# Narrowing a Value to list or dict leaves its element type unknown, which strict mode would report at every use.
# pyright: reportUnknownVariableType=false, reportUnknownArgumentType=false, reportUnknownMemberType=false

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import TYPE_CHECKING, Any, Final

from msgspec.structs import astuple

from .concurrency.pieces import CHARACTERS, ITEMS, paced, spend
from .errors import ArithmeticOverflow, TypeMismatch
from .lazy_modules import LazyModule
from .limits import PROPERTY_KEY_MAX
from .scalars import strings
from .scalars.allocation import LEDGER, SHORT_LIST, require, sliced_list
from .scalars.spatial import Point
from .scalars.vectors import Vector
from .temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from .values import INTEGER_MAX, INTEGER_MIN, Node, NodeRef, Path, PathRef, Relationship, RelationshipRef, Value

if TYPE_CHECKING:
    from .patterns import pattern as regex
else:
    regex = LazyModule("memoradb.core.patterns.pattern")

Truth = bool | None

_NUMBERS: Final = frozenset((int, float))
_OWN_KEYS: Final = frozenset((int, str, type(None), NodeRef, RelationshipRef))
"""Common types whose values are their own equivalence keys."""
_TEMPORALS: Final = (Date, LocalTime, Time, LocalDateTime, DateTime)
_TEMPORAL_TAGS: Final[dict[type, tuple[str]]] = {kind: (kind.__name__,) for kind in (*_TEMPORALS, Duration)}

TYPE_NAMES: Final[dict[type, str]] = {
    type(None): "NULL",
    bool: "BOOLEAN",
    int: "INTEGER",
    float: "FLOAT",
    str: "STRING",
    bytes: "BYTES",
    list: "LIST",
    dict: "MAP",
    NodeRef: "NODE",
    RelationshipRef: "RELATIONSHIP",
    PathRef: "PATH",
    Path: "PATH",
    Node: "VIRTUAL NODE",
    Relationship: "VIRTUAL RELATIONSHIP",
    Date: "DATE",
    LocalTime: "LOCAL TIME",
    Time: "ZONED TIME",
    LocalDateTime: "LOCAL DATETIME",
    DateTime: "ZONED DATETIME",
    Duration: "DURATION",
    Point: "POINT",
    Vector: "VECTOR",
}


def type_name(value: Value) -> str:
    """Return the upper-case name of a value's MemQL type."""
    return TYPE_NAMES.get(type(value), type(value).__name__.upper())


def _walked(items: Collection[Value]) -> Iterable[Value]:
    """Iterate over a list or map with cancellation checks, but not in a commit, which also compares values."""
    return items if LEDGER.get() is None else paced(items)


# --- logic -------------------------------------------------------------------


def truth(value: Value, what: str = "a predicate") -> Truth:
    """Return ``value`` if it is true, false or null; otherwise raise TypeMismatch."""
    if value is None or value is True or value is False:
        return value
    raise TypeMismatch(f"{what.capitalize()} must be true, false or null, not {type_name(value)}.")


def not_(a: Value) -> Truth:
    """Evaluate NOT in three-valued logic."""
    value = truth(a, "NOT's operand")
    return None if value is None else not value


def and_(a: Value, b: Value) -> Truth:
    """Evaluate AND in three-valued logic, without short-circuiting."""
    x, y = truth(a, "AND's operand"), truth(b, "AND's operand")
    if x is False or y is False:
        return False
    return None if x is None or y is None else True


def or_(a: Value, b: Value) -> Truth:
    """Evaluate OR in three-valued logic, without short-circuiting."""
    x, y = truth(a, "OR's operand"), truth(b, "OR's operand")
    if x is True or y is True:
        return True
    return None if x is None or y is None else False


def xor_(a: Value, b: Value) -> Truth:
    """Evaluate XOR in three-valued logic."""
    x, y = truth(a, "XOR's operand"), truth(b, "XOR's operand")
    return None if x is None or y is None else x is not y


# --- equality ----------------------------------------------------------------


def equals(a: Value, b: Value) -> Truth:
    """Evaluate ``a = b`` in three-valued logic.

    >>> equals(1, 1.0), equals([1, None], [1, 2]), equals([1], [1, None]), equals("1", 1)
    (True, None, False, False)
    """
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta is not tb:
        if ta in _NUMBERS and tb in _NUMBERS:
            return a == b
        return False
    if ta is list:
        return _lists_equal(a, b)
    if ta is dict:
        return _maps_equal(a, b)
    return bool(a == b)


def is_equal_to_itself(value: Value) -> bool:
    """Return whether ``value = value`` is true. It is not for null, NaN and lists that contain either.

    >>> is_equal_to_itself([1, "a"]), is_equal_to_itself([float("nan")])
    (True, False)
    """
    if value is None or value != value:
        return False
    return value.__class__ is not list or equals(value, value) is True


def is_property_key(key: str) -> bool:
    """Return whether ``key`` is a valid property key: not empty and at most ``PROPERTY_KEY_MAX`` bytes."""
    if 0 < len(key) <= PROPERTY_KEY_MAX // 4:  # no character has more than four bytes
        return True
    return 0 < len(key.encode("utf-8", "surrogatepass")) <= PROPERTY_KEY_MAX


def _lists_equal(a: list[Value], b: list[Value]) -> Truth:
    if len(a) != len(b):
        return False
    unknown = False
    for x, y in zip(a if len(a) <= SHORT_LIST else _walked(a), b, strict=True):
        if type(x) is list or (type(x) is str and len(x) > ITEMS and LEDGER.get()):
            spend(len(x))
        same = equals(x, y)
        if same is False:
            return False
        unknown = unknown or same is None
    return None if unknown else True


def _maps_equal(a: dict[str, Value], b: dict[str, Value]) -> Truth:
    if len(a) != len(b):
        return False
    unknown = False
    for key in _walked(a):
        same = key in b and equals(a[key], b[key])
        if same is False:
            return False
        unknown = unknown or same is None
    return None if unknown else True


def not_equals(a: Value, b: Value) -> Truth:
    """Evaluate ``a <> b`` in three-valued logic."""
    same = equals(a, b)
    return None if same is None else not same


def in_list(a: Value, items: Value) -> Truth:
    """Evaluate ``a IN items`` in three-valued logic.

    >>> in_list(3, [1, None]), in_list(None, []), in_list(1, [None, 1])
    (None, False, True)
    """
    if items is None:
        return None
    if type(items) is not list:
        raise TypeMismatch(f"IN takes a list on its right, not {type_name(items)}.")
    unknown = False
    weight = len(a) >> 8 if type(a) is str else len(a) if type(a) is list else 0
    for item in items if len(items) <= SHORT_LIST else paced(items):
        if weight:
            spend(weight)
        same = equals(a, item)
        if same:
            return True
        unknown = unknown or same is None
    return None if unknown else False


# --- comparability -----------------------------------------------------------


def compare(a: Value, b: Value) -> int | None:
    """Return -1, 0 or 1, or None if the values are not comparable (null, NaN, different types)."""
    if a is None or b is None:
        return None
    ta, tb = type(a), type(b)
    if ta in _NUMBERS and tb in _NUMBERS:
        return -1 if a < b else 1 if a > b else 0 if a == b else None
    if ta is not tb:
        return None
    if ta is str or ta is bool or ta is bytes:
        return (a > b) - (a < b)
    if ta is list:
        for x, y in zip(a if len(a) <= SHORT_LIST else _walked(a), b, strict=False):
            if type(x) is list or (type(x) is str and len(x) > ITEMS and LEDGER.get()):
                spend(len(x))
            order = compare(x, y)
            if order != 0:
                return order
        return (len(a) > len(b)) - (len(a) < len(b))
    if isinstance(a, _TEMPORALS):
        x, y = a.sort_key(), b.sort_key()
        return (x > y) - (x < y)
    if ta is Point and a.srid == b.srid:
        pairs = list(zip(a.coordinates, b.coordinates, strict=True))
        if all(x == y for x, y in pairs):
            return 0
        if all(x <= y for x, y in pairs):
            return -1
        return 1 if all(x >= y for x, y in pairs) else None
    return None


def _is_nan(value: Value) -> bool:
    return type(value) is float and value != value


def _ordering(test: Callable[[int], bool]) -> Callable[[Value, Value], Truth]:
    def ordered(a: Value, b: Value) -> Truth:
        order = compare(a, b)
        if order is None:
            numeric = type(a) in _NUMBERS and type(b) in _NUMBERS
            return False if numeric and (_is_nan(a) or _is_nan(b)) else None
        return test(order)

    return ordered


less = _ordering(lambda order: order < 0)
less_equal = _ordering(lambda order: order <= 0)
greater = _ordering(lambda order: order > 0)
greater_equal = _ordering(lambda order: order >= 0)

# --- orderability ------------------------------------------------------------

_RANKS: Final[dict[type, int]] = {
    dict: 0,
    NodeRef: 1,
    RelationshipRef: 2,
    list: 3,
    PathRef: 4,
    Path: 4,
    DateTime: 5,
    LocalDateTime: 6,
    Date: 7,
    Time: 8,
    LocalTime: 9,
    Duration: 10,
    Point: 11,
    Vector: 12,
    bytes: 13,
    str: 14,
    bool: 15,
    int: 16,
    float: 16,
}
_NAN_RANK: Final = 17
_NULL_RANK: Final = 18
_KEY_BYTES: Final = 64


def _keys(key: Callable[[Value, list[int]], Any], items: list[Value], built: list[int] | None) -> list[Any]:
    """Return the key of each item. ``built`` counts the parts of the outermost key, in which shared values repeat."""
    is_small = built is None and len(items) <= SHORT_LIST
    built = built or [0]
    built[0] += len(items)
    if built[0] > ITEMS:
        require(built[0] * _KEY_BYTES)
    return [key(v, built) for v in (items if is_small else _walked(items))]


def _entry_keys(key: Callable[[Value, list[int]], Any], entries: Value, built: list[int] | None) -> Iterable[Any]:
    names = sorted(entries)
    return zip(names, _keys(key, list(map(entries.get, names)), built), strict=True)


def order_key(value: Value, built: list[int] | None = None) -> tuple[Any, ...]:
    """Return a sort key that implements the ascending ORDER BY order across all types.

    map < node < relationship < list < path < temporal < duration < point < string < boolean < number < NaN < null.

    >>> sorted([None, 1, "a", [1], True, 0.5], key=order_key)
    [[1], 'a', True, 0.5, 1, None]
    """
    kind = type(value)
    if kind is int or kind is str or kind is bool:
        return (_RANKS[kind], value)
    if value is None:
        return (_NULL_RANK,)
    if kind is float:
        return (_NAN_RANK,) if value != value else (16, value)
    if kind is Node or kind is Relationship:  # a virtual element, whose id is below all slots
        return (_RANKS[NodeRef if kind is Node else RelationshipRef], value.id)
    rank = _RANKS[kind]
    if kind is list:
        # The end marker sorts below every rank, so a prefix sorts before the longer list.
        return (rank, *_keys(order_key, value, built), (-1,))
    if kind is dict:
        return (rank, *_entry_keys(order_key, value, built))
    if kind is NodeRef or kind is RelationshipRef:
        return (rank, value.slot)
    if kind is PathRef:
        return (rank, value.nodes, value.relationships)
    if kind is Path:  # stored nodes joined by virtual relationships
        return (rank, tuple(node.slot for node in value.nodes), tuple(one.id for one in value.relationships))
    if kind is Point:
        return (rank, value.srid, value.coordinates)
    if kind is Vector:
        return (rank, len(value.elements), value.elements)
    if kind is bytes:
        return (rank, value)
    return (rank, value.sort_key())


# --- equivalence -------------------------------------------------------------


def equivalence_key(value: Value, built: list[int] | None = None) -> Any:
    """Return a hashable key that is equal for two values exactly when they are equivalent.

    >>> equivalence_key(1) == equivalence_key(1.0), equivalence_key(True) == equivalence_key(1)
    (True, False)
    """
    kind = type(value)
    if kind is str or kind is int:
        return value
    if kind is float:
        return ("NaN",) if value != value else value
    if kind is bool:
        return ("bool", value)
    if kind is list:
        if built is None and len(value) <= SHORT_LIST and _OWN_KEYS.issuperset(map(type, value)):
            return ("list", *value)
        return ("list", *_keys(equivalence_key, value, built))
    if kind is dict:
        return ("map", *_entry_keys(equivalence_key, value, built))
    if kind in _TEMPORAL_TAGS:  # a tuple hashes many times faster than they do
        return _TEMPORAL_TAGS[kind] + astuple(value)
    return value


# --- access ------------------------------------------------------------------


def property_of(subject: Value, key: str) -> Value:
    """Evaluate ``subject.key`` for a map, temporal value, duration or point."""
    if subject is None:
        return None
    if type(subject) is dict:
        return subject.get(key)
    if isinstance(subject, (*_TEMPORALS, Duration, Point)):
        component = subject.component(key)
        if type(component) is int and not INTEGER_MIN <= component <= INTEGER_MAX:
            raise ArithmeticOverflow(f"`{key}` of {subject} does not fit 64 bits.")
        return component
    if isinstance(subject, (Node, Relationship)):  # a virtual element
        return subject.get(key)
    raise TypeMismatch(f"{type_name(subject)} has no properties: cannot read `{key}`.")


def index(subject: Value, position: Value) -> Value:
    """Evaluate ``subject[position]`` for a list or map.

    >>> index([1, 2, 3], -1), index([1], 5), index({"a": 1}, "a")
    (3, None, 1)
    """
    if subject is None or position is None:
        return None
    if type(subject) is list:
        if type(position) is not int:
            raise TypeMismatch(f"A list is indexed by an integer, not {type_name(position)}.")
        return subject[position] if -len(subject) <= position < len(subject) else None
    if type(subject) is dict:
        if type(position) is not str:
            raise TypeMismatch(
                f"A map is indexed by a string, not {type_name(position)}.", detail="MapElementAccessByNonString"
            )
        return subject.get(position)
    raise TypeMismatch(f"{type_name(subject)} cannot be indexed.")


def slice_list(subject: Value, low: Value, high: Value, has_low: bool = True, has_high: bool = True) -> Value:
    """Evaluate ``subject[low..high]``. An omitted bound is open, and a null bound gives null."""
    if subject is None or (has_low and low is None) or (has_high and high is None):
        return None
    if type(subject) is Vector:  # clients that receive vectors as lists slice them
        subject = list(subject)
    if type(subject) is not list:
        raise TypeMismatch(f"{type_name(subject)} cannot be sliced.")
    for bound, present in ((low, has_low), (high, has_high)):
        if present and type(bound) is not int:
            raise TypeMismatch(f"A list is sliced by integers, not {type_name(bound)}.")
    return sliced_list(subject, slice(low if has_low else None, high if has_high else None))


# --- strings -----------------------------------------------------------------


def starts_with(a: Value, b: Value) -> Truth:
    """Evaluate ``a STARTS WITH b``; the result is null unless both are strings."""
    return a.startswith(b) if type(a) is str and type(b) is str else None


def ends_with(a: Value, b: Value) -> Truth:
    """Evaluate ``a ENDS WITH b``; the result is null unless both are strings."""
    return a.endswith(b) if type(a) is str and type(b) is str else None


def contains(a: Value, b: Value) -> Truth:
    """Evaluate ``a CONTAINS b``; the result is null unless both are strings."""
    if type(a) is not str or type(b) is not str:
        return None
    return b in a if len(a) <= CHARACTERS else strings.contains(a, b)


def matches(a: Value, pattern: Value) -> Truth:
    """Evaluate ``a =~ pattern``. The pattern must match the whole string."""
    if a is None or pattern is None:
        return None
    if type(pattern) is not str:
        raise TypeMismatch(f"A regular expression is a string, not {type_name(pattern)}.")
    return regex.compile_pattern(pattern).matches(a) if type(a) is str else None


# --- storable values ---------------------------------------------------------

_SCALARS: Final = frozenset(
    (bool, int, float, str, bytes, Date, LocalTime, Time, LocalDateTime, DateTime, Duration, Point, Vector)
)


def check_storable(value: Value, key: str | None = None) -> None:
    """Raise TypeMismatch unless ``value`` can be stored as property ``key``: a scalar or a homogeneous list."""
    kind = type(value)
    if kind in _SCALARS or value is None:
        return
    if kind is list:
        kinds = set(map(type, value if len(value) <= ITEMS else paced(value)))
        if kinds <= _SCALARS and (len(kinds) <= 1 or kinds <= _NUMBERS):
            return
        what = "a list of mixed types or with nulls, lists or maps inside"
    else:
        what = type_name(value)
    subject = "A property" if key is None else f"The property `{key}`"
    hint = "Flatten it into several properties, or store it as JSON text." if kind in (dict, list) else None
    raise TypeMismatch(f"{subject} cannot hold {what}.", detail="InvalidPropertyType", hint=hint)
