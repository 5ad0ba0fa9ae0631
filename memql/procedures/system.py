"""Neo4j's procedures about the running database: its settings, its counters and its caller."""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

from memoradb.core.caller import Action
from memoradb.core.errors import SchemaError
from memoradb.core.values import Value

from .registry import Rows, procedure

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


@procedure(
    "dbms.listConfig",
    inputs=[("search", "ANY")],
    outputs=[("name", "STRING"), ("value", "STRING?"), ("isDynamic", "BOOLEAN"), ("description", "STRING")],
    optional=1,
    action=Action.SEE_SETTINGS,
)
def _settings(context: Context, search: Value = "") -> Rows:
    """List the settings whose names contain a text or are in a list, like SHOW SETTINGS. Secrets are left out."""
    assert context.engine is not None
    names = (
        [name for item in search for name in (item if type(item) is list else [item])] if type(search) is list else None
    )
    for name, (setting, description) in sorted(context.engine.settings.items()):
        if name in names if names is not None else str(search or "").lower() in name:
            value = setting() if callable(setting) else setting  # a stored setting can change
            text = None if value is None else str(value).lower() if type(value) is bool else str(value)
            yield {"name": name, "value": text, "isDynamic": False, "description": description}


@procedure(
    "dbms.queryJmx",
    inputs=[("query", "STRING")],
    outputs=[("name", "STRING"), ("description", "STRING"), ("attributes", "MAP")],
    action=Action.WATCH_SERVER,
)
def _counters(context: Context, query: str) -> Rows:
    """List the groups of counters whose names match a pattern, such as `memoradb:*`. There are none of Java's."""
    assert context.engine is not None
    counts = context.view.statistics
    graph = {"nodes": counts.nodes(), "relationships": counts.relationships()}
    for name, description, values in (
        ("memoradb:name=Graph", "The size of the graph.", graph),
        ("memoradb:name=Plans", "The caches of plans.", context.engine.metrics()),
    ):
        if fnmatchcase(name, query[:200].replace(",*", "*")):
            attributes: Value = {key: {"value": value} for key, value in values.items()}
            yield {"name": name, "description": description, "attributes": attributes}


@procedure("dbms.showCurrentUser", outputs=[("username", "STRING"), ("roles", "LIST"), ("flags", "LIST")])
def _current_user(context: Context) -> Rows:
    """Return the caller's name, and a user's roles."""
    from ..administration.catalogue import PUBLIC, Catalogue
    from .history import past_of

    assert context.options is not None
    caller = context.options.caller
    user = Catalogue(past_of(context).snapshot().notes).users.get(caller.user or "")
    yield {"username": caller.name, "roles": [*user.roles, PUBLIC] if user else [], "flags": []}


@procedure("db.ping", outputs=[("success", "BOOLEAN")])
def _ping(context: Context) -> Rows:
    """Return true, to show that the database answers."""
    yield {"success": True}


@procedure("db.info", outputs=[("id", "STRING"), ("name", "STRING"), ("creationDate", "STRING?")])
def _info(context: Context) -> Rows:
    """Return the database's id and name, and the time of its first transaction while the history has it."""
    from ..past import time_of
    from .history import past_of

    assert context.engine is not None
    past = past_of(context)
    first = past.history.commit_at(1) if past.position else None
    yield {"id": past.uuid, "name": context.engine.name, "creationDate": first and str(time_of(first.time_us))}


@procedure("db.resampleOutdatedIndexes")
@procedure("db.prepareForReplanning", inputs=[("timeOutSeconds", "INTEGER?")], optional=1)
def _nothing(context: Context, timeout: Value = None) -> Rows:
    """Do nothing: statistics and plans renew themselves."""
    yield from ()


@procedure("db.resampleIndex", inputs=[("indexName", "STRING")])
def _resample(context: Context, name: str) -> Rows:
    """Only check that an index exists: its statistics renew themselves."""
    if all(index.name != name for index in context.view.indexes()):
        raise SchemaError(f"There is no index `{name}`.", detail="IndexNotFound")
    yield from ()
