"""What a plan remembers of its runs: whether it is hot, its function, and whether trying that pays."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from msgspec import Struct

from ..exec.paths.expand import Expand
from ..exec.rows.project import Project
from ..exec.runtime.operator import Operator
from ..exec.scans.index_scan import NodeById, NodeIndexSeek
from ..exec.scans.index_search import NodeIndexSearch
from ..exec.scans.node_scan import ArgumentScan
from ..exec.writes.update import Create
from ..plan.expr import Call, Expr, Literal, MapOf, Parameter, Property, Variable

if TYPE_CHECKING:
    from .source import Function

SWITCH: Final = "straight_line"
"""The name among ``Options.disabled_rules`` that turns the compiler off."""

FIRST_CREDIT: Final = 2
"""Survives one unlucky run. With more, a statement that is always too large would waste its first hot runs."""
CREDIT_MAX: Final = 32
"""A finished run earns one credit, and giving up costs one, since it wastes about as much time as finishing saves."""

FIRST_PAUSE: Final = 8
PAUSE_MAX: Final = 128
"""The runs for which a function without credit is not tried. At the longest pause, under 1 % of runs waste a try."""

FAILED: Final = "the compiler has failed with"
"""The start of the reason that tells of a bug."""


class GiveUp(Exception):
    """Leave this run to the batch engine."""


class Engines(Enum):
    """The engines that may run a statement."""

    BOTH = auto()
    COMPILED = auto()
    """The statement is not registered, or keeps the writer lock. Instead of running in batches it raises GiveUp."""
    BATCH = auto()


class Tier(Struct):
    """The mutable state of a plan's compiled form. Threads share it; a race at worst miscounts or compiles twice."""

    is_point: bool = False
    """The plan is so simple that even its first run is compiled."""
    runs: int = 0
    function: Function | None = None
    refusal: str = ""
    """Why the plan is left to the batch engine for good."""
    credit: int = FIRST_CREDIT
    pause: int = 0
    """The runs that are left to the batch engine before the function is tried again."""
    next_pause: int = FIRST_PAUSE
    give_ups: int = 0
    awaits_batches: bool = False
    """The function has given up, and the batch engine has yet to show whether the statement itself fails."""
    last_cause: str = ""
    """The class of the exception with which the function last gave up."""
    last_trace: str = ""
    """The code locations of that exception, if only a bug explains it."""

    @property
    def starts_unregistered(self) -> bool:
        """Whether the next run will try a brief function."""
        if (function := self.function) is None:
            return self.is_point and not self.refusal
        return function.is_brief and not self.pause

    def gave_up(self, cause: str, trace: str) -> None:
        """Record a run that was left to the batch engine."""
        self.give_ups += 1
        self.last_cause, self.last_trace, self.awaits_batches = cause, trace, True

    def settle(self, has_answer: bool) -> None:
        """Judge the last giving up by the batch engine's outcome. A statement that fails there too costs no credit."""
        self.awaits_batches = False
        if not has_answer:
            return
        if self.last_trace:
            self.refusal, self.function = report_bug(self.last_cause, self.last_trace), None
        elif self.credit > 1:
            self.credit -= 1
        else:
            self.pause, self.next_pause = self.next_pause, min(2 * self.next_pause, PAUSE_MAX)


def report_bug(cause: str, trace: str) -> str:
    """Log a bug of the compiler, and return the reason why its plan is not compiled."""
    import logging  # opening a database does not need it

    message = "The compiler has failed with %s, so a statement runs in batches. Please report this bug.\n%s"
    logging.getLogger(__package__).error(message, cause, trace)
    return f"{FAILED} {cause}"


def is_point(root: Operator) -> bool:
    """Return whether a plan creates constant nodes, or looks up a constant, follows at most one hop and shows that."""
    top = root.children[0] if root.children else root
    if type(top) is Create:
        values = (node.properties or MapOf(()) for node in top.nodes)
        return type(top.input) is ArgumentScan and not top.relationships and all(map(_is_constant_map, values))
    if type(top) is Project:
        if not all(_is_plain(expr) for _, expr in top.items):
            return False
        top = top.input
    if type(top) is Expand and top.makes_rows:
        top = top.input
    match top:
        case NodeIndexSeek(input=ArgumentScan(), many=False) | NodeById(input=ArgumentScan(), many=False):
            return _is_constant(top.value)
        case NodeIndexSearch(input=ArgumentScan()):
            return top.lookup.is_by_key and all(map(_is_constant, top.values))
        case _:
            return False


def _is_constant(expr: Expr) -> bool:
    return type(expr) is Literal or type(expr) is Parameter


def _is_constant_map(expr: Expr) -> bool:
    return type(expr) is MapOf and all(_is_constant(value) for _, value in expr.entries)


def _is_plain(expr: Expr) -> bool:
    match expr:
        case Variable() | Property(Variable()) | Call("id", (Variable(),)):
            return True
        case _:
            return _is_constant(expr)
