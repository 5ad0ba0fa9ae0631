"""``join_names`` and ``split_name``: say which names stand for one topic."""

from __future__ import annotations

from typing import Annotated, Final

from memoradb.core.errors import ArgumentError, EntityNotFound

from ..call import Call
from ..graph.facts import topics_about
from ..graph.names import SELF, USER, Names, key_of, spaces_naming
from ..graph.spaces import around, in_space, is_limited, written
from ..graph.writes import Writes
from ..model.changing import settle
from ..operation import Written, operation
from .curate import Reason

NAMES_MAX: Final = 100
"""The most names of one entity. Each lists all the others."""
_SET: Final = "UNWIND $rows AS row MATCH (e:Entity {{key: row.key}}) WHERE {} SET e.aliases = row.aliases"

_Space = Annotated[str | None, "Only in this space. By default in your own, or else in all that use the name."]


class Named(Written):
    """The result of ``join_names`` and ``split_name``."""

    names: Annotated[list[str], "The names that now stand for the entity."]


@operation(writes=True)
def join_names(
    call: Call,
    name: Annotated[str, "The name of a person, place or thing, such as Robert."],
    other: Annotated[str, "Another name for it, such as Bob."],
    *,
    space: _Space = None,
    reason: Reason = None,
) -> Named:
    """Make two names stand for one topic. Their facts then have one subject."""
    for one in (name, other):
        if not one.strip():
            raise ArgumentError("A name cannot be empty.")
        if key_of(one) in SELF:
            raise ArgumentError(f"`{one}` stands for the speaker.", hint="Use the speaker's name, or `user`.")
    return Named(
        list(dict.fromkeys(one for own in _spaces(call, space, name, other) for one in _join(call, own, name, other)))
    )


def _spaces(call: Call, space: str | None, *names: str) -> list[str]:
    """Return the spaces in which to change names, or raise ``EntityNotFound``."""
    found = spaces_naming(call, *names)
    if space is not None or is_limited(call):
        found = [own for own in [around(call, written(call, space))] if own in found]
    if not found:
        raise EntityNotFound(f"Nothing is remembered about `{'` or `'.join(names)}`.", hint="`topics` lists the names.")
    return found


def _join(call: Call, space: str, *pair: str) -> list[str]:
    known, writes = Names(call, space), Writes(call)
    given = [known.meant(one, {}) for one in pair]
    group = [one for start in given for one in known.same(start) if one in given or known.entity(one)]
    group += [alias for one in group for alias in (known.entity(one) or ("", []))[1]]  # those without an entity
    names = list(dict.fromkeys(writes.spelled(one, space) for one in group))
    if len(names) > NAMES_MAX:
        raise ArgumentError(f"An entity has at most {NAMES_MAX} names; this one would have {len(names)}.")
    writes.write()
    _regroup(call, space, known, names)
    return names


@operation(writes=True)
def split_name(
    call: Call, name: Annotated[str, "A name that was joined."], *, space: _Space = None, reason: Reason = None
) -> Named:
    """Make a name stand for a topic of its own again, with the memories that were stored about it."""
    return Named(list(dict.fromkeys(one for own in _spaces(call, space, name) for one in _split(call, own, name))))


def _split(call: Call, space: str, name: str) -> list[str]:
    known = Names(call, space)
    names = [one for one in known.same(name) if key_of(one) not in USER or known.entity(one)]
    keys = USER if key_of(name) in USER else (key_of(name),)
    own = [one for one in names if key_of(one) in keys]
    _regroup(call, space, known, own, [one for one in names if one not in own])
    return own


def _regroup(call: Call, space: str, known: Names, *groups: list[str]) -> None:
    """Make each group of names one entity, and recompute the validity of their facts."""
    aliases = {name: sorted({*group} - {name}) for group in groups for name in group}
    changed = [name for name in aliases if aliases[name] != sorted((known.entity(name) or ("", []))[1])]
    if changed:
        rows = [{"key": key_of(name), "aliases": aliases[name] or None} for name in changed]
        call.rows(_SET.format(in_space("e", space)), rows=rows, space=space)
        settle(call, topics=topics_about(call, changed, space))
