"""Questions about hubs that were not read before, for ``bench against``.

    make bench-against COMMIT=main ONLY=sets-once

Each run reopens the database, and first asks about other tags, so that the plan is cached but no bitmap of its hubs.
"""

from __future__ import annotations

import shutil
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Final

import memoradb
from bench.against.runner import Run, Stores, Workload

from .repeated import recipe
from .statements import LARGEST, MIDDLE, STATEMENTS

SHAPES: Final = {"large tags": LARGEST, "medium tags": MIDDLE}


def workload(stores: Stores, scale: float) -> Workload:
    copy = shutil.copytree(stores.original(*recipe("hubs", scale)), stores.scratch / "reopened")

    @contextmanager
    def prepared(tags: Mapping[str, int], text: str) -> Generator[Run]:
        with memoradb.open(copy, durability="relaxed") as database:
            database.execute("CALL db.awaitIndexes()")
            for offset in (3, 6):  # the first run can lead to a new plan
                database.execute(text, {name: tag + offset for name, tag in tags.items()})
            yield lambda: database.execute(text, tags, timeout_ms=stores.timeout_ms).rows

    statements = {}
    for shape, tags in SHAPES.items():
        statements |= {f"{shape}: {each.name}": partial(prepared, tags, each.cypher) for each in STATEMENTS}
    return Workload(statements, short_ms=0.001)  # no statement counts as short, so a sample is one run
