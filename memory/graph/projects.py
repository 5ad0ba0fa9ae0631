"""Projects keep one person's topics apart. A memory without one holds everywhere.

The hook and the MCP server name a project after its repository. A person may rename it, so a ``MemoryProject`` node
leads from that ``origin`` to the present name, its ``project``. Each space has its own; those of the default space
serve the others too.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated, Any, Final, cast

from ..call import Call
from ..inputs import Item
from .spaces import written

LABEL: Final = "MemoryProject"
Current = Annotated[
    list[str] | str | None, "The project being worked in, or its several names. Its memories come first."
]

PRESENT_NAMES: Final = (
    f"[name IN $origins | coalesce(COLLECT {{ MATCH (p:{LABEL} {{origin: name}}) RETURN p.project }}[0], name)]"
)
"""``present_names`` as an expression."""
_PROJECT: Final = "MATCH (m:Memory {id: $id}) RETURN m.project"
_NAME: Final = f"""\
MATCH (p:{LABEL} {{origin: $origin}})
WHERE p.project IS NOT NULL AND ($spaces IS NULL OR coalesce(p.space, '') IN $spaces + '')
RETURN p.project ORDER BY p.space"""


def present_name(call: Call, name: str | None, spaces: list[str] | None = None) -> str | None:
    """Return what a project is called now, in some spaces or in any."""
    if not name or LABEL not in call.context.view.labels():
        return name or None
    return next((now for (now,) in call.rows(_NAME, origin=name, spaces=spaces)), name)


def present_names(call: Call, names: Iterable[str] | None, spaces: list[str] | None = None) -> list[str]:
    """Return ``present_name`` of each."""
    return [now for name in names or () if (now := present_name(call, name, spaces))]


def placed(call: Call, item: Item) -> Item:
    """Return an item with the space and project that it goes into.

    Unless a model says otherwise, its correction goes where the outdated memory was, and its preference everywhere.
    """
    if (space := written(call, item.get("space"))) != item.get("space"):
        item = cast("Item", item | {"space": space})
    project, everywhere = item.get("project"), item.get("everywhere")
    if everywhere is None and call.is_by_model:
        outdated = item.get("supersedes")
        found = call.rows(_PROJECT, id=outdated[0]) if outdated else []
        project, everywhere = found[0][0] if found else project, not found and item.get("type") == "preference"
    if project is None and item.get("project") is None:
        return item
    moved: Any = item | {"project": None if everywhere else present_name(call, project, [space or ""])}
    return moved
