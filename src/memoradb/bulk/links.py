"""Decide how ordinary tables form a graph: their keys, the ends of relationships, and foreign keys.

It works on headers alone, so CSV files and typed tables share it. A plain table's id space is named after its labels.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, Final

import numpy as np

from memoradb.core.errors import ArgumentError, ConfigurationError

from .header import IGNORED, Field, Header, Role, check_header
from .ids import ANY_SPACE, IdMap
from .rows import NodeRows, RelationshipRows

_ENDS: Final = (Role.START_ID, Role.END_ID)
_USUAL_ENDS: Final = (("source", "target"), ("from", "to"), ("src", "dst"), ("start", "end"), ("subject", "object"))
_USUAL_TYPES: Final = ("rel_type", "relationship", "relation", "predicate", "type", "TYPE")


@dataclass(frozen=True, slots=True)
class Links:
    """The ``key``, ``source``, ``target`` and ``foreign_keys`` of ``import_csv``, and the id spaces of ``match``."""

    keys: Sequence[str] = ()
    sources: Sequence[str] = ()
    targets: Sequence[str] = ()
    foreign_keys: Sequence[str] = ()
    matched: Sequence[str] = ()

    def identity(self) -> list[object]:
        """Return what these options add to the identity of an import."""
        given: list[object] = [self.keys, self.sources, self.targets, self.foreign_keys]
        return given if any(given) else []


NO_LINKS: Final = Links()


def link(headers: Sequence[Header], links: Links, note: Callable[[str], None], all_keyed: bool = False) -> list[Header]:
    """Complete the headers in place, and return them with one more for each foreign key.

    With ``all_keyed``, even a table of nodes that nothing refers to gets a key.

    Raises:
        ArgumentError, ConfigurationError: a header is invalid, or the options do not fit the files.
    """
    given_twice = {h.where for h in headers if h.relationships and not h.is_reread}
    headers = [h for h in headers if not (h.is_reread and h.where in given_twice)]
    linker = _Linker([h for h in headers if not h.relationships], links, note)
    relationships = [h for h in headers if h.relationships]
    plain = [h for h in relationships if any(h.place(role) is None for role in _ENDS)]
    if (links.sources or links.targets) and not plain:
        raise ConfigurationError("--from and --to are for files of relationships without :START_ID and :END_ID.")
    groups = list(dict.fromkeys((h.where, h.names) for h in plain))
    for header in relationships:
        for side, (role, given) in enumerate(zip(_ENDS, (links.sources, links.targets), strict=True)):
            if (place := header.place(role)) is not None:
                linker.follow(header, place)
            elif len(given) == len(groups) and not any("=" in option for option in given):
                linker.choose_end(header, side, [given[groups.index((header.where, header.names))]])
            else:
                linker.choose_end(header, side, given)
        if header in plain and not header.names and header.place(Role.TYPE) is None:
            if name := next((name for name in _USUAL_TYPES if name in header.columns), None):
                header.fields[header.columns.index(name)] = Field(name, Role.TYPE)
                note(f"{header.where}: `{name}` is the type of the relationships")
    for header in headers:
        check_header(header)
    if all_keyed:
        linker.use(ANY_SPACE)
    elif not relationships and not links.foreign_keys:
        linker.suggest_foreign_keys()
    return [*headers, *(header for option in links.foreign_keys for header in linker.foreign_key(option))]


class LinkedSource(ABC):
    """The part of an import ``Source`` that CSV files and typed tables share."""

    _headers: list[Header]

    @abstractmethod
    def _parts(self, header: Header) -> Iterator[Any]:
        """Yield the parts of one file."""

    def nodes(self) -> Iterator[NodeRows]:
        """Yield the node parts."""
        _check_spaces(self._headers, self._all_parts(relationships=False))
        return self._all_parts(relationships=False)

    def relationships(self) -> Iterator[RelationshipRows]:
        """Yield the relationship parts."""
        return self._all_parts(relationships=True)

    def _all_parts(self, relationships: bool) -> Iterator[Any]:
        return chain.from_iterable(self._parts(h) for h in self._headers if h.relationships == relationships)


def _check_spaces(headers: Sequence[Header], nodes: Iterable[NodeRows]) -> None:
    """If an end may have any label, read the nodes and raise ``ArgumentError`` if two labels share an id."""
    unclear = next(((h, one) for h in headers for one in h.fields if one.space == ANY_SPACE), None)
    if unclear is None:
        return
    spaces: dict[str, IdMap] = {}
    for rows in nodes:
        if rows.keys is not None:
            for name, ids in spaces.items():
                if name != rows.space and (ids.find(rows.keys) >= 0).any():
                    raise _unclear(*unclear, [name, rows.space])
            spaces.setdefault(rows.space, IdMap()).add(rows.keys, np.zeros(rows.count, np.int64))


class _Linker:
    """Resolves columns to id spaces. A plain table gets a key only when one is given or something refers to it."""

    def __init__(self, nodes: list[Header], links: Links, note: Callable[[str], None]) -> None:
        self._nodes, self._matched, self._note = nodes, links.matched, note
        self._spaces = list(dict.fromkeys((*map(_space, nodes), *links.matched)))
        for option in sorted(links.keys, key=lambda option: "=" not in option):
            label, _, column = option.rpartition("=")
            tables = self._labelled(label) if label else [h for h in nodes if _find(h, column) is not None] or nodes
            for header in tables:
                if _key(header) is None:
                    self._set_key(header, _require(header, column))

    def _labelled(self, label: str) -> list[Header]:
        if found := [h for h in self._nodes if label in (*h.names, _space(h))]:
            return found
        raise ArgumentError(
            f"No file of nodes has the label `{label}`.",
            hint=f"Add --nodes {label}=FILE, or refer to existing nodes with --match {label}={label}.PROPERTY.",
        )

    def _set_key(self, header: Header, place: int) -> None:
        one, space = header.fields[place], _space(header)
        is_stored = one.role is Role.PROPERTY
        header.fields[place] = replace(one, key_of=space) if is_stored else Field("", Role.ID, space=space)
        self._note(f"{header.where}: `{one.name or place + 1}` identifies the nodes (--key sets this)")

    def use(self, space: str) -> str:
        """Give every table of a space a key, and return the space."""
        for header in self._nodes:
            if space in (ANY_SPACE, _space(header)) and _key(header) is None:
                self._set_key(header, _likely_key(header))
        return space

    def _space_of(self, label: str) -> str:
        return self.use(label if label in self._spaces else _space(self._labelled(label)[0]))

    def _named_by(self, column: str) -> set[str]:
        """Return the spaces whose label or key a column name such as ``customer_id`` contains."""
        name, stem = _plain(column), re.sub(r"\d?(id|key|name)?\d?$", "", _plain(column))
        labelled = {_space(h) for h in self._nodes if {stem, stem + "s"} & set(map(_plain, h.names))}
        keyed = {_space(h) for h in self._nodes if name != "id" and name == _plain(h.fields[_likely_key(h)].name)}
        return (labelled | {space for space in self._matched if _plain(space) == stem} or keyed) if name else set()

    def _infer(self, header: Header, end: Field) -> str:
        found = self._named_by(end.name) or set(self._spaces)
        if len(found) == 1:
            return self.use(found.pop())
        if not found:
            raise ArgumentError(
                f"{header.where}: there are no nodes for `{end.name}` to refer to.",
                hint="Add --nodes LABEL=FILE, or refer to existing nodes with --match LABEL=LABEL.PROPERTY.",
            )
        if self._matched:
            raise _unclear(header, end, sorted(found))
        return self.use(ANY_SPACE)

    def follow(self, header: Header, place: int) -> None:
        """Let an annotated end refer to plain tables, unless its space is declared elsewhere."""
        end = header.fields[place]
        declared = [*self._matched, *(_space(h) for h in self._nodes if h.place(Role.ID) is not None)]
        if self._nodes and not end.space and not declared:
            header.fields[place] = replace(end, space=self._infer(header, end))
        elif end.space not in declared:
            self.use(end.space)

    def choose_end(self, header: Header, side: int, options: Sequence[str]) -> None:
        """Make a column the start (side 0) or the end, as one of the options says or else by its name."""
        split = [option.rpartition("=")[::2] for option in options]
        own = [end for type, end in split if type in header.names] or [end for type, end in split if not type]
        if own:
            ends = [end.partition(":")[::2] for end in own]
            column, label = next((end for end in ends if _find(header, end[0]) is not None), ends[0])
            place = _require(header, column)
        elif usual := self._usual_ends(header):
            place, label = usual[side], ""
        else:
            return
        end = Field(header.fields[place].name, _ENDS[side])
        space = self._space_of(label) if label else self._infer(header, end)
        header.fields[place] = replace(end, space=space)
        among = "" if space in ("", ANY_SPACE) else f", a node of `{space}`"
        self._note(f"{header.where}: `{end.name}` is the {('start', 'end')[side]}{among}")

    def _usual_ends(self, header: Header) -> Sequence[int]:
        referring = [i for i, one in enumerate(header.fields) if len(self._named_by(one.name)) == 1]
        names = [re.sub("node|id", "", _plain(one.name)) for one in header.fields]
        pairs = [[names.index(name) for name in pair] for pair in _USUAL_ENDS if set(pair) <= set(names)]
        return referring if len(referring) == 2 else pairs[0] if pairs else ()

    def foreign_key(self, option: str) -> Iterator[Header]:
        """Yield the headers that read a foreign key's tables again, as relationships."""
        found = re.fullmatch(r"([^=]+)=([^.]+)\.(.+):([^:]+)", option)
        if found is None:
            raise ConfigurationError(f"{option!r} is not a foreign key; write TYPE=LABEL.COLUMN:LABEL.")
        type, label, column, target = found.groups()
        for header in self._labelled(label):
            space, place = self.use(_space(header)), _require(header, column)
            fields, key = [IGNORED] * len(header.fields), _likely_key(header)
            fields[key] = Field("", Role.START_ID, space=space)
            fields[place] = Field(column, Role.END_ID, space=self._space_of(target), selects=True)
            fields[key] = replace(fields[key], key_of=space)
            yield replace(header, names=(type,), relationships=True, fields=fields, is_reread=True)

    def suggest_foreign_keys(self) -> None:
        """Note the columns that seem to refer to another table."""
        for header in self._nodes:
            for one in header.fields:
                if header.names and one.is_guessed and _plain(one.name).endswith("id"):
                    for space in sorted(self._named_by(one.name) - {_space(header), ""}):
                        option = f"HAS_{_referent(one.name, space)}={header.names[0]}.{one.name}:{space}"
                        self._note(
                            f"{header.where}: for relationships from `{one.name}`, import into a new directory with "
                            f'--foreign-key "{option}"; importing into this one again doubles the rows'
                        )


