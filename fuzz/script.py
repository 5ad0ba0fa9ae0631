"""Stores a finding as a self-contained ``.mql`` script that ``memoradb shell`` can run.

::

    // --- graph
    CREATE (n0:A {x: 1});
    // --- parameters
    :param {`p`: 1};
    // --- query
    MATCH (n:A) WHERE n.x = $p RETURN n.x;
    // --- expected
    // 1 row
    // --- found
    // 0 rows

A replay reads the graph, the parameters, the query and the tiny thresholds. The statements before and after the query
are for the shell, where they do what the oracle did.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import memoradb
from memoradb.core.errors import ConfigurationError, MemoraDBError
from memoradb.core.text.text_files import decode
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax.parser import parse

from . import thresholds
from .oracles.agreement import Finding
from .oracles.reference.clauses import updates_in
from .oracles.reference.loading import IMPORT_DIRECTORY
from .oracles.steps import SHOW_GRAPH, Steps
from .strategies.queries import Query
from .strategies.values import text_of

_MARK = "// --- "


@dataclass(frozen=True)
class Script:
    """A query and the statement that creates its graph (empty for an empty graph)."""

    graph: str
    query: Query
    comments: dict[str, str] = field(default_factory=dict)
    steps: Steps = field(default_factory=Steps)
    tiny: Sequence[str] = ()
    """The thresholds that must be tiny."""

    def text(self) -> str:
        """Return the content of the script file."""
        query, steps = self.query, self.steps
        sections = {
            "before the graph": steps.before_graph,
            "graph": [self.graph] if self.graph else [],
            "parameters": [f":param {text_of(query.parameters)}"] if query.parameters else [],
            "before the query": steps.before,
            "query": [query.text],
            "after the query": [SHOW_GRAPH, *steps.after] if query.writes else steps.after,
        }
        lines = []
        for name, statements in sections.items():
            if statements:
                lines += [_MARK + name, *(f"{statement};" for statement in statements)]
        for name, text in {thresholds.SECTION: "\n".join(self.tiny), **self.comments}.items():
            if text:
                lines += [_MARK + name, *(f"// {line}" for line in text.splitlines())]
        return "\n".join(lines) + "\n"


def script_of(graph: str, query: Query, finding: Finding, tiny: Sequence[str] = ()) -> Script:
    """Build the script that reproduces a finding."""
    comments = {
        "oracle": f"{finding.oracle}: {finding.what}",
        "expected": finding.expected,
        "found": finding.found,
        "to see it": _command(query, finding, tiny),
    }
    return Script(graph, query, comments, finding.steps or Steps(), tiny)


def _command(query: Query, finding: Finding, tiny: Sequence[str]) -> str:
    if finding.steps is None or tiny or "CALL fuzz." in query.text:
        return "memoradb fuzz replay FILE\nThe shell lacks the settings or procedures that this fault needs."
    files = f' --import-directory "{IMPORT_DIRECTORY}"' if "LOAD CSV" in query.text else ""
    return f"memoradb shell --keep-going --data NEW_DIRECTORY{files} < FILE"


def read_script(path: Path) -> Script:
    """Parse a script file.

    Raises:
        ConfigurationError: the file has no query section, or names an unknown threshold.
    """
    sections: dict[str, list[str]] = {}
    at: list[str] = []
    content = decode(path.read_bytes(), str(path)).replace("\r\n", "\n")
    for line in content.splitlines():
        if line.startswith(_MARK):
            at = sections.setdefault(line.removeprefix(_MARK).strip(), [])
        elif not line.startswith("//"):
            at.append(line)
    if "query" not in sections:
        raise ConfigurationError(f"{path} is no fuzz script.", hint=f"It has no section `{_MARK}query`.")
    text = _statement(sections["query"])
    graph = _statement(sections.get("graph", []))
    parameters = _parameters(_statement(sections["parameters"])) if "parameters" in sections else {}
    tiny = thresholds.recorded(content)
    if unknown := set(tiny) - set(thresholds.TINY):
        raise ConfigurationError(f"This version has no threshold {min(unknown)}.", hint=f"Remove it from {path}.")
    return Script(graph, Query(text, parameters, _writes(text)), tiny=tiny)


def _parameters(text: str) -> dict[str, Any]:
    """Evaluate ``:param`` with a map, or the RETURN with a column for each parameter that older scripts have."""
    with memoradb.open(None) as database:
        if text.startswith(":param"):
            return database.execute(f"RETURN {text.removeprefix(':param')}").rows[0][0]
        result = database.execute(text)
        return dict(zip(result.columns, result.rows[0], strict=True))


def _statement(lines: list[str]) -> str:
    return "\n".join(lines).strip().removesuffix(";")


def _writes(text: str) -> bool:
    try:
        body = parse(text).body
    except MemoraDBError:
        return False
    return isinstance(body, (a.SingleQuery, a.Union)) and updates_in(body)
