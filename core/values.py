"""The Python types that represent MemQL values, inside the engine and in results.

=================  =====================================  ==========================================
MemQL              in the engine                          in results
=================  =====================================  ==========================================
NULL               ``None``                               the same
BOOLEAN            ``bool``                               the same
INTEGER            ``int`` within 64 bits                 the same
FLOAT              ``float``                              the same
STRING             ``str``                                the same
BYTES              ``bytes``                              the same
LIST, MAP          ``list``, ``dict[str, Value]``         the same
temporal           the classes of ``core.temporal``       the same (``str()`` is toString)
POINT, VECTOR      the classes of ``core.scalars``        the same
NODE               ``NodeRef`` (a slot)                   ``Node`` (id, labels, properties)
RELATIONSHIP       ``RelationshipRef`` (a slot)           ``Relationship``
PATH               ``PathRef`` (slots)                    ``Path``
=================  =====================================  ==========================================

A *slot* is an element's dense array index, assigned in apply order; it never leaves the engine. An *id* is the
element's public identity and is never reused. References are materialised once, at the result cursor.

The engine shares lists and maps freely, since it never modifies a value. A user's code gets and gives only copies:
see ``memql.parameters`` and ``memql.exec.runtime.materialise``.
"""

from __future__ import annotations

from collections.abc import ItemsView, Iterable, KeysView
from enum import Enum
from itertools import repeat
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias

from msgspec import Struct

from .scalars.serializable import Serializable, is_read_by_pydantic

Value: TypeAlias = Any
"""Any MemQL value. A recursive union would be more precise, but would make type errors unreadable."""

INTEGER_MIN = -(2**63)
INTEGER_MAX = 2**63 - 1


def unshare_properties(maps: Iterable[dict[str, Value]]) -> None:
    """Replace the lists in newly built maps of stored properties with copies, which a user's code may modify.

    A flat list is the only mutable value that a property can hold.
    """
    for properties in maps:
        for key in properties:
            if type(properties[key]) is list:
                properties[key] = properties[key][:]


class Element(Enum):
    """The kind of graph element: node or relationship."""

    NODE = "NODE"
    RELATIONSHIP = "RELATIONSHIP"

    __hash__ = object.__hash__  # members are singletons; Enum.__hash__ costs a Python call per lookup


class NodeRef(Struct, frozen=True, gc=False):
    """An internal reference to a node by its slot in the current snapshot or overlay."""

    slot: int


class RelationshipRef(Struct, frozen=True, gc=False):
    """An internal reference to a relationship by its slot."""

    slot: int


class PathRef(Struct, frozen=True, gc=False):
    """An internal reference to a path: node slots n0..nk and relationship slots r1..rk."""

    nodes: tuple[int, ...]
    relationships: tuple[int, ...]


class _Element(Serializable, Struct, frozen=True, gc=False):
    """Base class of nodes and relationships. They compare and hash by id, and give their properties like a dictionary.

    They have no length, because an element without properties would then be false, and cannot be iterated, because
    pandas would then take each for a row. Each subclass declares ``properties``, at its place in the constructor.
    """

    id: int

    def __eq__(self, other: object) -> bool:
        return other.id == self.id if type(other) is type(self) else NotImplemented

    __ne__ = object.__ne__  # Struct's own would ignore __eq__

    def __hash__(self) -> int:
        return hash(self.id)

    def __getitem__(self: Any, key: str) -> Value:
        return self.properties[key]

    def __contains__(self: Any, key: object) -> bool:
        return key in self.properties

    __iter__ = None

    def get(self: Any, key: str, default: Value = None) -> Value:
        """Return the property ``key``, or ``default`` if it is missing."""
        return self.properties.get(key, default)

    def keys(self: Any) -> KeysView[str]:
        """Return the names of the properties."""
        return self.properties.keys()

    def items(self: Any) -> ItemsView[str, Value]:
        """Return the names of the properties with their values."""
        return self.properties.items()

    def _for_json(self: Any) -> dict[str, Value]:
        return self.properties

    if not TYPE_CHECKING:  # or any attribute would pass the type checker

        def __getattr__(self, name):
            """Give Pydantic the properties. It would otherwise fill a response with the defaults of the model."""
            if name not in self.__struct_fields__ and name in self.properties and is_read_by_pydantic():
                # For a property such as ``id``, it would get the element's own member without asking here.
                if hidden := [key for key in self.properties if hasattr(type(self), key)]:
                    raise TypeError(f"Pydantic cannot read the property `{hidden[0]}`. Pass dict(element) instead.")
                return self.properties[name]
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}", name=name, obj=self)


