"""The graph for which the memory layer's statements are planned; see ``memql.shared_plans``.

Only orders of magnitude matter. They make a statement begin at an id, a rare label or a rare type.
"""

from __future__ import annotations

from typing import Final

from memoradb.memql.cost.assumed import TypicalGraph

TYPICAL_GRAPH: Final = TypicalGraph(
    labels={"Memory": 0.9, "Observation": 0.8, "Fact": 0.05, "Session": 0.04, "Entity": 0.03, "Concept": 0.02},
    types={"IN_SESSION": 0.8, "NEXT": 0.8, "ABOUT": 0.8, "ANSWERS": 0.4},
    other_share=0.01,
    identifying_keys=frozenset(
        ("id", "key", "name", "content", "at", "subject", "job", "origin", "retracted_text", "retracted_fact")
    ),
    common_keys=frozenset(
        (
            *("id", "key", "name", "content", "at", "space", "project", "speaker", "role", "message"),
            *("source", "client", "trust", "importance", "confidence"),
        )
    ),
    usual_values={"status": "active"},
)
