"""Reads LDBC's statements from its repositories (Apache 2.0), and lists every change that a peer's text needs.

MemoraDB runs the Cypher for Neo4j unchanged. Interactive is version 1, except for two queries whose Cypher there tests
for null with ``CASE x WHEN null``, which never matches. DuckDB runs its own SQL for Interactive, and Umbra's for BI.
"""

from __future__ import annotations

import re
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Final

from bench.datasets import clone
from bench.engine.adapters import Parameters

from .answers import milliseconds

SUITES: Final = {
    "interactive": [*(f"complex{n}" for n in range(1, 15)), *(f"short{n}" for n in range(1, 8))],
    "bi": [f"bi{n}" for n in range(1, 21)],
}
FROM_VERSION_2: Final = ("complex1", "short7")

SQL_CORRECTIONS: Final = {
    # The minutes are whole, but DuckDB's / gives a fraction.
    "complex7": [(r"/ 60", "// 60")],
    # A reply counts once, however many of its post's tags match.
    "complex12": [(r"count\(\*\)", "count(DISTINCT p1.m_messageid)")],
    # Break ties as the Cypher does.
    "short2": [(r"desc(?=\s+limit)", "desc, m_messageid"), (r"p2\.m_messageid desc", "p1.m_messageid")],
    # Return the columns in the Cypher's order.
    "short4": [(r"(COALESCE\(.*\)), (\w+)", r"\2, \1")],
    # DuckDB's float has only four bytes.
    "bi13": [(r"::float", "::double")],
}
"""Regular expressions with their replacements."""

_ROOT_POSTS: Final = """
    CREATE TABLE RootPosts AS
    WITH RECURSIVE threads(id, root, language, forum) AS (
        SELECT MessageId, MessageId, RootPostLanguage, ContainerForumId FROM Message WHERE ParentMessageId IS NULL
        UNION ALL
        SELECT MessageId, root, language, forum FROM Message JOIN threads ON ParentMessageId = id)
    FROM threads"""
"""Derives the columns that a reply copies from its post. Our generator writes them, so this is only timed."""

_BREADTH_FIRST: Final = """
    WITH RECURSIVE reached(id, hops) USING KEY (id) AS (
        SELECT :person1Id::BIGINT, 0
        UNION ALL
        SELECT DISTINCT k_person2id, hops + 1 FROM reached JOIN knows ON k_person1id = id
        WHERE k_person2id NOT IN (SELECT id FROM recurring.reached)
          AND NOT EXISTS (FROM reached WHERE id = :person2Id))"""
SQL_REPLACEMENTS: Final = {
    "complex13": f"{_BREADTH_FIRST} SELECT coalesce(min(hops), -1) FROM reached WHERE id = :person2Id",
    "complex14": f"""{_BREADTH_FIRST},
    routes(ids, hops) AS (
        SELECT [id], hops FROM reached WHERE id = :person2Id
        UNION ALL
        SELECT list_prepend(id, ids), reached.hops FROM routes JOIN knows ON k_person1id = ids[1]
        JOIN reached ON id = k_person2id AND reached.hops = routes.hops - 1),
    steps AS (
        SELECT ids, unnest(ids[:-2] || ids[2:]) AS author, unnest(ids[2:] || ids[:-2]) AS addressee
        FROM routes WHERE hops = 0),
    written AS (
        SELECT m_messageid, m_c_replyof, m_creatorid FROM message WHERE m_creatorid IN (SELECT author FROM steps)),
    replies AS (
        SELECT reply.m_creatorid AS author, parent.m_creatorid AS addressee,
               if(parent.m_c_replyof IS NULL, 1.0, 0.5) AS weight
        FROM written reply JOIN written parent ON reply.m_c_replyof = parent.m_messageid)
    SELECT ids, coalesce(sum(weight), 0)::DOUBLE AS total FROM steps LEFT JOIN replies USING (author, addressee)
    GROUP BY ids ORDER BY total DESC""",
}
"""LDBC's SQL for these enumerates all paths from the start, and that of 14 counts list positions from 0."""

LADYBUG_DIALECT: Final = (
    # A node has one label, so posts and comments share a table.
    (r":Post\)", ":Message {isPost: true})"),
    (r":Comment\)", ":Message {isPost: false})"),
    (r"(\w+):Comment AS", r"NOT \1.isPost AS"),
    # Its functions have other names, its conversion to integers rounds, and its lists start at 1.
    (r"toInteger\((.*)\) AS", r"to_int64(floor(\1)) AS"),
    (r"toInteger\(", "to_int64("),
    (r"toFloat\(", "to_double("),
    (r"duration\(\{(\w+): (\S+)\}\)", r"to_\1(\2)"),
    (r"datetime\(\{epochMillis: (\S+)\}\)", r"epoch_ms(\1)"),
    (r"([$\w.]+)\.(year|month|day)\b", r"date_part('\2', \1)"),
    (r"(\$\w+ [<>]=?) ([\w.]+) ([<>]=? \$\w+)", r"\1 \2 AND \2 \3"),
    (r"head\((.*)\) AS", r"\1[1] AS"),
    (r"\)\[0\]", ")[1]"),
    # It refuses a sorted WITH without paging, lists of mixed types or of nodes, and arrows with two heads.
    (r"(ASC)(\s+WITH)", r"\1 SKIP 0\2"),
    (r"(\[\w+\.name), ([\w.]+),", r"\1, CAST(\2 AS STRING),"),
    (r"(\w+) IN \[(\w+), (\w+)\]", r"(\1 = \2 OR \1 = \3)"),
    (r"(collect\(|NOT )city\b", r"\1city.id"),
    (r"<(-\[:\w+\]-)>", r"\1"),
    (r"shortestPath\((.*)\*(.*)\)", r"\1* SHORTEST \2"),
)
"""Regular expressions with their replacements. They change spellings, and not the structure of a query."""

