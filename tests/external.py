"""Locates the third-party test data that this repository does not include.

Each data set has an environment variable and a default folder beside the checkout. If the default folder is missing,
its tests are skipped with download instructions. If the variable is set they always run, so a wrong path fails.
"""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

import pytest


@dataclass(frozen=True)
class ExternalData:
    variable: str
    default: str
    """Path relative to the parent folder of the checkout."""
    source: str

    @property
    def path(self) -> Path:
        return Path(os.environ.get(self.variable) or Path(__file__).parents[2] / self.default).resolve()

    @property
    def is_missing(self) -> bool:
        return not os.environ.get(self.variable) and not self.path.exists()

    @property
    def instructions(self) -> str:
        return f"no test data in {self.path}: set {self.variable} to {self.source}"

    @property
    def required(self) -> pytest.MarkDecorator:
        """A mark that skips a test if the data is missing."""
        return pytest.mark.skipif(self.is_missing, reason=self.instructions)


OPENCYPHER_KIT = ExternalData(
    "OPENCYPHER_KIT", "shared/tck", "the folder tck of https://github.com/opencypher/openCypher, commit 677cbaf"
)
RAFT_TRACES = ExternalData(
    "RAFT_TRACES", "shared/raft-traces", "a checkout of https://github.com/etcd-io/raft, commit cdfbeed"
)
AGENT_MEMORY_KIT = ExternalData(
    "AGENT_MEMORY_KIT",
    "agent-memory-tck",
    "a checkout of https://github.com/neo4j-labs/agent-memory-tck, commit 4603b91",
)
APOC_MANUAL = ExternalData(
    "APOC_MANUAL",
    "neo4j-apoc-procedures",
    "a checkout of https://github.com/neo4j-contrib/neo4j-apoc-procedures, commit 9f91995 of the branch 4.4",
)
CYPHER_MANUAL = ExternalData(
    "CYPHER_MANUAL", "docs-cypher", "a checkout of https://github.com/neo4j/docs-cypher, commit ad1e5fd"
)
MOVIES = ExternalData(
    "MOVIES", "movies", "a checkout of https://github.com/neo4j-graph-examples/movies, commit fb0e497"
)
NEO4J_GRAPHQL = ExternalData(
    "NEO4J_GRAPHQL", "neo4j-graphql", "a checkout of https://github.com/neo4j/graphql, commit 1419ecc"
)
NORTHWIND = ExternalData(
    "NORTHWIND", "northwind", "a checkout of https://github.com/neo4j-graph-examples/northwind, commit 47c5b50"
)
