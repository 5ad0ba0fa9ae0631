"""``projects``, ``rename_project`` and ``move``. Models get no tools for them."""

from __future__ import annotations

from typing import Annotated, Any, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DateTime
from memoradb.memql.syntax.suggest import did_you_mean

from ..call import Call
from ..editing.stored_memory import StoredMemory
from ..graph.projects import LABEL, lead_to, present_name
from ..graph.spaces import IN_SPACES, around, stored, written
from ..local_time import local
from ..model.changing import Edit
from ..model.status import has_status
from ..operation import Written, operation
from ..operation_result import OperationResult
from ..schema import IS_MEMORY
from .curate import Ids, Reason

_COUNTS: Final = f"""\
MATCH (m:Memory) WHERE m.project >= '' AND {IS_MEMORY}
RETURN m.project AS name, count(CASE WHEN {{current}} THEN 1 END), max(m.at) AS last
ORDER BY last DESC, name"""
_ORIGINS: Final = f"MATCH (p:{LABEL}) WHERE p.project <> p.origin RETURN p.project, collect(DISTINCT p.origin)"
_SPACES: Final = "MATCH (m:Memory) WHERE m.project = $old RETURN DISTINCT coalesce(m.space, '')"


class Project(OperationResult, Struct):
    """A project."""

    name: Annotated[str, "Its name."]
    memories: Annotated[int, "Number of its current memories."]
    last: Annotated[DateTime | None, "The time of its latest memory."]
    origins: Annotated[list[str], "Its earlier names, which still lead to it."]


@operation(rows="projects")
def projects(call: Call) -> list[Project]:
    """List the projects of all spaces, the most recently used first."""
    origins = {row[0]: row[1] for row in call.rows(_ORIGINS)}
    return [
        Project(name, count, local(last, call.zone), origins=sorted(origins.get(name, ())))
        for name, count, last in call.rows(_COUNTS.format(current=has_status(call)))
    ]


class Moved(Written):
    """The result of ``move`` and ``rename_project``."""

    project: Annotated[str | None, "The project that the memories are in now; none if they apply to all projects."]
    moved: Annotated[int, "Number of memories that were elsewhere."]
    note: Annotated[str | None, "Present if `move` has begun a new project."] = None


@operation(writes=True)
def rename_project(
    call: Call,
    name: Annotated[str, "The project's name."],
    to: Annotated[str, "Its new name. If another project has it, the two become one."],
    *,
    reason: Reason = None,
) -> Moved:
    """Rename a project. Assistants that work in its repository go on finding it."""
    old, new = present_name(call, name), present_name(call, to.strip())
    known = [one.name for one in projects.function(call)]
    if old not in known:
        hint = did_you_mean(name, known) or "`projects` lists them."
        raise ArgumentError(f"There is no project `{name}`.", hint=hint)
    if not new:
        raise ArgumentError("A project needs a name.", hint="`move` makes memories apply to all projects.")
    new = to.strip() if new == old else new  # an earlier name is taken again
    rights, spaces = call.context.caller.spaces, [space for (space,) in call.rows(_SPACES, old=old)]
    spaces = [space for space in spaces if rights is None or space in rights.write] or [written(call, str(spaces[0]))]
    for space in dict.fromkeys(around(call, space) for space in spaces):
        lead_to(call, old, new, stored(call, space))
    return _move(call, f"MATCH (m:Memory) WHERE m.project = $old AND {IN_SPACES}", new, old=old, spaces=spaces)


@operation(writes=True)
def move(
    call: Call,
    ids: Ids,
    *,
    project: Annotated[str | None, "The project to move them to."] = None,
    everywhere: Annotated[bool, "Make them apply to all projects instead."] = False,
    reason: Reason = None,
) -> Moved:
    """Move memories to a project, or make them apply to all projects."""
    if bool(project) == everywhere:
        raise ArgumentError("`memory.move` needs either a `project` or `everywhere`.")
    for id in ids:
        StoredMemory(call, id).check(None, overrides_lock=not call.is_by_model)
    to, known = present_name(call, project), [one.name for one in projects.function(call)]
    moved = _move(call, "MATCH (m:Memory) WHERE m.id IN $ids", to, ids=list(ids))
    if to and to not in known:
        meant = next((f" Did you mean `{name}`?" for name in known if name.endswith(f"/{to}")), "")
        moved.note = f"`{to}` is a new project, which no repository leads to unless that is its name.{meant}"
    return moved


def _move(call: Call, match: str, to: str | None, **parameters: Any) -> Moved:
    elsewhere = f"{match} AND coalesce(m.project, '') <> coalesce($to, '') RETURN id(m)"
    rows: list[Any] = call.rows(elsewhere, to=to, **parameters)
    with Edit(call) as edit:
        edit.set({node: {"project": to} for (node,) in rows}, overrides_lock=True)
    return Moved(to, len(rows))
