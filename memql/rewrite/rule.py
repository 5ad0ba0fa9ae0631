"""The interface of a rewrite rule.

A rule takes a logical node and returns an equivalent one, or the same object if it does not apply. It either always
helps or enables other rules; cost-based choices belong in ``optimize``. The rule, its function and its file share one
name. The file of that name in ``tests/golden/plans`` shows where it fires and where it must not.

To add a rule, decorate its function with ``@rule(on=...)`` and list it in ``driver.RULES``. Its module docstring
appears in the manual, and the first sentence in EXPLAIN VERBOSE.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Protocol, TypeAlias

from memoradb.core.values import Value
from memoradb.storage.view import Fact, IndexDefinition

from ..cost.constants import Costs
from ..plan.assumptions import Assumption, Needs
from ..plan.definitions import Definitions
from ..plan.nodes import LogicalNode
from ..types import Domain


class RuleCatalog(Protocol):
    """The information about the graph that rules may use."""

    costs: Costs
    parameters: Mapping[str, Value]
    """The values for which the plan is made. It must be correct for others too, unless it pins or assumes them."""
    column_needs: dict[tuple[str, Domain], Needs | None]
    """What keeps each column in a domain, as far as ``mark_safe`` has asked. It saves tracing definitions again."""

    @property
    def definitions(self) -> Definitions:
        """The origins of the statement's columns."""
        ...

    def relies_on(self, conditions: Collection[Fact | Assumption]) -> bool:
        """Return whether all ``conditions`` hold; only then does the plan become dependent on them."""
        ...

    def indexes(self) -> Sequence[IndexDefinition]:
        """Return all index and constraint definitions."""
        ...

    def fact(self, fact: Fact) -> bool:
        """Return whether ``fact`` holds; if so, the plan becomes dependent on it."""
        ...

    def all_types(self) -> tuple[str, ...]:
        """Return every relationship type, and make the plan depend on that fact; empty if facts are not used."""
        ...

    def pin(self, parameter: str) -> str | list[str] | int | None:
        """Return the names or the length that a parameter holds, if any; the plan becomes specific to the result."""
        ...


Rewrite: TypeAlias = Callable[[LogicalNode, RuleCatalog], LogicalNode]


class Rule:
    """A rewrite function and the classes that it matches. Takes its name and module from the function."""

    def __init__(self, apply: Rewrite, on: frozenset[type | str]) -> None:
        self.apply = apply
        self.on = on
        self.__name__ = apply.__name__
        self.__module__ = apply.__module__


def rule(*, on: type | tuple[type | str, ...]) -> Callable[[Rewrite], Rule]:
    """Declare a rewrite rule that matches the given classes of logical nodes or expressions, or names of calls.

    To keep planning fast, the driver tries the rule only on nodes of such a class, or that contain such an expression.
    """
    return lambda apply: Rule(apply, frozenset(on if isinstance(on, tuple) else (on,)))