class Node(_Element, frozen=True, gc=False):
    """A node in a query result. It is a copy rather than a live view, and compares by id."""

    labels: tuple[str, ...] = ()
    properties: dict[str, Value] = {}
    element_id: str = ""


class Relationship(_Element, frozen=True, gc=False):
    """A relationship in a query result; ``start`` and ``end`` are node ids."""

    type: str = ""
    start: int = -1
    end: int = -1
    properties: dict[str, Value] = {}
    element_id: str = ""


class PathSource(Protocol):
    """Immutable columnar storage from which result paths are materialised on demand."""

    def path_length(self, row: int) -> int:
        """Return the number of relationships of the path in ``row``."""
        ...

    def path_elements(self, row: int) -> tuple[tuple[Node, ...], tuple[Relationship, ...]]:
        """Return the nodes and relationships of the path in ``row``."""
        ...


class _PathType(type(Struct)):
    """Metaclass that makes ``match`` destructure a path by its public properties instead of its fields."""

    __match_args__ = property(lambda _: ("nodes", "relationships"))  # pyright: ignore[reportAssignmentType]


class Path(Serializable, Struct, frozen=True, eq=False, gc=False, metaclass=_PathType):
    """An immutable path in a query result: nodes n0..nk and relationships r1..rk.

    In large results, a path's elements are created on first access. Paths are not tracked by the garbage collector,
    which would otherwise scan all of them repeatedly.

    >>> path = Path((Node(1), Node(2)), (Relationship(7, "KNOWS", 1, 2),))
    >>> len(path), path.nodes[1].id, path == Path((Node(1), Node(2)), (Relationship(7),))
    (1, 2, True)
    """

    _nodes: tuple[Node, ...] | PathSource
    """The nodes, or the source of a lazily materialised path."""
    _relationships: tuple[Relationship, ...] | int
    """The relationships, or the path's row in its source."""

    @staticmethod
    def each_of(source: PathSource, count: int) -> list[Path]:
        """Return lazy paths for the first ``count`` rows of ``source``."""
        return list(map(Path, repeat(source), range(count)))

    def _whole(self) -> tuple[tuple[Node, ...], tuple[Relationship, ...]]:
        nodes, relationships = self._nodes, self._relationships
        return nodes.path_elements(relationships) if isinstance(relationships, int) else (nodes, relationships)  # pyright: ignore

    @property
    def nodes(self) -> tuple[Node, ...]:
        """The nodes in path order."""
        return self._whole()[0]

    @property
    def relationships(self) -> tuple[Relationship, ...]:
        """The relationships in path order; there is one fewer than nodes."""
        return self._whole()[1]

    def __len__(self) -> int:
        nodes, relationships = self._nodes, self._relationships
        return nodes.path_length(relationships) if isinstance(relationships, int) else len(relationships)  # pyright: ignore

    def __eq__(self, other: object) -> bool:
        return self._whole() == other._whole() if isinstance(other, Path) else NotImplemented

    def __hash__(self) -> int:
        return hash(self._whole())

    def _for_json(self) -> dict[str, Value]:
        nodes, relationships = self._whole()
        return {"nodes": list(nodes), "relationships": list(relationships)}

    def __repr__(self) -> str:
        return f"Path({self.nodes!r}, {self.relationships!r})"

    def __reduce__(self) -> tuple[type[Path], tuple[tuple[Node, ...], tuple[Relationship, ...]]]:
        return Path, self._whole()
