"""The spaces that an operation reads and writes, and the space of the nodes around a memory.

In a list of spaces, the default one is the empty string. These functions only choose spaces and explain refusals;
``storage.guard`` enforces the caller's rights.

For a restricted caller, the change feed shows a node that moves into or out of its spaces as created or deleted, and
``functional`` on ``store`` declares nothing beyond that call. ``based_on`` and ``relates`` may point into any space
that the caller reads, but ``supersedes`` and ``contradicts`` never cross spaces.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated, Final

from memoradb.core.caller import outside_spaces
from memoradb.core.spaces import ALL

from ..call import Call

Searched = Annotated[str | None, "The space to search. By default your own spaces, or else memories without one."]
Further = Annotated[list[str] | str | None, "Several spaces to search together."]

IN_SPACES: Final = "coalesce(m.space, '') IN $spaces"
"""The MemQL predicate on ``m`` for the result of ``searched``."""
_USED: Final = "MATCH (m:Memory) RETURN DISTINCT coalesce(m.space, '')"


def is_limited(call: Call) -> bool:
    """Return whether some spaces are hidden from the caller."""
    return (rights := call.context.caller.spaces) is not None and rights.read != ALL


def searched(call: Call, space: str | None, others: Iterable[str] | None = None) -> list[str]:
    """Return the spaces that a read names. If it names none: all of a limited caller's, or else the home space."""
    rights = call.context.caller.spaces
    if space is not None or others is not None:
        named: list[str] = [*([] if space is None else [space]), *(others or ())]
        return [name for name in dict.fromkeys(named) if rights is None or name in rights.read]
    if rights is None or rights.read == ALL:
        return [rights.home if rights else ""]
    names = [name for (name,) in call.rows(_USED)] if rights.read.is_all_but else rights.read.names
    return sorted(name for name in names if isinstance(name, str))


def condition_of(spaces: list[str]) -> str:
    """Return ``IN_SPACES`` in its fastest form for these spaces."""
    if spaces == [""]:
        return "(m.space IS NULL OR m.space = '')"
    return IN_SPACES if "" in spaces else "m.space IN $spaces"


def written(call: Call, space: str | None) -> str | None:
    """Return the space that a write names, or else the caller's home. Raise an error if it may not write there."""
    if (rights := call.context.caller.spaces) is None:
        return space
    name = rights.home if space is None else space
    if name not in rights.write:
        own = ", ".join(f"`{one}`" for one in sorted(rights.write.names))
        hint = f"It may write in {own}." if own and not rights.write.is_all_but else None
        raise outside_spaces(f"write in {f'the space `{name}`' if name else 'the default space'}", hint)
    return stored(call, name)


def stored(call: Call, space: str | None) -> str | None:
    """Return the property ``space`` of a new node. The guard would move one without it to the caller's home."""
    return space or ("" if (rights := call.context.caller.spaces) and rights.home else None)


def around(call: Call, space: object) -> str:
    """Return the space of the sessions and entities of a memory in ``space``: its own, unless all still share them."""
    return space if isinstance(space, str) and space and not call.shares_nodes else ""


def in_space(variable: str, space: str | bool | None) -> str:
    """Return the MemQL predicate for a node in the space ``$space``, in the form that an index can serve."""
    return f"{variable}.space = $space" if space else f"coalesce({variable}.space, '') = ''"
