"""Load APOC's declarations, and say what to write for the names that are not built."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from memoradb.core.values import Value

from ..exec.runtime.context import Context
from . import aggregates, convert, create, dates, lists, maps, meta, operands, paths, refactor, schema, text, trees  # noqa: F401
from .declare import function, procedure

_INSTEAD: Final = {
    "algo.astarconfig": "Write `db.path.cheapest` with the option `place`.",
    "atomic": "Write SET; transactions are serializable, so no update is lost.",
    "any.isdeleted": "Match the element again by its elementId.",
    "bitwise math number scoring": "Write MemQL's operators and functions of numbers, or `apoc.text.format`.",
    "coll.elements": "Write list[0], list[1] and so on.",
    "coll.avgduration": "Write UNWIND and avg().",
    "convert.toboolean convert.tofloat convert.toint convert.tostring": (
        "Write toBoolean(), toFloat(), toInteger() or toString(), or their forms for lists, such as toStringList()."
    ),
    "create.clonepath create.vpattern nodes.collapse nodes.group graph": (
        "Write `apoc.create.vNode` and `apoc.create.vRelationship`, or collect elements with `apoc.agg.graph`."
    ),
    "custom static": "Register a procedure or function in Python.",
    "cypher.runfirstcolumn": "Write `apoc.cypher.runFirstColumnSingle` or `apoc.cypher.runFirstColumnMany`.",
    "cypher.runtimeboxed": "Write `apoc.cypher.run`, and give the calling statement a time limit.",
    "cypher.runfile cypher.runschemafile": "Run the file with `memoradb query`.",
    "data.": "Write `apoc.text.regexGroups`.",
    "diff hashing": "Compare properties(), or write `apoc.util.sha256([apoc.convert.toSortedJsonMap(x)])`.",
    "export": "Run `memoradb export`, or return `apoc.convert.toJson(...)`.",
    "import": "Run `memoradb import`, which reads what APOC exports.",
    "load.csv": "Write LOAD CSV.",
    "load": "Write LOAD CSV or `apoc.load.json`, or pass the data as a parameter.",
    "lock warmup": "Leave it out: MemoraDB does not need it.",
    "meta.type meta.istype": "Write `apoc.meta.cypher.type`, `apoc.meta.cypher.types` or `apoc.meta.cypher.isType`.",
    "meta.data.of meta.graph.of": "Write `apoc.meta.data`, or `apoc.meta.subGraph` with `includeLabels`.",
    "ml nlp": "Write `ai.embedding`, or call the service from your program.",
    "nodes.cycles": "Write MATCH p = (n)-[*]->(n).",
    "periodic.truncate": "Write MATCH (n) CALL (n) { DETACH DELETE n } IN TRANSACTIONS.",
    "periodic ttl": "Let your program or the system's scheduler send the statement.",
    "refactor.rename.relationshipproperty": "Write `apoc.refactor.rename.typeProperty`.",
    "search": "Write MATCH with WHERE, or use a full-text index.",
    "spatial": "Write ORDER BY point.distance(a, b); MemoraDB does not look up addresses.",
    "stats": "Write COUNT { (n)--() } and percentileDisc().",
    "text.doublemetaphone": "Write `apoc.text.phonetic`.",
    "trigger uuid": "Follow the change feed, or put the write in the statement itself.",
    "util.compress util.decompress": "Store the text as it is, or compress it in your program.",
}
"""Advice by the beginnings of names. The first that fits is given."""


def instead(name: str) -> str | None:
    """Return what to write for a lower-case name that is not built."""
    fitting = (
        advice for starts, advice in _INSTEAD.items() if name.removeprefix("apoc.").startswith((*starts.split(),))
    )
    return next(fitting, None)


function("version() STRING", "The version of APOC whose names and results these follow.", lambda: "5.26.0")


@procedure(
    "help(proc STRING) type STRING, name STRING, text STRING, signature STRING, roles LIST?, writes BOOLEAN?, "
    "core BOOLEAN, isDeprecated BOOLEAN"
)
def _help(context: Context, word: str) -> Iterator[Value]:
    """List APOC's names that contain a word; with `+` after it, also those whose description does."""
    for kind, declared in (("procedure", context.procedures), ("function", context.functions)):
        for one in declared:
            searched = f"{one.name} {one.description}" if word.endswith("+") else one.name
            if one.name.startswith("apoc.") and word.strip().rstrip("+").lower() in searched.lower():
                writes = getattr(one, "mode", "") == "WRITE" if kind == "procedure" else None
                yield kind, one.name, one.description, one.signature, None, writes, True, False
