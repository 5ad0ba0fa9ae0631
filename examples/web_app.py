"""A web application with several workers on one directory. docs/database/application.md explains it.

uvicorn web_app:app --workers 3
"""

import datetime
import logging
import os
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import Depends, FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse
from pydantic import BaseModel

import memoradb

MIGRATIONS = [
    "CREATE CONSTRAINT task_titles FOR (t:Task) REQUIRE t.title IS UNIQUE",
    "CREATE (:Counter {value: 0})",
    "MATCH (t:Task) WHERE t.tags IS NULL SET t.tags = []",
]


def migrate(db: memoradb.Database) -> None:
    """Apply the migrations that are missing. All workers may do so at once."""

    def apply_missing(tx: memoradb.Transaction) -> None:
        done = tx.execute("MERGE (s:Schema) ON CREATE SET s.version = 0 RETURN s.version").value()
        for statement in MIGRATIONS[done:]:
            tx.execute(statement)
            tx.execute("MATCH (s:Schema) SET s.version = s.version + 1")

    db.transaction(apply_missing)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    """Open the database once in each worker."""
    logging.basicConfig(level=logging.INFO)
    with memoradb.open(os.environ.get("TASKS_DATA", "tasks"), values="python", slow_statement_ms=200) as db:
        migrate(db)
        app.state.db = db
        yield


app = FastAPI(lifespan=lifespan)


def get_db(request: Request) -> memoradb.Database:
    """Give an endpoint the worker's database."""
    return request.app.state.db


Db = Annotated[memoradb.Database, Depends(get_db)]


def get_transaction(db: Db) -> Iterator[memoradb.Transaction]:
    """Give an endpoint a transaction, which commits when the endpoint returns."""
    with db.transaction(check="statement") as tx:
        yield tx


# Without this scope, FastAPI would send the response first and commit afterwards.
Tx = Annotated[memoradb.Transaction, Depends(get_transaction, scope="function")]


class Task(BaseModel):
    """The properties of a node with the label Task."""

    title: str
    due: datetime.date
    tags: list[str] = []


@app.post("/tasks")
def add_task(task: Task, tx: Tx) -> Task:
    """Store a task under a new title."""
    return Task.model_validate(tx.execute("CREATE (t:Task $task) RETURN t", {"task": task}).value())


@app.get("/tasks/{title}")
def get_task(title: str, db: Db) -> Task:
    """Read a task."""
    rows = db.execute("MATCH (t:Task {title: $title}) RETURN t", {"title": title}).rows
    if not rows:
        raise HTTPException(404, "There is no such task.")
    return Task.model_validate(rows[0]["t"])


@app.post("/counter")
def count(db: Db) -> int:
    """Read a counter, and write its next value."""

    def increment(tx: memoradb.Transaction) -> int:
        value = tx.execute("MATCH (c:Counter) RETURN c.value").value() + 1
        tx.execute("MATCH (c:Counter) SET c.value = $value", {"value": value})
        return value

    return db.transaction(increment)


@app.exception_handler(memoradb.MemoraDBError)
def answer_error(request: Request, error: memoradb.MemoraDBError) -> JSONResponse:
    """Tell the client whether to change its request, or to send it again."""
    if isinstance(error, memoradb.UniqueViolation):
        return JSONResponse({"detail": "That title is taken."}, 409)
    if error.retryable:
        return JSONResponse({"detail": "Please try again."}, 503, {"Retry-After": "1"})
    raise error
