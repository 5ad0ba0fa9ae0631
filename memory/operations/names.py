"""``join_names`` and ``split_name``: say which names stand for one entity."""

from __future__ import annotations

from typing import Annotated, Final

from memoradb.core.errors import ArgumentError, EntityNotFound

from ..call import Call
from ..graph.facts import settle_again, topics_about
from ..graph.names import SELF, USER, Names, key_of
from ..graph.writes import Writes
from ..operation import Written, operation
from .curate import Reason

NAMES_MAX: Final = 100
"""The most names of one entity. Each lists all the others."""
_SET: Final = "UNWIND $rows AS row MATCH (e:Entity {key: row.key}) SET e.aliases = row.aliases"


class Named(Written):
    """The result of ``join_names`` and ``split_name``."""

    names: Annotated[list[str], "The names that now stand for the entity."]


@operation(writes=True)
def join_names(
    call: Call,
    name: Annotated[str, "The name of a person, place or thing, such as Robert."],
    other: Annotated[str, "Another name for it, such as Bob."],
    *,
    reason: Reason = None,
) -> Named:
    """Make two names stand for one entity, in all spaces. Their facts then have one subject."""
    known, writes = Names(call), Writes(call)
    for one in (name, other):
        if not one.strip():
            raise ArgumentError("A name cannot be empty.")
        if key_of(one) in SELF:
            raise ArgumentError(f"`{one}` stands for whoever speaks.", hint="Use the speaker's name, or `user`.")
    given = [known.meant(one, {}) for one in (name, other)]
    if not any(map(known.entity, given)):
        raise EntityNotFound(f"Nothing is remembered about `{name}` or `{other}`.", hint="`topics` lists the names.")
    group = [one for start in given for one in known.same(start) if one in given or known.entity(one)]
    group += [alias for one in group for alias in (known.entity(one) or ("", []))[1]]  # those without an entity
    names = list(dict.fromkeys(map(writes.spelled, group)))
    if len(names) > NAMES_MAX:
        raise ArgumentError(f"An entity has at most {NAMES_MAX} names; this one would have {len(names)}.")
    writes.write()
    _regroup(call, known, names)
    return Named(names)


@operation(writes=True)
def split_name(call: Call, name: Annotated[str, "A name that was joined."], *, reason: Reason = None) -> Named:
    """Make a name stand for an entity of its own again, with the memories that were stored about it."""
    known = Names(call)
    names = [one for one in known.same(name) if key_of(one) not in USER or known.entity(one)]
    if not any(map(known.entity, names)):
        raise EntityNotFound(f"Nothing is remembered about `{name}`.", hint="`topics` lists the names.")
    keys = USER if key_of(name) in USER else (key_of(name),)
    own = [one for one in names if key_of(one) in keys]
    _regroup(call, known, own, [one for one in names if one not in own])
    return Named(own)


def _regroup(call: Call, known: Names, *groups: list[str]) -> None:
    """Make each group of names one entity, and recompute the validity of their facts."""
    aliases = {name: sorted({*group} - {name}) for group in groups for name in group}
    changed = [name for name in aliases if aliases[name] != sorted((known.entity(name) or ("", []))[1])]
    if changed:
        call.rows(_SET, rows=[{"key": key_of(name), "aliases": aliases[name] or None} for name in changed])
        settle_again(call, topics_about(call, changed))
