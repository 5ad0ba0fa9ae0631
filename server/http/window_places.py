"""What a hook would report of the place where its assistant works. The web UI knows only the project's name."""

from __future__ import annotations

import os
from typing import Final, TypedDict

from memoradb.core.host.folders import is_absolute
from memoradb.core.host.repository import SHARED_BRANCHES, Place, place_of

from ..session import Access

BRANCHES_MAX: Final = 100
"""The most branches that are offered, the latest first."""

_PROJECTS: Final = "CALL memory.projects() YIELD name, origins RETURN name, origins"
_BRANCHES: Final = f"""\
MATCH (m:Memory) WHERE m.project = $project AND m.branch >= '' AND m.branch <> 'HEAD'
WITH m.branch AS branch, max(m.at) AS last ORDER BY last DESC, branch LIMIT {BRANCHES_MAX} RETURN branch"""


class HookInputs(TypedDict):
    """The values of ``current_project`` and ``branch`` with which a hook asks for a briefing."""

    current_project: list[str]
    branches: list[str]
    """The choices, the likeliest first. A plain folder has only its path."""
    is_repository: bool


def hook_inputs(project: str, access: Access) -> HookInputs:
    """Return the inputs for a project: its names, the branch that is checked out, and those that were worked on."""
    place = _find_place(project, access)
    if not place.is_repository:
        return HookInputs(current_project=list(place.projects), branches=[place.branch], is_repository=False)
    branches = [place.branch] if place.branch and not place.has_unnamed_branch else []
    for branch in access.execute(_BRANCHES, {"project": project}).column("branch"):
        if branch not in branches and not is_absolute(branch):  # it may have been a plain folder before
            branches.append(branch)
    if SHARED_BRANCHES.isdisjoint(branches):
        branches.append("main")  # all shared branches get the same briefing
    return HookInputs(current_project=list(place.projects), branches=branches, is_repository=True)


def _find_place(project: str, access: Access) -> Place:
    """Return the place of the project's folder. A project without a known folder here counts as a repository."""
    if not access.session.caller.may_see_files:
        return Place((project,))
    origins: dict[str, list[str]] = dict(access.execute(_PROJECTS).rows)
    names = [project, *origins.get(project, ())]
    # A repository is named after its remote, but what was stored before it had one is under its folder.
    for folder in (*names, *origins):
        if os.path.isabs(folder) and os.path.isdir(folder):
            place = place_of(folder)
            if place.projects and (folder in names or place.project in names):
                return place
    return Place((project,))
