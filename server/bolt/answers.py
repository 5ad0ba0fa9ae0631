"""What Bolt says about a statement: counters, plans, notifications and failures, in the form of its version."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

from msgspec.structs import asdict

from memoradb.core.errors import (
    Cancelled,
    ConfigurationError,
    ConnectionLost,
    DatabaseClosed,
    DatabaseNotFound,
    DeadlineExceeded,
    MemoraDBError,
    NotLeader,
    OutcomeUnknown,
    ProcedureError,
    ProposalDropped,
    SchemaError,
    UnsupportedFeature,
)
from memoradb.core.outcomes import COMMITTED
from memoradb.core.spans import Position
from memoradb.core.text.printable import printable
from memoradb.memql.administration.statements import ALIAS
from memoradb.memql.notifications import Notification, NotificationKind
from memoradb.memql.result import StatementResult

from .framing import Version, chunked
from .packing import Packer

AGENT: Final = "Neo4j/5.26.0"
"""Drivers of version 4 refuse any other product, and libraries choose their syntax by the number."""

IGNORED: Final = chunked(b"\xb0\x7e")

_UNAVAILABLE: Final = "Neo.TransientError.General.DatabaseUnavailable"
_SEVERITIES: Final = {"INFORMATION": ("INFORMATION", "WARNING"), "WARNING": ("WARNING",), "OFF": ()}
_RECORD: Final = {"OPERATION": "", "OPERATION_CODE": "0", "CURRENT_SCHEMA": "/"}
_AS_LISTS: Final = Notification(
    *NotificationKind.UNSUPPORTED_TYPE.value,
    "Bolt 5 has no vectors, so they are sent as lists. vector($list, size($list), FLOAT32) gives the vector again.",
)
_INDEX_DROP: Final = "Neo.DatabaseError.Schema.IndexDropFailed"
_CONSTRAINT_DROP: Final = "Neo.DatabaseError.Schema.ConstraintDropFailed"
_CALL: Final = "Neo.ClientError.Procedure.ProcedureCallFailed"
_NO_PROCEDURE: Final = "There is no procedure with the name `{}` registered for this database instance."
_NO_DATABASE: Final = "Database does not exist. Database name: '{}'."
_ADMINISTRATION: Final = (
    "Neo.ClientError.Statement.UnsupportedAdministrationCommand",
    "Unsupported administration command.",
)


class _KnownError(NamedTuple):
    """One of our errors, with the code and the words of Neo4j's that programs look for."""

    has_position: bool
    start: str
    """A pattern for the start of our message. Its group fills ``words``."""
    code: str
    words: str
    is_alone: bool = False
    """Whether the words replace our text instead of following it, because programs compare or show all of it."""


_KNOWN_ERRORS: Final = (
    _KnownError(True, "There is no procedure `(.*)`", "Neo.ClientError.Procedure.ProcedureNotFound", _NO_PROCEDURE),
    _KnownError(
        True, "There is no index `(.*)`", _INDEX_DROP, "Unable to drop index called `{}`. There is no such index."
    ),
    _KnownError(True, "`(.*)` is a constraint", _INDEX_DROP, "Unable to drop index: Index belongs to constraint: `{}`"),
    _KnownError(
        True, "There is no constraint `(.*)`", _CONSTRAINT_DROP, "Unable to drop constraint: No such constraint {}."
    ),
    _KnownError(False, "There is no FULLTEXT index called `(.*)`", _CALL, "There is no such fulltext schema index: {}"),
    _KnownError(False, "There is no VECTOR index called `(.*)`", _CALL, "There is no such vector schema index: {}"),
    _KnownError(True, r"(?s)(The validation failed\. .*)", _CALL, "{}", is_alone=True),
    # By this code, programs learn to use the default database.
    _KnownError(False, r"There is one database here\.|This is not one of several servers", *_ADMINISTRATION),
    _KnownError(False, "Databases (?:cannot be started|have no)", *_ADMINISTRATION),
    _KnownError(False, "This server has one database, and no `(.*)`", DatabaseNotFound.code, _NO_DATABASE),
    # Our hint on the default database is worth more than an equal text.
    _KnownError(False, f"There is no database `({ALIAS})`", DatabaseNotFound.code, _NO_DATABASE),
    _KnownError(False, "There is no database `(.*)`", DatabaseNotFound.code, _NO_DATABASE, is_alone=True),
)
"""The first that matches counts."""


def success(metadata: dict[str, Any]) -> bytes:
    """Encode a SUCCESS."""
    try:
        return _flat_success(*metadata.items())
    except TypeError:  # it has a list or a map, so it is seldom sent twice
        return _flat_success.__wrapped__(*metadata.items())


@lru_cache(maxsize=64)
def _flat_success(*entries: tuple[str, Any]) -> bytes:
    return chunked(Packer().structure("\x70", dict(entries)))