_clone = cache(clone)


def _read(source: str, path: str) -> str:
    return Path(_clone(source), path).read_text("utf-8")


def _stem(query: str) -> str:
    return re.sub(r"(\d+)", r"-\1", query)


def _without_comments(text: str) -> str:
    return re.sub(r"(?s:/\*.*?\*/)|(//|--).*", "", text).strip("; \n")


def _inlined(text: str, sign: str, values: Parameters) -> str:
    """Replace the parameters, which start with ``sign``, by literals. A peer can then plan for their values."""
    for name, value in values.items():
        literal = f"CAST('{value:%Y-%m-%d %H:%M:%S}' AS TIMESTAMP)" if isinstance(value, datetime) else repr(value)
        text = re.sub(rf"(?<!:){re.escape(sign)}{name}\b", literal, text)
    return text


def cypher(query: str) -> str:
    if query in SUITES["bi"]:
        return _read("bi", f"neo4j/queries/{_stem(query)}.cypher")
    source = "interactive-2" if query in FROM_VERSION_2 else "interactive"
    return _read(source, f"cypher/queries/interactive-{_stem(query)}.cypher")


def cypher_values(query: str, values: Parameters) -> Parameters:
    if query in SUITES["bi"]:
        return values
    return {name: milliseconds(value) if isinstance(value, datetime) else value for name, value in values.items()}


def sql(query: str) -> str:
    if query in SQL_REPLACEMENTS:
        return SQL_REPLACEMENTS[query]
    if query in SUITES["bi"]:
        text = _read("bi", f"umbra/queries/{_stem(query)}.sql")
    else:
        text = _read("interactive", f"duckdb/queries/interactive-{_stem(query)}.sql")
    text = _without_comments(text)
    for pattern, replacement in SQL_CORRECTIONS.get(query, ()):
        text, count = re.subn(pattern, replacement, text)
        assert count == 1, f"{pattern} occurs {count} times in {query}"
    return text


def text_for(engine: str, query: str, values: Parameters) -> str:
    if engine == "memoradb":
        return cypher(query)
    if engine == "duckdb":
        return _inlined(sql(query), ":", values)
    text = _without_comments(cypher(query))
    for pattern, replacement in LADYBUG_DIALECT:
        text = re.sub(pattern, replacement, text)
    return _inlined(text, "$", cypher_values(query, values))


def cypher_indexes() -> list[str]:
    """Return BI's indexes. They include those of Interactive, whose script has the syntax of Neo4j 4."""
    script = _without_comments(_read("bi", "neo4j/ddl/indices.cypher"))
    return script.replace(" FOR ", " IF NOT EXISTS FOR ").split(";")


def projection(query: str) -> str | None:
    """Return the statement that builds the weighted graph which a query expects, if it expects one."""
    return _read("bi", f"neo4j/queries/{_stem(query)}-create-graph.cypher") if query in ("bi19", "bi20") else None


def sql_preparation(suite: str) -> str:
    """Return the script that builds Interactive's indexes, or BI's precomputed tables."""
    if suite == "interactive":
        # LDBC's script lacks the index that short reads 4 to 7 need.
        index = "CREATE UNIQUE INDEX message_key ON message (m_messageid);"
        return index + _read("interactive", "duckdb/ddl/schema_constraints.sql")
    return "\n".join(_precomputed_tables().values())


@cache
def _precomputed_tables() -> dict[str, str]:
    """Return the script that builds each of BI's precomputed tables, by the table's name."""
    scripts = (_read("bi", f"umbra/dml/precomp/bi-{number}.sql") for number in (4, 6, 19, 20))
    portable = (re.sub(r"with \(storage = paged\)|with time zone", "", script) for script in scripts)
    return {re.findall(r"CREATE TABLE (\w+)", script)[0]: script for script in portable}


def precomputations(query: str) -> list[str]:
    """Return the scripts that compute what the SQL of a query reads, and its Cypher has to find for itself."""
    if query not in SUITES["bi"]:
        return []
    text = sql(query)
    scripts = [script for table, script in _precomputed_tables().items() if table.lower() in text.lower()]
    reads_roots = any(re.search("(?i)RootPost|ContainerForumId", part) for part in (text, *scripts))
    return [_ROOT_POSTS, *scripts] if reads_roots else scripts
