"""A label or type for each row, beside the same rows sent with a written name."""

from __future__ import annotations

from .pair import Pair

EACH = "UNWIND $rows AS row "
INDEXES = ("CREATE INDEX FOR (n:Tag) ON (n.id)", "CREATE INDEX FOR (n:Topic) ON (n.id)")


def pairs(people: int) -> list[Pair]:
    """List the comparisons, for one row and one node per 5 people."""
    rows = [{"id": number, "label": ("Tag", "Topic")[number % 2]} for number in range(people // 5)]
    stored = EACH + "CREATE (:$(row.label) {id: row.id})"

    def by_label(clause: str) -> str:
        arms = (f"{EACH}FILTER row.label = '{label}' {clause.replace('LABEL', label)}" for label in ("Tag", "Topic"))
        return " UNION ALL ".join(arms)

    def pair(name: str, keyword: str, setup: tuple[str, ...], written: str | None = None) -> Pair:
        clause = keyword + " (n:LABEL {id: row.id}) RETURN n.id"
        return Pair(
            name, EACH + clause.replace("LABEL", "$(row.label)"), by_label(clause), {"rows": rows}, setup, written
        )

    return [
        pair("MATCH with an index", "MATCH", (*INDEXES, stored)),
        pair("MATCH without an index", "MATCH", (stored,)),
        pair("MERGE with an index", "MERGE", (*INDEXES, stored), "MATCH (n) RETURN count(*)"),
    ]
