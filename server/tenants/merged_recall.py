"""Recall over several databases: ask each one as ``USE`` would, with the caller's rights there, and merge the hits.

Scores of two databases are not comparable, so hits are ordered by ``score * fit ** FIT_POWER``. With LoCoMo's sessions
spread over four databases, that finds 75.8 % of the evidence, against 77.5 % in one.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final, cast

from msgspec import structs

from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.memory.operation import OPTIONS
from memoradb.memory.operations.recall import recall
from memoradb.memql.result import StatementResult

from ..request import Request
from ..running.scheduler import Task

DATABASES_MAX: Final = 64
"""Databases in one recall. Each is opened for it."""

FIT_POWER: Final = 0.75
"""How much a database's ``fit`` counts beside a hit's score. Chosen on LoCoMo and BEAM, each cut in two ways."""

REVIEW_SECONDS: Final = 0.05
"""Interval at which a recall that waits notices its cancellation."""


def names_databases(request: Request) -> bool:
    """Return whether a request is the statement of ``recall``, with its option ``databases``."""
    options = request.text == recall.statement and request.parameters and request.parameters.get(OPTIONS)
    return isinstance(options, Mapping) and options.get("databases") is not None


async def recall_in_each(
    request: Request, task: Task, run: Callable[[Request], Awaitable[StatementResult]]
) -> StatementResult:
    """Return the best hits of all databases. If one fails, so does the recall: its hits may have been the best."""
    parameters = dict(request.parameters or {})
    options: dict[str, Any] = parameters[OPTIONS]
    given = recall.checked({"question": "", **{name: options.get(name) for name in ("databases", "limit", "skip")}})
    names, end = list(dict.fromkeys(given["databases"])), given["skip"] + given["limit"]
    if not 0 < len(names) <= DATABASES_MAX:
        raise ArgumentError(f"`databases` of `memory.recall` takes 1 to {DATABASES_MAX} names, not {len(names):,}.")
    parameters[OPTIONS] = options | {"databases": None, "skip": 0, "limit": end}

    async def ask(name: str) -> StatementResult:
        text = f"USE $database {request.text}"
        try:
            return await run(structs.replace(request, text=text, parameters=parameters | {"database": name}))
        except MemoraDBError as error:
            error.message = f"In the database `{name[:100]}`: {error.message}"
            raise

    waiting = asks = [asyncio.ensure_future(ask(name)) for name in names]
    try:
        while waiting:
            done, waiting = await asyncio.wait(waiting, timeout=REVIEW_SECONDS, return_when=asyncio.FIRST_EXCEPTION)
            for one in done:
                one.result()
            task.check_stopped()
    finally:
        for one in asks:
            one.cancel()
        await asyncio.gather(*asks, return_exceptions=True)
    return _merged({name: one.result() for name, one in zip(names, asks, strict=True)}, given["skip"], end)


def _merged(results: Mapping[str, StatementResult], start: int, end: int) -> StatementResult:
    """Order the hits by score and fit: a database that knows nothing about the question has high scores too."""
    first = next(iter(results.values()))
    hits = [
        dict(zip(result.columns, row, strict=True), database=name)
        for name, result in results.items()
        for row in result.rows()
    ]
    hits.sort(key=lambda hit: -cast(float, hit["score"]) * cast(float, hit["fit"]) ** FIT_POWER)
    hits = hits[start:end]
    values = [[hit[column] for hit in hits] for column in first.columns]
    notes = [note for result in results.values() for note in result.summary.notifications]
    summary = structs.replace(first.summary, query=recall.statement, notifications=notes)
    return StatementResult(first.columns, values, len(hits), summary)
