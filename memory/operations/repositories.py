"""``follow_repository``: keep a project's memories when its repository gets another remote. Only hooks and MCP call it.

A graph note for each folder has the project and the first commit that were last seen there. It stays on this machine.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Annotated, Final

import msgspec

from ..call import Call
from ..distilling.settings import note
from ..graph.projects import lead_to, present_name, present_names, used_projects
from ..operation import Written, operation
from ..writing.lines import quoted, remark_line

_HAS_MEMORIES: Final = "MATCH (m:Memory) WHERE m.project = $project RETURN m.id LIMIT 1"


class _Seen(msgspec.Struct):
    project: str
    first_commit: str | None


class Followed(Written):
    """The result of ``follow_repository``."""

    text: Annotated[str, "What the model is told if the project may have had another name; else empty."]


@operation(writes=True, is_internal=True)
def follow_repository(
    call: Call,
    name: Annotated[str, "The name that the repository's remote gives its project."],
    folder: Annotated[str, "Its folder."],
    *,
    first_commit: Annotated[str | None, "Its first commit, if that is known."] = None,
) -> Followed:
    """Lead a repository's new name to the project that it had, if its first commit is the same."""
    if call.context.caller.spaces is not None:  # notes belong to no space
        return Followed("")
    key = f"memory.repository.{blake2b(ascii(folder).encode(), digest_size=12).hexdigest()}"
    seen = msgspec.json.decode(note(call, key) or "null", type=_Seen | None)
    project, former = present_name(call, name) or name, seen and present_name(call, seen.project)
    is_new = not call.rows(_HAS_MEMORIES, project=project)
    if seen and former and is_new and call.rows(_HAS_MEMORIES, project=former):
        if not (first_commit and seen.first_commit):
            return Followed(_hint(former, project))
        if first_commit == seen.first_commit:
            lead_to(call, name, former, None)
            project, is_new = former, False
    if not is_new and seen != (present := _Seen(project, first_commit or (seen and seen.first_commit))):
        call.context.writer.put_note(key, msgspec.json.encode(present).decode())
    if seen or not is_new:
        return Followed("")
    # Nothing was noted of this folder, but a repository keeps the end of its name when it moves to another owner.
    own = present_names(call, [name, folder])
    alike = (other for other in used_projects(call, [""]) if _end(other) == _end(name) and other not in own)
    return Followed(next((_hint(other, project) for other in alike), ""))


def _end(name: str) -> str:
    return name.replace("\\", "/").rpartition("/")[2].casefold()


def _hint(former: str, project: str) -> str:
    command = f"memoradb memory rename-project {quoted(former)} {quoted(project)}"
    return remark_line(f"nothing of this project; if it was renamed, tell the user to run: {command}")
