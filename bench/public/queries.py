"""The queries of two public benchmarks. They are read from a clone, bare or not, and never stored here.

| suite | repository on GitHub | authors | licence |
|---|---|---|---|
| ldbc | `prrao87/graph-benchmark-ldbc` | Prashanth Rao | MIT |
| lsqb | `ldbc/lsqb` | Amine Mhedhbi, Gábor Szárnyas and others, for LDBC | Apache 2.0 |

Each peer runs the text written for it, if there is one. For ldbc, MemoraDB runs Ladybug's text and DuckDB a
translation of it. For lsqb, MemoraDB runs the openCypher text, and Ladybug and lance-graph the one for Kuzu.
"""

from __future__ import annotations

import ast
import re
from dataclasses import dataclass
from datetime import date
from typing import Any

from bench.parts import read_from_clone

Texts = dict[str, dict[str, str]]
"""The statements by engine and query name."""


@dataclass
class Pattern:
    """The parts of an ldbc query, which is one MATCH with a conjunction of comparisons."""

    labels: dict[str, str]
    edges: list[tuple[str, str, str]]
    """Source variable, type and target variable."""
    conditions: list[tuple[str, str, str, Any]]
    """Variable, property, operator and value."""
    returned: str


def parse(text: str) -> Pattern:
    head, returned = " ".join(text.split()).rstrip(";").split(" RETURN ")
    match, _, where = head.partition(" WHERE ")
    pattern = Pattern({}, [], [], returned)
    previous = ""
    for back, kind, variable, label, key, value in re.findall(
        r"(?:(<?)-\[:(\w+)\]->?)?\((\w*):?(\w*)(?: \{(\w+): (.*?)\})?\)", match
    ):
        name = variable or f"n{len(pattern.labels)}"
        pattern.labels.setdefault(name, label)
        if kind:
            pattern.edges.append((name, kind, previous) if back else (previous, kind, name))
        if key:
            pattern.conditions.append((name, key, "=", _value(value)))
        previous = name
    for condition in filter(None, where.split(" AND ")):
        found = re.fullmatch(r"(\w+)\.(\w+) (=|<>|>|CONTAINS|IS NOT) (.+)", condition)
        if found is None:
            raise ValueError(f"Unsupported condition: {condition}")
        pattern.conditions.append((found[1], found[2], found[3], _value(found[4])))
    return pattern


def _value(literal: str) -> Any:
    if literal.startswith("DATE"):
        return date.fromisoformat(literal.split('"')[1])
    return None if literal == "NULL" else ast.literal_eval(literal)


def _literal(value: object) -> str:
    return "NULL" if value is None else str(value) if isinstance(value, int) else f"'{value}'"


def _sql(pattern: Pattern) -> str:
    """Translate a query, joining a node's table only if a property other than its key is read."""
    read = {name for name, key, *_ in pattern.conditions if key != "ID"}
    read.update(re.findall(r"(\w+)\.(?!ID)", pattern.returned))
    tables = [f"{pattern.labels[name]} {name}" for name in sorted(read)]
    keys, tests = {name: f"{name}.ID" for name in read}, []
    for i, (source, kind, target) in enumerate(pattern.edges):
        tables.append(f"{kind} e{i}")
        for name, column in ((source, f"e{i}.src"), (target, f"e{i}.dst")):
            if keys.setdefault(name, column) != column:
                tests.append(f"{keys[name]} = {column}")
    for name, key, operator, value in pattern.conditions:
        left, right = f"{name}.{key}", _literal(value)
        tests.append(f"contains({left}, {right})" if operator == "CONTAINS" else f"{left} {operator} {right}")
    items, rest = re.split(r"(?= ORDER BY| LIMIT|$)", pattern.returned, maxsplit=1)
    grouping = " GROUP BY ALL" if "COUNT" in items else ""
    text = f"SELECT {items} FROM {', '.join(tables)} WHERE {' AND '.join(tests)}{grouping}{rest}"
    return re.sub(r"(\w+)\.ID", lambda found: keys[found[1]], text)


def _embedded(source: bytes) -> dict[str, str]:
    """Extract the query of each ``run_query`` function, with its parameters inlined. The source is not executed."""
    texts = {}
    for function in ast.parse(source).body:
        if isinstance(function, ast.FunctionDef) and function.name.startswith("run_query"):
            text = next(ast.literal_eval(s.value) for s in function.body if isinstance(s, ast.Assign))
            values = next((ast.literal_eval(n) for n in ast.walk(function) if isinstance(n, ast.Dict)), {})
            for name, value in values.items():
                text = re.sub(rf"\${name}\b", _literal(value), text)
            texts[function.name.replace("run_query", "ldbc")] = text.strip().rstrip(";")
    return texts


def ldbc(clone: str) -> Texts:
    cypher = _embedded(read_from_clone(clone, "ladybugdb/query.py"))
    return {
        "memoradb": cypher,
        "ladybug": cypher,
        "duckdb": {name: _sql(parse(text)) for name, text in cypher.items()},
        "lance_graph": _embedded(read_from_clone(clone, "lance_graph/query.py")),
    }


def lsqb(clone: str) -> Texts:
    def read(path: str) -> dict[str, str]:
        return {f"lsqb{i}": read_from_clone(clone, path.format(i)).decode().strip().rstrip(";") for i in range(1, 10)}

    kuzu = {name: text.replace(".TagId", ".ID") for name, text in read("kuzu/q{}.cypher").items()}
    return {
        "memoradb": read("cypher/q{}.cypher"),
        "ladybug": kuzu,
        "duckdb": read("sql/q{}.sql"),
        "lance_graph": {name: _for_lance(text.replace(".ID", ".id")) for name, text in kuzu.items()},
    }


def _for_lance(text: str) -> str:
    """Name the anonymous nodes and replace ``id()``, which lance-graph lacks."""
    return re.sub(r"\(:", lambda found: f"(n{found.start()}:", re.sub(r"id\((\w+)\)", r"\1.id", text))
