"""The statements, by group. ``LOSING`` has those on which columns could cost more than Python objects."""

from __future__ import annotations

from typing import Final

_RATED: Final = "MATCH (v:Viewer)-[r:RATED]->(m:Movie)"
_SORTED: Final = f"{_RATED} WITH v, r, m ORDER BY r.rating DESC, v.id, m.id"
_SEEN: Final = f"{_RATED} WITH v, collect({{}}) AS seen MATCH (v)-[:RATED]->(n:Movie)"

CORRELATION: Final = """
    MATCH (me:Viewer {id: 40})-[mine:RATED]->(:Movie) WITH me, avg(mine.rating) AS my_mean
    MATCH (me)-[x:RATED]->(:Movie)<-[y:RATED]-(other:Viewer) WHERE other <> me
    WITH my_mean, other, collect({x: x, y: y}) AS pairs WHERE size(pairs) > 10
    MATCH (other)-[theirs:RATED]->(:Movie) WITH my_mean, other, pairs, avg(theirs.rating) AS mean
    UNWIND pairs AS r
    WITH other, sum((r.x.rating - my_mean) * (r.y.rating - mean)) AS xy,
         sum((r.x.rating - my_mean) ^ 2) AS xx, sum((r.y.rating - mean) ^ 2) AS yy WHERE xx * yy > 0
    RETURN other.id, round(xy / sqrt(xx * yy), 6) AS c ORDER BY c DESC, other.id LIMIT 10"""

COLLECTING: Final = {
    "correlation of ratings": CORRELATION,
    "a list that filters the next hop": """
        MATCH (v:Viewer)-[:RATED]->(m:Movie) WHERE v.id % 4 = 0 WITH m, collect(v) AS fans
        MATCH (m)<-[r:RATED]-(other) WHERE r.rating > 1 AND other IN fans
        RETURN m.id, count(*) AS n ORDER BY n DESC, m.id LIMIT 20""",
    "ratings above the viewer's mean": f"""
        {_RATED} WITH v, avg(r.rating) AS mean, collect({{m: m, s: r.rating}}) AS xs
        UNWIND xs AS x WITH x, mean WHERE x.s > mean
        RETURN x.m.title AS t, count(*) AS n ORDER BY n DESC, t LIMIT 5""",
    "the best three of each group": f"{_SORTED} RETURN v.id, collect({{t: m.title, s: r.rating}})[..3] ORDER BY v.id",
    "the best of each group": f"{_SORTED} WITH m, head(collect(v)) AS best RETURN sum(best.id)",
    "titles, returned": f"{_RATED} RETURN v.id, collect(m.title) ORDER BY v.id",
    "map projections, unwound": f"""
        {_RATED} WITH v, collect(m {{.id, .title}}) AS ms UNWIND ms AS x RETURN count(DISTINCT x.id)""",
}

_TITLES: Final = "MATCH (q:Question) WHERE {} RETURN count(*)"
_DOCUMENTS: Final = "MATCH (d:Document) WHERE {} RETURN count(*)"

SEARCHING: Final = {
    "words joined by OR": _TITLES.format(" OR ".join(f"toLower(q.title) CONTAINS $words[{i}]" for i in range(5))),
    "words in any()": _TITLES.format("any(w IN $words WHERE toLower(q.title) CONTAINS w)"),
    "words in any(), lowered": _TITLES.format("any(w IN $words WHERE toLower(q.title) CONTAINS toLower(w))"),
    "words in a comprehension": _TITLES.format("size([w IN $words WHERE toLower(q.title) CONTAINS w]) > 0"),
    "words unwound": "UNWIND $words AS w " + _TITLES.format("toLower(q.title) CONTAINS w"),
    "one word": _TITLES.format("toLower(q.title) CONTAINS $words[0]"),
    "one word, under trim()": _TITLES.format("toLower(trim(q.title)) CONTAINS $words[0]"),
    "one word, under toString()": _TITLES.format("toLower(toString(q.title)) CONTAINS $words[0]"),
    "long texts": _DOCUMENTS.format("toLower(d.text) CONTAINS $words[0]"),
    "long texts, under trim()": _DOCUMENTS.format("toLower(trim(d.text)) CONTAINS $words[0]"),
    "long texts, words in any()": _DOCUMENTS.format("any(w IN $words WHERE toLower(d.text) CONTAINS w)"),
}

_WRAPPED: Final = """
    UNWIND $data AS row CALL (row) {{
      MERGE (c:Chunk {{id: row.id}}) WITH c, row {} SET c.text = row.text SET c += row.metadata
    }} IN TRANSACTIONS OF 1000 ROWS"""
_LINKED: Final = """
    UNWIND $data AS row MERGE (c:Chunk {{id: row.id}}) WITH c, row {}
    MERGE (s:Source {{id: row.metadata.page}}) MERGE (c)-[:FROM]->(s)"""
_SETTERS: Final = {
    "procedure": "CALL db.create.setNodeVectorProperty(c, 'embedding', row.embedding)",
    "SET": "SET c.embedding = row.embedding",
}

LOADING: Final = {
    f"{title}, by {name}": text.format(setter)
    for title, text in (("chunks in transactions", _WRAPPED), ("chunks with links", _LINKED))
    for name, setter in _SETTERS.items()
}

LOSING: Final = {
    "few rows": "MATCH (v:Viewer {id: 600})-[r:RATED]->(m) WHERE r.rating > 3 RETURN r.rating AS s, collect(m.id)",
    "a few hundred maps": "MATCH (v:Viewer {id: 40})-[r:RATED]->(m) RETURN v.id, collect({t: m.title, s: r.rating})",
    "repeated lists, searched for strings": _SEEN.format("m.title") + " WHERE n.title IN seen RETURN count(*)",
    "repeated lists, indexed": _SEEN.format("m.id") + " RETURN sum(seen[n.id % 5])",
    "repeated lists, in a scalar function": _SEEN.format("m.id") + " RETURN sum(n.id + reverse(seen)[0])",
    "repeated lists of mixed types": _SEEN.format("[m.id, m.title][m.id % 2]") + " WHERE n.id IN seen RETURN count(*)",
    "mixed types, returned": f"{_RATED} RETURN v.id, collect([m.id, m.title][m.id % 2]) ORDER BY v.id",
    "maps, returned": f"{_RATED} RETURN v.id, collect({{t: m.title, s: r.rating}}) ORDER BY v.id",
    "reduce over numbers": f"{_RATED} WITH v, collect(r.rating) AS xs RETURN sum(reduce(s = 0, x IN xs | s + x))",
    "one group": f"{_RATED} WITH r.rating > 0 AS all, collect(m.id) AS ids UNWIND ids AS id RETURN sum(id)",
    "an argument for each row": _TITLES.format("q.title CONTAINS left(q.title, 9)"),
    "trimmed titles, returned": "MATCH (q:Question) RETURN trim(q.title)",
    "lowered long texts, returned": "MATCH (d:Document) RETURN toLower(d.text)",
    "long texts, a word outside ASCII": _DOCUMENTS.format("toLower(d.text) CONTAINS '\u2019'"),
}
