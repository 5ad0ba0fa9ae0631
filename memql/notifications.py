"""Notifications about valid statements: likely mistakes, slow patterns and deprecated syntax.

The binder produces a ``Remark`` with a span; clients receive a ``Notification`` with a line and column. The codes,
categories and GQLSTATUS values are compatible with Neo4j's drivers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec import Struct

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.scalars.serializable import SerializableStruct
from memoradb.core.spans import Position, Span, position_of

if TYPE_CHECKING:
    from .conditions import Condition


class _Kind(NamedTuple):
    code: str
    gqlstatus: str
    severity: str
    category: str
    title: str


class NotificationKind(Enum):
    """The kinds of notification, each with its code, GQLSTATUS, severity, category and title."""

    CARTESIAN_PRODUCT = _Kind(
        "Neo.ClientNotification.Statement.CartesianProduct",
        "03N90",
        "INFORMATION",
        "PERFORMANCE",
        "Patterns that nothing joins",
    )
    UNBOUNDED_PATTERN = _Kind(
        "Neo.ClientNotification.Statement.UnboundedVariableLengthPattern",
        "03N91",
        "INFORMATION",
        "PERFORMANCE",
        "A path of any length",
    )
    MISSING_INDEX = _Kind(
        "Neo.ClientNotification.Statement.NoApplicableIndex",
        "03N93",
        "INFORMATION",
        "PERFORMANCE",
        "An index would help",
    )
    UNKNOWN_LABEL = _Kind(
        "Neo.ClientNotification.Statement.UnknownLabelWarning",
        "01N50",
        "WARNING",
        "UNRECOGNIZED",
        "A label that no node has",
    )
    UNKNOWN_RELATIONSHIP_TYPE = _Kind(
        "Neo.ClientNotification.Statement.UnknownRelationshipTypeWarning",
        "01N51",
        "WARNING",
        "UNRECOGNIZED",
        "A type that no relationship has",
    )
    UNKNOWN_PROPERTY_KEY = _Kind(
        "Neo.ClientNotification.Statement.UnknownPropertyKeyWarning",
        "01N52",
        "WARNING",
        "UNRECOGNIZED",
        "A property that nothing has",
    )
    UNKNOWN_TEMPORAL_PART = _Kind(
        "Neo.ClientNotification.Statement.UnknownTemporalPart",
        "01M04",
        "WARNING",
        "UNRECOGNIZED",
        "A part that a date, time or duration does not have",
    )
    SEARCH_CANNOT_MATCH = _Kind(
        "Neo.ClientNotification.Statement.SearchCannotMatch",
        "01M03",
        "WARNING",
        "GENERIC",
        "An index in which the search can find nothing",
    )
    OPERATOR_READ_AS_TEXT = _Kind(
        "Neo.ClientNotification.Statement.OperatorReadAsText",
        "03M05",
        "INFORMATION",
        "GENERIC",
        "An operator of Lucene that a full-text search reads as text",
    )
    OTHER_SPELLING = _Kind(
        "Neo.ClientNotification.Statement.OtherSpelling",
        "03M04",
        "INFORMATION",
        "GENERIC",
        "A string that may be stored in another spelling",
    )
    VALUES_NOT_INDEXED = _Kind(
        "Neo.ClientNotification.Statement.ValuesNotIndexed",
        "03M03",
        "INFORMATION",
        "GENERIC",
        "An index on missing or unsuitable values",
    )
    DIFFERENT_TYPES = _Kind(
        "Neo.ClientNotification.Statement.DifferentTypesCompared",
        "03000",
        "INFORMATION",
        "GENERIC",
        "A comparison of different types",
    )
    NEVER_MATCHES = _Kind(
        "Neo.ClientNotification.Statement.NeverMatches",
        "03M01",
        "INFORMATION",
        "GENERIC",
        "A pattern or condition that nothing can meet",
    )
    CONSTANT_SORT_KEY = _Kind(
        "Neo.ClientNotification.Statement.ConstantSortKey",
        "03M02",
        "INFORMATION",
        "GENERIC",
        "A number in ORDER BY",
    )
    DEPRECATED = _Kind(
        "Neo.ClientNotification.Statement.FeatureDeprecationWarning",
        "01N01",
        "WARNING",
        "DEPRECATION",
        "An old form",
    )
    OPTION_WITHOUT_EFFECT = _Kind(
        "Neo.ClientNotification.Statement.OptionWithoutEffect",
        "03N42",
        "INFORMATION",
        "UNSUPPORTED",
        "An option without effect",
    )
    TEXT_TRUNCATED = _Kind(
        "Neo.ClientNotification.Statement.TextTruncated",
        "01004",
        "WARNING",
        "GENERIC",
        "A text that is too long to embed whole",
    )
    OUTDATED_PROJECTION = _Kind(
        "Neo.ClientNotification.Procedure.OutdatedProjection",
        "01N62",
        "WARNING",
        "GENERIC",
        "A projection with nodes that no longer exist",
    )
    CHANGES_MAY_WAIT = _Kind(
        "Neo.ClientNotification.Statement.ChangesMayWait",
        "01M01",
        "WARNING",
        "GENERIC",
        "An answer that may lack changes from other machines",
    )
    EMBEDDER_LATE = _Kind(
        "Neo.ClientNotification.Statement.EmbedderLate",
        "01N42",
        "WARNING",
        "GENERIC",
        "A recall by words alone",
    )
    MORE_RESULTS = _Kind(
        "Neo.ClientNotification.Statement.MoreResults",
        "03M06",
        "INFORMATION",
        "GENERIC",
        "A list that goes on beyond its limit",
    )
    UNSUPPORTED_TYPE = _Kind(
        "Neo.ClientNotification.Request.UnsupportedType",
        "01N83",
        "WARNING",
        "UNSUPPORTED",
        "A value that the protocol has no type for",
    )


class Remark(Struct, frozen=True):
    """A notification as stored with a plan, before it is resolved against a statement's text.

    ``name`` is the unknown label, type or key, if any; the remark is dropped once the graph has it. ``quoted`` lists
    the spans whose source text fills the ``{}`` placeholders in the description. A remark with a ``condition`` is given
    only while that holds.
    """

    kind: NotificationKind
    description: str
    span: Span
    name: str | None = None
    quoted: tuple[Span, ...] = ()
    condition: Condition | None = None
    is_likely_mistake: bool = False


class RuntimeRemark(Struct, frozen=True):
    """A notification as collected during a run."""

    kind: NotificationKind
    description: str
    is_likely_mistake: bool

    def notification(self) -> Notification:
        """Return the entry for the summary."""
        return Notification(*self.kind.value, self.description, None, self.is_likely_mistake)


class Notification(SerializableStruct, Struct, frozen=True):
    """An entry of ``summary.notifications``. ``position`` is None if it concerns the whole statement."""

    code: str
    gqlstatus: str
    severity: str
    category: str
    title: str
    description: str
    position: Position | None = None
    is_likely_mistake: bool = False
    """Whether the statement probably does not do what was meant. Advice, and data that may yet come, do not count."""

    @classmethod
    def of(cls, remark: Remark, position: Position | None, quoted: Sequence[str] = ()) -> Notification:
        """Build a notification from a remark; ``quoted`` holds the source text of its quoted spans."""
        description = remark.description.format(*quoted) if remark.quoted else remark.description
        return cls(*remark.kind.value, description, position, remark.is_likely_mistake)

    @property
    def is_misspelling(self) -> bool:
        """Whether an unknown name is probably the wrong one. Otherwise the graph may just have no such data yet."""
        return self.category == "UNRECOGNIZED" and self.is_likely_mistake

    def to_dict(self) -> dict[str, Any]:
        """Return the wire representation."""
        position = self.position
        return {
            "code": self.code,
            "gqlstatus": self.gqlstatus,
            "severity": self.severity,
            "category": self.category,
            "title": self.title,
            "description": self.description,
            "position": None
            if position is None
            else {"offset": position.offset, "line": position.line, "column": position.column},
            "likelyMistake": self.is_likely_mistake,
        }

    @classmethod
    def from_dict(cls, fields: Mapping[str, Any]) -> Notification:
        """Rebuild a notification from the output of ``to_dict``."""
        position = fields.get("position")
        texts = (str(fields.get(k, "")) for k in ("code", "gqlstatus", "severity", "category", "title", "description"))
        return cls(
            *texts,
            position=None if position is None else Position(**position),
            is_likely_mistake=bool(fields.get("likelyMistake")),
        )


def alternatives(names: Iterable[str]) -> str:
    """Quote names for a description.

    >>> alternatives(["A", "B"])
    '`A` or `B`'
    """
    return " or ".join(f"`{name}`" for name in names)


def placed(
    remarks: Iterable[Remark], text: str, place: Callable[[Span], Span] | None = None
) -> list[tuple[Remark, Notification]]:
    """Pair each remark with its notification. ``place`` finds a span in ``text``, if another text was bound."""
    notifications = []
    position = Position(0, 1, 1)
    for remark in remarks:
        check_cancelled()
        spans = (remark.span, *remark.quoted)
        at, *quoted = spans if place is None else map(place, spans)
        parts = [" ".join(text[s.start : s.end].split()) for s in quoted]
        # Remarks are in source order, so only the text since the last one is scanned.
        step = position_of(text[position.offset : at.start], at.start - position.offset)
        column = step.column if step.line > 1 else position.column + step.offset
        position = Position(at.start, position.line + step.line - 1, column)
        notifications.append((remark, Notification.of(remark, position, parts)))
    return notifications
