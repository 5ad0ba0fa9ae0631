"""A header while its plan is being made: what the options and the guesses have decided about its columns so far."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields
from typing import Any

from ..mapping.header import Field, Header, Role
from ..readers.table import Table


@dataclass(frozen=True, slots=True)
class ChosenEnd(Field):
    """An endpoint that no header has declared like this."""

    creates_nodes: bool = False
    """Whether its id space has no table, so that its distinct values become the nodes."""
    is_fallback: bool = False
    """Whether it got its id space without an option or a header that names it."""


@dataclass(slots=True, eq=False)
class Draft[T = Table](Header[T]):
    """A copy of a header, whose fields get the roles that are chosen for them."""

    files: Sequence[Any] = ()
    """All files of its group."""
    key: int | None = None
    """The property that identifies the nodes of a plain table."""
    is_numbered: bool = False
    """Whether the nodes are identified by their rows."""
    other_label: str = ""
    """The label with or without the prefix that all tables share, whichever ``names`` does not have."""

    @property
    def key_place(self) -> int | None:
        """The position of the column that identifies the nodes, if there is one."""
        return self.place(Role.ID) if self.key is None else self.key

    def set_key(self, place: int) -> None:
        """Make a column identify the nodes of a plain table."""
        if self.fields[place].role is Role.PROPERTY:
            self.key = place
        else:
            self.fields[place] = Field("", Role.ID, space=self.id_space)


def draft_of[T](header: Header[T], files: Sequence[Any] = ()) -> Draft[T]:
    """Begin a draft. The header stays as it is."""
    draft = Draft[T](*(getattr(header, field.name) for field in fields(Header)), files=files)
    draft.fields = list(header.fields)
    return draft


def is_fallback(field: Field) -> bool:
    """Return whether an endpoint got its nodes for want of others."""
    return isinstance(field, ChosenEnd) and field.is_fallback


def creates_nodes(field: Field) -> bool:
    """Return whether an endpoint's values become nodes."""
    return isinstance(field, ChosenEnd) and field.creates_nodes