def _referent(column: str, space: str) -> str:
    """Name the one thing that a column refers to. The label of its table is often a plural.

    >>> _referent("customer_id", "Customers"), _referent("CategoryID", "Categories"), _referent("pid", "Person")
    ('CUSTOMER', 'CATEGORY', 'PERSON')
    """
    words = re.findall(r"[^\W_]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", column))
    return ("_".join(words[:-1]) or space).upper()


def _plain(name: str) -> str:
    return re.sub(r"[\W_]", "", name).lower()


def _space(header: Header) -> str:
    place = header.place(Role.ID)
    return ":".join(header.names) if place is None else header.fields[place].space


def _key(header: Header) -> int | None:
    return next((i for i, one in enumerate(header.fields) if one.role is Role.ID or one.key_of is not None), None)


def _likely_key(header: Header) -> int:
    """Return the key, or else the column with a key's usual name, or else the first that is stored."""
    stems = ("", *header.names, *(label.removesuffix("s") for label in header.names), "node", "uu")
    stored = (i for i, one in enumerate(header.fields) if one.role is Role.PROPERTY)
    return next(i for i in (_key(header), *(_find(header, f"{s}id") for s in stems), *stored, 0) if i is not None)


def _find(header: Header, column: str) -> int | None:
    """Find a column by its name, by a similar spelling, or by its one-based position."""
    free = [(i, one.name) for i, one in enumerate(header.fields) if one.role not in _ENDS]
    found = [i for i, name in free if name == column] or [i for i, name in free if _plain(name) == _plain(column)]
    return next(iter(found or [i for i, _ in free if str(i + 1) == column]), None)


def _require(header: Header, column: str) -> int:
    place = _find(header, column)
    if place is None:
        raise ArgumentError(f"{header.at}: there is no column `{column}`; found {header.shown}.")
    return place


def _unclear(header: Header, end: Field, spaces: Sequence[str]) -> ArgumentError:
    option = "--from" if end.role is Role.START_ID else "--to"
    way = f'{option} "{end.name}:{spaces[0]}"' if end.name else f":{end.role.value}({spaces[0]})"
    return ArgumentError(
        f"{header.where}: the ids in `{end.name or end.role.value}` could be those of {' or '.join(spaces)}.",
        hint=f"Name the label, as in {way}.",
    )
