"""The exception hierarchy.

Every error carries ``code`` (a status code in Neo4j's format), ``gqlstatus``, and the openCypher TCK's
classification: ``kind`` (such as ``TypeError``), ``phase`` (``compile time`` or ``runtime``) and ``detail`` (such as
``UndefinedVariable``). An error that points into a query has a ``span``; ``located`` attaches the query text, from
which ``position`` and the caret in the message are derived. ``hint`` suggests a remedy.
"""

from __future__ import annotations

from typing import ClassVar, Self

from .error_table import GQLSTATUS
from .spans import Position, Span, position_of, render_caret
from .text.printable import printable

COMPILE_TIME = "compile time"
RUNTIME = "runtime"


class MemoraDBError(Exception):
    """Base class of all errors. ``message`` is one sentence; ``str()`` adds the caret, hint and codes."""

    code: str = "Neo.DatabaseError.General.UnknownError"
    gqlstatus: str = "50N42"
    kind: str | None = None
    phase: str | None = RUNTIME
    detail: str | None = None
    retryable: ClassVar[bool] = False

    def __init__(
        self,
        message: str,
        *,
        span: Span | None = None,
        hint: str | None = None,
        kind: str | None = None,
        phase: str | None = None,
        detail: str | None = None,
        code: str | None = None,
        gqlstatus: str | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        self.span = span
        self.hint = hint
        self.position: Position | None = None
        self._text: str | None = None
        if kind is not None:
            self.kind = kind
        if phase is not None:
            self.phase = phase
        if detail is not None:
            self.detail = detail
        if code is not None:
            self.code = code
        if gqlstatus is not None:
            self.gqlstatus = gqlstatus
        elif self.detail is not None:
            self.gqlstatus = GQLSTATUS.get((self.kind or "", self.phase or "", self.detail), self.gqlstatus)

    def __reduce__(self) -> tuple[object, ...]:
        # Exception's own calls the class with ``args``, which lack the keywords that some subclasses require.
        return _unpickled, (type(self), self.args), vars(self)

    def located(self, text: str) -> Self:
        """Attach the query text that the span refers to, and return ``self``."""
        if self.span is not None and self._text is None:
            self._text = text
            self.position = position_of(text, self.span.start)
        return self

    def relocated(self, before: str, text: str) -> Self:
        """Replace the attached query text ``before`` by ``text``, which has the same offsets; return ``self``."""
        if self.span is not None and self._text in (None, before):
            self._text = text
            self.position = position_of(text, self.span.start)
        return self

    def __str__(self) -> str:
        lines = [self.message]
        if self._text and self.span is not None:
            lines.append(render_caret(self._text, self.span))
        if self.hint:
            lines.append(self.hint)
        codes = f"[{self.code}, {self.gqlstatus}]"
        if self.hint and not self.hint.endswith((".", "?")):  # it ends in a command, whose line the reader may copy
            lines.append(codes)
        else:
            lines[-1] += f"  {codes}"
        return printable("\n".join(lines))  # messages quote stored text, and end up on terminals and in logs

    def to_dict(self) -> dict[str, object]:
        """Return the fields that protocols send to clients: message, codes, hint and source location."""
        position = self.position
        # A client rebuilds the error from this name, and knows only the classes of this module.
        public_class = next(base for base in type(self).__mro__ if base.__module__ == __name__)
        return {
            "type": public_class.__name__,
            "message": self.message,
            "code": self.code,
            "gqlstatus": self.gqlstatus,
            "kind": self.kind,
            "phase": self.phase,
            "detail": self.detail,
            "hint": self.hint,
            "retryable": self.retryable,
            "position": None
            if position is None
            else {"offset": position.offset, "line": position.line, "column": position.column},
            "length": None if position is None or self.span is None else self.span.end - self.span.start,
        }


def _unpickled(kind: type[MemoraDBError], args: tuple[object, ...]) -> MemoraDBError:
    return Exception.__new__(kind, *args)


# --- the query is at fault ---------------------------------------------------


class QueryWarning(UserWarning):
    """A statement ran, but probably did not do what was meant, or it lacked its model."""


class MemQLError(MemoraDBError):
    """The statement or its parameters are invalid."""

    code = "Neo.ClientError.Statement.ExecutionFailed"
    gqlstatus = "42000"


class MemQLSyntaxError(MemQLError):
    """The statement is not valid MemQL. Raised before execution starts."""

    code = "Neo.ClientError.Statement.SyntaxError"
    gqlstatus = "42001"
    kind = "SyntaxError"
    phase = COMPILE_TIME
    detail = "UnexpectedSyntax"


class SemanticError(MemQLSyntaxError):
    """The statement parses but violates a semantic rule, which ``detail`` names."""

    gqlstatus = "42N00"


class UndefinedVariable(SemanticError):
    """A variable is not defined in the current scope."""

    gqlstatus = "42N62"
    detail = "UndefinedVariable"


class VariableAlreadyBound(SemanticError):
    """A variable is declared twice."""

    gqlstatus = "42N59"
    detail = "VariableAlreadyBound"


class AmbiguousAggregation(SemanticError):
    """An expression mixes aggregates with terms that are not grouping keys."""

    gqlstatus = "42I18"
    detail = "AmbiguousAggregationExpression"


class UnsupportedFeature(MemQLSyntaxError):
    """The statement uses a feature that this version parses but cannot execute."""

    gqlstatus = "42N14"
    detail = "UnsupportedFeature"


class ParameterMissing(MemQLError):
    """The statement uses a parameter that was not supplied."""

    code = "Neo.ClientError.Statement.ParameterMissing"
    gqlstatus = "42N51"
    kind = "ParameterMissing"
    phase = COMPILE_TIME
    detail = "MissingParameter"


class TypeMismatch(MemQLError):
    """An operation received a value of the wrong type."""

    code = "Neo.ClientError.Statement.TypeError"
    gqlstatus = "22G03"
    kind = "TypeError"
    detail = "InvalidArgumentType"


class ArgumentError(MemQLError):
    """An argument has the right type but an invalid value."""

    code = "Neo.ClientError.Statement.ArgumentError"
    gqlstatus = "22N03"
    kind = "ArgumentError"
    detail = "InvalidArgumentValue"


class TooManyBadRows(ArgumentError):
    """An import found more bad rows than it may skip. The message shows the row that exceeded the limit."""


class NotOneRecord(MemQLError, ValueError):
    """``single`` or ``value`` was called on a result with no record, or with several."""

    gqlstatus = "21000"


class ArithmeticFault(MemQLError):
    """An arithmetic operation failed, for example by overflow or division by zero."""

    code = "Neo.ClientError.Statement.ArithmeticError"
    gqlstatus = "22000"
    kind = "ArithmeticError"


class ArithmeticOverflow(ArithmeticFault):
    """An integer result does not fit in 64 bits."""

    gqlstatus = "22003"
    detail = "IntegerOverflow"


class DivisionByZero(ArithmeticFault):
    """Integer division or modulo by zero."""

    gqlstatus = "22012"
    detail = "DivisionByZero"


class EntityNotFound(MemQLError):
    """The statement accessed a node or relationship that it deleted or that does not exist."""

    code = "Neo.ClientError.Statement.EntityNotFound"
    gqlstatus = "22N31"
    kind = "EntityNotFound"
    detail = "DeletedEntityAccess"


class ProcedureError(MemQLError):
    """A procedure is unknown, or its call failed."""

    code = "Neo.ClientError.Procedure.ProcedureNotFound"
    gqlstatus = "42N08"
    kind = "ProcedureError"
    phase = COMPILE_TIME
    detail = "ProcedureNotFound"


class SchemaError(MemQLError):
    """An index or constraint already exists, or does not exist."""

    code = "Neo.ClientError.Schema.IndexNotFound"
    gqlstatus = "42N00"
    kind = "SchemaError"
    phase = COMPILE_TIME


# --- transactions and constraints --------------------------------------------


class TransactionError(MemoraDBError):
    """The transaction ended without effect."""

    code = "Neo.ClientError.Transaction.TransactionTerminated"
    gqlstatus = "25N00"


class WriteConflict(TransactionError):
    """A concurrent transaction committed a change to data that this one read or wrote."""

    code = "Neo.TransientError.Transaction.Outdated"
    gqlstatus = "40001"
    retryable = True
    turn: int | None = None
    """The argument of ``tx.awaitTurn`` with which the next attempt can queue up behind its rivals."""

    def to_dict(self) -> dict[str, object]:
        return super().to_dict() | ({} if self.turn is None else {"turn": self.turn})


class DuplicateRequest(TransactionError):
    """The log already has a transaction with this request id, at position ``first``."""

    def __init__(self, message: str, *, first: int = 0) -> None:
        super().__init__(message, hint="Give each write its own request id.")
        self.first = first


class DeadlineExceeded(TransactionError):
    """The statement ran longer than its timeout."""

    code = "Neo.ClientError.Transaction.TransactionTimedOut"
    gqlstatus = "25N14"


class Cancelled(TransactionError):
    """The client cancelled the statement."""

    gqlstatus = "25N15"


class SnapshotTooOld(TransactionError):
    """The undo records that the reader's snapshot needs have been discarded."""

    code = "Neo.TransientError.Transaction.Outdated"
    gqlstatus = "40001"
    retryable = True


class TransactionClosed(TransactionError):
    """The transaction has already been committed or rolled back."""

    gqlstatus = "25N02"

    @staticmethod
    def by_fork() -> TransactionClosed:
        """Build the error for a transaction that a forked child has inherited."""
        return TransactionClosed(
            "The transaction belongs to the process that forked this one.", hint="Begin a new one."
        )


class TransactionLost(TransactionError):
    """The process that held the transaction exited, and the transaction's changes were discarded."""

    code = "Neo.TransientError.Transaction.Outdated"
    gqlstatus = "40000"
    retryable = True


class ConstraintError(MemoraDBError):
    """A constraint of the graph would be violated."""

    code = "Neo.ClientError.Schema.ConstraintValidationFailed"
    gqlstatus = "22N65"
    kind = "ConstraintVerificationFailed"


class UniqueViolation(ConstraintError):
    """Two elements would share a value that must be unique."""

    gqlstatus = "22N80"
    detail = "UniqueConstraintViolated"


class ExistenceViolation(ConstraintError):
    """An element would lack a required property."""

    gqlstatus = "22N77"
    detail = "PropertyExistenceConstraintViolated"


class TypeViolation(ConstraintError):
    """A property value would violate a type constraint."""

    gqlstatus = "22N78"
    detail = "PropertyTypeConstraintViolated"


class DeleteConnectedNode(ConstraintError):
    """DELETE was applied to a node that still has relationships."""

    gqlstatus = "G1003"
    detail = "DeleteConnectedNode"


# --- storage -----------------------------------------------------------------


class StorageError(MemoraDBError):
    """A disk operation failed, or the stored data cannot be used."""

    code = "Neo.DatabaseError.General.StorageDamage"
    gqlstatus = "50N10"


class CorruptionError(StorageError):
    """Stored data is corrupt; ``file`` and ``offset_bytes`` locate the damage."""

    def __init__(self, message: str, *, file: str = "", offset_bytes: int = 0) -> None:
        hint = None
        if file:
            hint = (
                f"The damage is in {file} at byte {offset_bytes}, and nothing was changed. `memoradb check --data "
                "DIRECTORY` tells all of it, and with `--salvage TARGET` copies what is whole to another directory."
            )
        super().__init__(message, hint=hint)
        self.file = file
        self.offset_bytes = offset_bytes


class DiskFull(StorageError):
    """There is not enough disk space for the write. None of it was applied."""

    code = "Neo.TransientError.General.OutOfDisk"
    gqlstatus = "50N11"


class ReadOnlyDatabase(StorageError):
    """The database was opened read-only, or its writer has stopped."""

    code = "Neo.ClientError.General.ForbiddenOnReadOnlyDatabase"
    gqlstatus = "25N06"


class DatabaseLocked(StorageError):
    """Another process has the data directory open, and this one cannot join it."""

    code = "Neo.ClientError.General.DatabaseLocked"
    gqlstatus = "50N12"

    @staticmethod
    def by(holder: str, directory: str) -> DatabaseLocked:
        """Build the error for a locked directory; ``holder`` is the text of its lock file."""
        number = holder.partition("\n")[0]
        who = f" (process {number})" if number.isdigit() else ""
        return DatabaseLocked(
            f"Another process{who} has {directory} open.",
            hint="Close it there; `memoradb status --data DIRECTORY` says what it is."
            + ("" if who else " If that names none, a program is reading it through a read-only mount."),
        )


class ForeignDirectory(StorageError):
    """The directory holds files that MemoraDB did not write or that have another format version."""

    code = "Neo.ClientError.General.InvalidDirectory"
    gqlstatus = "50N13"


class HistoryUnavailable(StorageError):
    """The requested state has expired or does not exist yet; ``horizon`` is the oldest retained position."""

    code = "Neo.ClientError.General.HistoryUnavailable"
    gqlstatus = "50N15"

    def __init__(self, message: str, *, horizon: int, hint: str | None = None) -> None:
        super().__init__(message, hint=hint)
        self.horizon = horizon

    def to_dict(self) -> dict[str, object]:
        return super().to_dict() | {"horizon": self.horizon}


class TablesChanged(StorageError):
    """The files of a set of open tables are no longer those that its manifest lists."""

    code = "Neo.ClientError.General.TablesChanged"
    gqlstatus = "50N00"


class BackupError(StorageError):
    """A backup cannot be written, read or restored. The database itself is unaffected."""

    code = "Neo.ClientError.General.BackupFailed"
    gqlstatus = "50N00"


class TargetUnavailable(BackupError):
    """The folder or object store of a backup is away, slow or overloaded."""

    code = "Neo.TransientError.General.BackupTargetUnavailable"
    retryable = True


class DatabaseClosed(StorageError):
    """The database has already been closed."""

    code = "Neo.ClientError.General.DatabaseClosed"
    gqlstatus = "50N14"


# --- consensus ---------------------------------------------------------------


class ConsensusError(MemoraDBError):
    """The replication group did not reach agreement on an operation."""

    code = "Neo.TransientError.General.DatabaseUnavailable"
    gqlstatus = "51N00"


class NotLeader(ConsensusError):
    """This member is not the leader; ``leader`` is the leader's id and ``address`` its URL, if they are known."""

    code = "Neo.ClientError.Cluster.NotALeader"
    gqlstatus = "51N01"
    retryable = True

    def __init__(self, message: str, *, leader: int = 0, address: str = "") -> None:
        hint = f"Ask the leader{address and f' at {address}'}."
        super().__init__(message, hint=hint if leader else "Try again in a moment: an election is on.")
        self.leader, self.address = leader, address

    def to_dict(self) -> dict[str, object]:
        return super().to_dict() | {"leader": self.leader, "address": self.address}


class ProposalDropped(ConsensusError):
    """The leader is not accepting proposals at the moment. The proposal will never be applied."""

    gqlstatus = "51N02"
    retryable = True


class PeerNotFound(ConsensusError):
    """A Raft reply came from a peer that is not a member of the group."""


class OutcomeUnknown(ConsensusError):
    """A disk, a leader or an object store did not confirm a write. The write may have committed, or still may.

    The error is not retryable, and drivers do not retry its code, because the write could be applied twice.
    """

    code = "Neo.DatabaseError.Transaction.TransactionCommitFailed"
    gqlstatus = "51N03"


class CommitInterrupted(OutcomeUnknown, ReadOnlyDatabase):
    """The writer stopped, as after a failed sync, with this write in the log. It may be there after reopening."""

    detail = "CommitInterrupted"

    def to_dict(self) -> dict[str, object]:
        return super().to_dict() | {"type": OutcomeUnknown.__name__}  # the name that clients of all releases know


class MembershipRefused(ConsensusError):
    """A membership change is invalid or not possible at the moment; ``reason`` names the rule."""

    code = "Neo.ClientError.Cluster.MembershipRefused"
    gqlstatus = "51N04"

    def __init__(self, message: str, *, reason: str) -> None:
        super().__init__(message)
        self.reason = self.detail = reason


# --- limits, protocols, configuration ----------------------------------------


class LimitError(MemoraDBError):
    """A documented limit was reached; ``limit`` names it."""

    code = "Neo.ClientError.General.LimitExceeded"
    gqlstatus = "54000"

    def __init__(
        self,
        message: str,
        *,
        limit: str,
        value: int,
        span: Span | None = None,
        hint: str | None = None,
    ) -> None:
        if limit not in message:
            message += f" The limit is {limit} = {value:,}."
        super().__init__(message, span=span, hint=hint)
        self.limit = limit
        self.value = value

    def to_dict(self) -> dict[str, object]:
        return super().to_dict() | {"limit": self.limit, "value": self.value}


class QueryTooComplex(LimitError):
    """The statement is too long or too deeply nested to compile."""

    code = "Neo.ClientError.Statement.SyntaxError"
    gqlstatus = "54001"
    kind = "SyntaxError"
    phase = COMPILE_TIME
    detail = "QueryTooComplex"


class QueryMemoryExceeded(LimitError):
    """The statement exceeded its memory limit."""

    code = "Neo.TransientError.General.MemoryPoolOutOfMemoryError"
    gqlstatus = "54002"


class MemoryLimitExceeded(LimitError):
    """The write would exceed the memory limit for the graph and its transactions. None of it was applied."""

    code = "Neo.TransientError.General.MemoryPoolOutOfMemoryError"
    gqlstatus = "54003"


class QuotaExceeded(LimitError):
    """A database or user sends more requests than its quota allows. The request had no effect."""

    code = "Neo.TransientError.Transaction.MaximumTransactionLimitReached"
    gqlstatus = "54004"
    retryable = True


class ProtocolError(MemoraDBError):
    """Communication between client and server failed."""

    code = "Neo.ClientError.Request.Invalid"
    gqlstatus = "08N00"


class ConnectionLost(ProtocolError):
    """The connection closed before the reply arrived. The request may have been executed."""


class LocalProtocolError(ProtocolError):
    """This side of the connection would have violated the protocol."""


class RemoteProtocolError(ProtocolError):
    """The peer violated the protocol."""


class ConfigurationError(MemoraDBError):
    """A setting is invalid or unsupported."""

    code = "Neo.ClientError.General.InvalidConfiguration"
    gqlstatus = "22N00"


class DatabaseNotFound(ConfigurationError):
    """A server has no database of this name, or it was dropped."""

    code = "Neo.ClientError.Database.DatabaseNotFound"
    gqlstatus = "22N51"


class EmbedderUnavailable(MemoraDBError):
    """The embedding service is away, overloaded or still starting."""

    code = "Neo.TransientError.General.EmbedderUnavailable"
    gqlstatus = "50N00"
    retryable = True


class AuthenticationError(MemoraDBError):
    """Credentials are missing or wrong."""

    code = "Neo.ClientError.Security.Unauthorized"
    gqlstatus = "42NFF"


class MissingExtra(MemoraDBError):
    """A feature needs an optional package; ``hint`` gives the command that installs it."""

    code = "Neo.ClientError.General.MissingExtra"
    gqlstatus = "0A000"
