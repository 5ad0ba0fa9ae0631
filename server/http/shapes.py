"""What the routes take and give. A body may have no other fields. The memory operations declare their own."""

from __future__ import annotations

from typing import Any, Literal, NotRequired, Required, TypedDict

from ..fields import takes_any_field


class Nothing(TypedDict):
    """An object without fields."""


class Origin(TypedDict, total=False):
    """What to record with a write."""

    principal: str
    tool: str
    reason: str


class Query(TypedDict, total=False):
    """A MemQL statement."""

    query: Required[str]
    parameters: dict[str, Any]
    timeout_ms: int
    read_only: bool
    transaction: str
    as_of: int | str
    origin: Origin


class Rows(TypedDict):
    """The result of a statement."""

    columns: list[str]
    rows: list[list[Any]]
    summary: dict[str, Any]


class Begin(TypedDict, total=False):
    """The settings of a transaction."""

    isolation: Literal[
        "serializable", "snapshot", "serializable with statement checks", "snapshot with statement checks"
    ]
    timeout_ms: int
    idle_ms: int


class Begun(TypedDict):
    """An open transaction."""

    id: str


class Commit(TypedDict, total=False):
    """The end of a transaction."""

    origin: Origin


@takes_any_field
class Node(TypedDict):
    """A node of the simple API. Further members become properties."""

    id: int
    label: NotRequired[str]


Edge = TypedDict("Edge", {"from": int, "to": int, "kind": NotRequired[str]})


class Vector(TypedDict):
    """The vector of a node."""

    id: int
    dims: list[float]


class Batch(TypedDict, total=False):
    """Writes that happen in one transaction."""

    nodes: list[Node]
    edges: list[Edge]
    vectors: list[Vector]


class Hybrid(TypedDict, total=False):
    """A search for related and similar nodes."""

    node_id: Required[int]
    depth: int
    top_k: int


class ClusterCommand(TypedDict, total=False):
    """The member that a command concerns, if it takes one."""

    member: int


class Problem(TypedDict):
    """An error, as in RFC 9457."""

    title: str
    status: int
    detail: str
    error: str
    code: str
    hint: str | None
    retryable: bool
