"""An entry of a plan, bound to the columns of one table. ``binding`` makes these, and ``mapper`` applies them.

Columns are named by their position in the mapping's header. It lists those of the table, and then the members of the
nested array, if the entry has one.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Self

from ..readers.table import Form, Selection, Table, Wanted
from ..values.column_types import UNTYPED
from .header import Header, Role
from .nested_arrays import NestedArray
from .plan import Entry


@dataclass(frozen=True, slots=True)
class KeyColumns:
    """Nodes are identified by one column, or by several together."""

    space: str
    places: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class RowNumbers:
    """Nodes are identified by the positions of their rows."""

    space: str
    first: int
    """The id of the first row."""
    places: tuple[()] = ()


type NodeKey = KeyColumns | RowNumbers


@dataclass(frozen=True, slots=True, kw_only=True)
class Endpoint:
    """The columns that name the start or the end of each row's relationships."""

    name: str
    """What messages call these columns."""
    space: str
    places: tuple[int, ...]
    referred_places: tuple[int, ...] = ()
    """If the source has its own comparison of keys, the columns in which it gives the ids that ``places`` mean."""
    split: str = ""
    """The separator between several ids in one text."""
    is_optional: bool = False
    """Whether a row without an id makes no relationship, rather than being bad."""
    nulls: frozenset[str] = frozenset()
    """The texts that count as no id."""
    skips_unknown: bool = False
    """Whether rows that name no node are left out without being bad."""
    creates_nodes: bool = False
    """Whether the id space has no table, so that the distinct ids become its nodes."""


@dataclass(eq=False, kw_only=True)
class Mapping:
    """What the mappings of nodes and of relationships share."""

    entry: Entry
    header: Header
    """It has the roles and the names of properties that the entry gives. No other mapping has this object."""
    array: NestedArray | None = None
    """The array whose items take the place of the rows."""
    members: dict[int, str] = field(default_factory=dict)
    """The path of each member of those items."""
    has_chosen_columns: bool = False
    """Whether the entry lists its properties, so that what the table does not list is left out."""
    merges: bool = False
    """Whether rows with equal keys are one node. For a foreign key, this is said of its table."""
    selection: Selection = field(default_factory=dict)
    """What the reader is asked for. ``select`` sets it once the whole plan is bound."""

    @property
    def table(self) -> Table:
        """The table that is read."""
        return self.header.table

    @property
    def key(self) -> NodeKey | None:
        """What identifies the node of each row, if there is one."""
        raise NotImplementedError

    @property
    def endpoints(self) -> list[Endpoint]:
        """The endpoints that columns name."""
        return []

    @property
    def id_places(self) -> list[int]:
        """The columns whose values identify a row's node or an endpoint, once for each such use."""
        key_places = self.key.places if self.key else ()
        return [*key_places, *(place for endpoint in self.endpoints for place in endpoint.places)]

    @property
    def compared_places(self) -> set[int]:
        """The columns whose values are compared as ids in any way."""
        return set(self.id_places)

    def properties(self) -> Iterator[tuple[int, str]]:
        """Yield the position and the name of each column that is stored as it is."""
        for place, one in enumerate(self.header.fields):
            if one.role is Role.PROPERTY and not self._is_array(place):
                yield place, one.name

    def _is_array(self, place: int) -> bool:
        return self.array is not None and place == self.array.place

    def select(self, array_delimiter: str) -> None:
        """Work out the ``selection``: the columns of the table that are used, each in the cheapest form."""
        uses = Counter(self.id_places)
        compared = self.compared_places
        splits = {endpoint.places: endpoint.split for endpoint in self.endpoints}
        selection: dict[int, Wanted] = {}
        for place, one in enumerate(self.header.fields[: len(self.table.columns)]):
            name = one.name or f":{one.role.value}"
            if one.role is Role.LABEL:
                selection[place] = Wanted(Form.NAMES, name, separator=one.options.get("separator", array_delimiter))
            elif one.role is Role.TYPE:
                selection[place] = Wanted(Form.NAMES, name)
            elif one.role is Role.PROPERTY:
                # The JSON text of a list or map could pass for an id.
                form = Form.TREES if uses[place] or self._is_array(place) else Form.VALUES
                selection[place] = Wanted(
                    form, name, one.column_type, is_plain=one.is_guessed, is_compared=place in compared
                )
            elif uses[place]:
                separator = splits.get((place,), "") if uses[place] == 1 else ""  # another use needs the whole text
                selection[place] = Wanted(Form.IDS, name, UNTYPED, separator)
        for endpoint in self.endpoints:
            selection |= dict.fromkeys(endpoint.referred_places, Wanted(Form.IDS, endpoint.name))
        self.selection = selection

    def without_properties(self) -> Self:
        """Return a mapping that reads only what is needed to identify and link the nodes."""
        needed = {
            place: wanted
            for place, wanted in self.selection.items()
            if wanted.form is not Form.VALUES or wanted.is_compared
        }
        return self if len(needed) == len(self.selection) else replace(self, selection=needed)


@dataclass(eq=False, kw_only=True)
class NodeMapping(Mapping):
    """Each row is a node."""

    identity: NodeKey | None = None
    other_keys: dict[str, tuple[int, ...]] = field(default_factory=dict)
    """The further id spaces of the nodes, each with the columns of its ids. Unlike a key, they may be missing."""
    id_property: str | None = None
    """The property that also gets the id."""
    id_type: str = "string"
    """The type of a stored id, unless its column has the option ``id-type``."""

    @property
    def key(self) -> NodeKey | None:
        return self.identity

    @property
    def compared_places(self) -> set[int]:
        return set(self.id_places).union(*self.other_keys.values())


@dataclass(eq=False, kw_only=True)
class RelationshipMapping(Mapping):
    """Each row makes relationships: between two endpoints or, for a foreign key, from the row's own node."""

    start: Endpoint | NodeKey
    end: Endpoint
    is_reversed: bool = False

    @property
    def key(self) -> NodeKey | None:
        return None if isinstance(self.start, Endpoint) else self.start

    @property
    def endpoints(self) -> list[Endpoint]:
        return [self.start, self.end] if isinstance(self.start, Endpoint) else [self.end]
