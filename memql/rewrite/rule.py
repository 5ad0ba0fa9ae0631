"""The interface of a rewrite rule.

A rule takes a logical node and returns an equivalent one, or the same object if it does not apply. It either always
helps or enables other rules; cost-based choices belong in ``optimize``. The rule, its function and its file share one
name. The file of that name in ``tests/golden/plans`` shows where it fires and where it must not.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol, TypeAlias

from memoradb.storage.view import Fact, IndexDefinition

from ..plan.nodes import LogicalNode


class RuleCatalog(Protocol):
    """The information about the graph that rules may use."""

    def indexes(self) -> Sequence[IndexDefinition]:
        """Return all index and constraint definitions."""
        ...

    def fact(self, fact: Fact) -> bool:
        """Return whether ``fact`` holds; if so, the plan becomes dependent on it."""
        ...


Rule: TypeAlias = Callable[[LogicalNode, RuleCatalog], LogicalNode]