def failure(error: MemoraDBError, version: Version, is_routed: bool = False, is_overdue: bool = False) -> bytes:
    """Encode a FAILURE. Drivers decide by its code whether to run a managed transaction again.

    ``is_overdue`` says that the time limit which the client has set is over.
    """
    code, message = code_of(error, is_routed), str(error).removesuffix(f"[{error.code}, {error.gqlstatus}]").rstrip()
    if is_overdue and code == DeadlineExceeded.code:
        code += "ClientConfiguration"
    if isinstance(error, SchemaError | ProcedureError | ConfigurationError | UnsupportedFeature):
        for known in _KNOWN_ERRORS:
            if known.has_position == (error.position is not None) and (found := re.match(known.start, error.message)):
                words = printable(known.words.format(*found.groups()))
                code, message = known.code, words if known.is_alone else f"{message}\n{words}"
                break
    if version < (5, 7):
        return chunked(Packer().structure("\x7f", {"code": code, "message": message}))
    record = {"_classification": code.split(".")[1].upper().replace("ERROR", "_ERROR")} | _at(error.position, "_")
    status = {"gql_status": error.gqlstatus, "description": f"error: {error.message}", "diagnostic_record": record}
    return chunked(Packer().structure("\x7f", {"neo4j_code": code, "message": message, **status}))


def code_of(error: MemoraDBError, is_routed: bool = False) -> str:
    """Return the code under which Neo4j's drivers know an error."""
    if isinstance(error, Cancelled):
        return "Neo.ClientError.Transaction.Terminated"
    if isinstance(error, NotLeader) and is_routed:  # the driver turns to another server, and keeps this one as a router
        return error.code
    if error.detail == COMMITTED:
        return OutcomeUnknown.code
    # A route reports any other lost connection only if the request had no effect.
    if isinstance(error, NotLeader | ProposalDropped | ConnectionLost):
        return "Neo.TransientError.Transaction.LeaderSwitch"
    # A driver that gets this code forgets the server.
    return _UNAVAILABLE if isinstance(error, DatabaseClosed) else error.code


def summary(result: StatementResult, version: Version, wishes: Mapping[str, Any], has_vectors: bool) -> dict[str, Any]:
    """Return the metadata that ends a result. ``wishes`` has the client's filters for notifications."""
    told = result.summary
    metadata: dict[str, Any] = {"type": told.query_type, "t_last": 0}
    if version < (5, 0):
        metadata["has_more"] = False  # pymgclient crashes without it
    if told.query_type != "r":
        counts = {name.replace("_", "-"): count for name, count in asdict(told.counters).items() if count}
        if counts:
            metadata["stats"] = counts | {"contains-updates": True}
    if told.plan_tree is not None:
        plan = _plan(told.plan_tree, is_profile := "rows" in told.plan_tree)
        plan["args"]["string-representation"] = told.plan
        metadata["profile" if is_profile else "plan"] = plan
    # Without notifications, drivers derive the status of the outcome themselves.
    notes = (*told.notifications, _AS_LISTS) if has_vectors else told.notifications
    if notes := notes and [note for note in notes if _is_wished(note, wishes)]:
        if version < (5, 6):
            metadata["notifications"] = [_notification(note) for note in notes]
        else:
            metadata["statuses"] = _statuses(result, notes)
    return metadata


def _is_wished(note: Notification, wishes: Mapping[str, Any]) -> bool:
    if note.category == "DEPRECATION" and note.description.lower().startswith("db.index."):
        return False  # the version that we answer as has no SEARCH, so libraries must call these procedures
    severities = _SEVERITIES.get(str(wishes.get("notifications_minimum_severity")), _SEVERITIES["INFORMATION"])
    unwanted = wishes.get("notifications_disabled_classifications", wishes.get("notifications_disabled_categories"))
    return note.severity in severities and not (type(unwanted) is list and note.category in unwanted)


def _at(position: Position | None, prefix: str = "") -> dict[str, Any]:
    if position is None:
        return {}
    return {f"{prefix}position": {"offset": position.offset, "line": position.line, "column": position.column}}


def _notification(note: Notification) -> dict[str, Any]:
    return {name: getattr(note, name) for name in ("code", "title", "description", "severity", "category")} | _at(
        note.position
    )


def _statuses(result: StatementResult, notes: Sequence[Notification]) -> list[dict[str, Any]]:
    """Return the outcome and the notifications in GQL's order: no data, warnings, success, information."""
    outcome = ("00000", "successful completion") if result.row_count else ("02000", "no data")
    code, words = outcome if result.columns else ("00001", "successful completion - omitted result")
    statuses = [{"gql_status": code, "status_description": f"note: {words}", "diagnostic_record": _RECORD}]
    for note in notes:
        record = _RECORD | {"_severity": note.severity, "_classification": note.category} | _at(note.position, "_")
        described = f"{'warn' if note.severity == 'WARNING' else 'info'}: {note.description}"
        status = {"gql_status": note.gqlstatus, "status_description": described, "diagnostic_record": record}
        statuses.append(status | {"neo4j_code": note.code, "title": note.title, "description": note.description})
    return sorted(statuses, key=lambda status: {"02": 0, "01": 1, "00": 2}.get(str(status["gql_status"])[:2], 3))


def _plan(operator: Mapping[str, Any], is_profile: bool) -> dict[str, Any]:
    """Return an operator under Neo4j's keys. Accesses to storage are not counted, so ``dbHits`` is 0."""
    arguments = {"Details": operator["details"], "EstimatedRows": float(operator.get("rows_estimated") or 0)}
    plan = {"operatorType": operator["operator"], "args": arguments, "identifiers": []}
    if is_profile:
        plan |= {"rows": operator.get("rows", 0), "time": int(operator.get("time_ms", 0) * 1e6), "dbHits": 0}
    return plan | {"children": [_plan(child, is_profile) for child in operator["children"]]}
