"""Generated queries that make one rewrite rule, physical alternative or kernel fire.

``BIASED`` has a generator for each name of ``rewrite.switches``. It is given a ``Pieces``, which draws names, patterns,
conditions and values over the fuzz vocabulary (labels A, B, C; types R, S, T; keys x, y: int, s: str, f: float, b:
bool, l: list of int, d: date, m: anything, id: unique), and returns the text. Not every text must make its switch fire,
but at least one in ten does, and a switch that never fires fails the test. ``SCHEMA`` stands on half of the graphs.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

from memoradb.fuzz.strategies import collecting, named_conditions, unequal_joins
from memoradb.fuzz.strategies.drawing import Draw
from memoradb.fuzz.strategies.expressions import Expressions
from memoradb.fuzz.strategies.grouped_matches import grouped_match
from memoradb.fuzz.strategies.ordered import ordered_query
from memoradb.fuzz.strategies.patterns import Patterns
from memoradb.fuzz.strategies.projections import Projections

SCHEMA: Final = (
    "CREATE CONSTRAINT each_id FOR (n:A) REQUIRE n.id IS UNIQUE",
    "CREATE CONSTRAINT each_id_there FOR (n:A) REQUIRE n.id IS NOT NULL",
    "CREATE CONSTRAINT each_id_of_b FOR (n:B) REQUIRE n.id IS NOT NULL",
    "CREATE INDEX each_number FOR (n:A) ON (n.x)",
    "CREATE INDEX each_text FOR (n:B) ON (n.s)",
    "CREATE INDEX each_related FOR ()-[r:R]-() ON (r.x)",
    "CREATE VECTOR INDEX each_cosine FOR (n:A) ON (n.v) OPTIONS {indexConfig: {`vector.dimensions`: 2, "
    "`vector.similarity_function`: 'cosine'}}",
)


class Pieces:
    """Draws random query fragments for the generators."""

    def __init__(self, draw: Draw) -> None:
        self.draw = draw
        self.expressions = Expressions(draw)
        self.patterns = Patterns(draw, self.expressions)
        self.projections = Projections(draw, self.expressions)
        self.one = draw.choice
        self.chance = draw.chance

    def label(self) -> str:
        """Draw a label such as ``:A``, or an empty string."""
        return self.draw.weighted(((4, ""), (3, ":A"), (2, ":B"), (1, ":C"), (1, ":A:B")))

    def arrow(self, name: str = "") -> str:
        """Draw a relationship called ``name``, in any direction."""
        inside = f"[{name}{self.draw.weighted(((3, ''), (3, ':R'), (2, ':S'), (1, ':R|S'), (1, ':T')))}]"
        left, right = self.draw.weighted(((5, ("-", "->")), (3, ("<-", "-")), (2, ("-", "-"))))
        return f"{left}{inside}{right}"

    def hop(self, source: str, target: str, name: str = "") -> str:
        """``(source)-[name]->(target)``; the target may have a label."""
        return f"({source}){self.arrow(name)}({target}{self.label()})"

    def chain(self, *names: str) -> str:
        """A path through these nodes."""
        return f"({names[0]}{self.label()})" + "".join(f"{self.arrow()}({n}{self.label()})" for n in names[1:])

    def simple(self, variable: str) -> str:
        """A condition on a node that cannot fail."""
        return self.one(
            (
                f"{variable}.x > {self.draw.integer(-1, 3)}",
                f"{variable}.x <= {self.draw.integer(0, 4)}",
                f"{variable}.s CONTAINS 'a'",
                f"{variable}.b",
                f"{variable}.y <> {self.draw.integer(0, 3)}",
                f"{variable}:B",
                f"NOT {variable}.x = 1",
                f"{variable}.m IS NOT NULL",
                f"{variable}.x = $p",
                f"{variable}.x IN [0, 1, 2]",
                f"({variable}.x = 1 OR {variable}.y > 0)",
                f"({variable}.f > 0.5 AND {variable}.x >= 0)",
                f"{variable}.d IS NULL",
                f"{variable}.m = {variable}.x",
            )
        ).replace(f"{variable}.b", f"{variable}.b = true")

    def condition(self, **kinds: str) -> str:
        """Any condition over these variables; it may fail."""
        return self.expressions.where(kinds, self.draw.integer(0, 2))

    def either(self, variable: str) -> str:
        """Draw a condition that is usually, but not always, unable to fail."""
        return self.condition(**{variable: "node"}) if self.chance(20) else self.simple(variable)

    def value(self, variable: str) -> str:
        """Draw an expression over a node variable."""
        key = self.one(("x", "y", "s", "f", "b", "l", "d", "m", "id"))
        return f"{variable}.{key}"

    def page(self, keys: str) -> str:
        """Draw an ORDER BY with optional paging."""
        text = f" ORDER BY {keys}{self.one(('', ' DESC'))}"
        if self.chance(30):
            text += f" SKIP {self.draw.integer(0, 2)}"
        return text + f" LIMIT {self.draw.integer(0, 4)}"


Biased: TypeAlias = Callable[[Pieces], str]


# --- rules -------------------------------------------------------------------


def fold_constants(p: Pieces) -> str:
    number = f"{p.draw.integer(0, 9)} {p.one('+-*')} {p.draw.integer(0, 5)}"
    shown = f"{number} AS c, -({number}) * n.x AS d"
    return f"MATCH (n{p.label()}) WHERE n.x < $p + {number} OR {p.either('n')} RETURN {shown}"


def simplify_predicates(p: Pieces) -> str:
    joined = p.one((f"{p.either('n')} AND true", f"{p.either('n')} OR false", f"true AND ({p.simple('n')})"))
    return f"MATCH (n) WHERE {joined} AND NOT NOT ({p.simple('n')} OR {p.simple('n')}) RETURN {p.value('n')} AS c"


def push_filter_down(p: Pieces) -> str:
    more = p.one(("", ", n.y AS y", ", n.x * 2 AS y", ", size(labels(n)) AS y"))
    test = p.one((p.either("n"), p.simple("n") + " AND x > 0", "x = 1", "x IS NOT NULL AND " + p.simple("n")))
    between = p.one(("", "", "UNWIND [1, 2] AS u\n", f"OPTIONAL MATCH {p.hop('n', 'o')}\n"))
    return (
        f"MATCH {p.chain('n', 'k')[:99]}\n{between}WITH n, n.x AS x{more} WHERE {test}\nRETURN x, {p.value('n')} AS c"
    )


def merge_matches(p: Pieces) -> str:
    kept = p.one(("WITH a, b\n", "WITH b\n", ""))
    first = f"MATCH {p.hop('a', 'b')} WHERE {p.simple('a')}\n"
    return f"{first}{kept}MATCH {p.hop('b', 'c')}\nRETURN {p.value('b')} AS v, {p.value('c')} AS w"


def drop_existing_not_null(p: Pieces) -> str:
    return f"MATCH (n:A)-->(m:B) WHERE n.id IS NOT NULL AND m.id IS NOT NULL AND {p.either('m')} RETURN count(*) AS c"


def remove_redundant_distinct(p: Pieces) -> str:
    return p.one(
        (
            f"MATCH {p.chain('n', 'm')} RETURN DISTINCT {p.value('n')} AS k, count(*) AS c",
            f"MATCH {p.chain('n', 'm')} WITH DISTINCT n WITH DISTINCT n RETURN {p.value('n')} AS c",
            f"MATCH (n:A) WHERE {p.either('n')} RETURN DISTINCT n.id AS i, {p.value('n')} AS c",
            f"MATCH (n{p.label()}) WHERE {p.either('n')} RETURN DISTINCT n, n.x AS x",
            f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, max(DISTINCT m.x) AS a, min(DISTINCT m.m) AS b",
        )
    )


def count_never_null(p: Pieces) -> str:
    counted = p.one(("n", "m", "r", "n.id", "m.id"))
    return f"MATCH (n:A){p.arrow('r')}(m{p.label()}) RETURN {p.value('n')} AS k, count({counted}) AS c"


def group_by_element(p: Pieces) -> str:
    return f"MATCH (n:A){p.arrow()}(m) RETURN n.id AS i, {p.value('n')} AS k, count(*) AS c, sum(m.x) AS s"


def order_by_limit_to_top(p: Pieces) -> str:
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, m.id AS j, {p.value('n')} AS c{p.page('n.x, i, j')}"


def order_by_distance_to_knn(p: Pieces) -> str:
    where = p.one((" WHERE n.v IS NOT NULL", " WHERE n.v IS NOT NULL", ""))
    similarity = f"vector.similarity.cosine(n.v, {p.one(('$near', '$near', '[1.0, 2.0]'))})"
    return f"MATCH (n:A){where} RETURN n.id AS i ORDER BY {similarity} DESC LIMIT {p.draw.integer(1, 4)}"


def fetch_after_top(p: Pieces) -> str:
    later = p.one((p.value("n"), f"COUNT {{ {p.hop('n', '')} }}", f"EXISTS {{ {p.hop('n', '')} }}"))
    return f"MATCH (n{p.label()}) WHERE {p.either('n')} RETURN n.id AS i, {later} AS c, n.x AS d{p.page('i')}"


def merge_projections(p: Pieces) -> str:
    return f"MATCH {p.chain('n', 'm')} WITH n, m.x + 1 AS y, {p.value('m')} AS z RETURN y, z, {p.value('n')} AS c"


def call_to_count(p: Pieces) -> str:
    call = f"CALL (n) {{ MATCH {p.hop('n', 'm')} WHERE {p.either('m')} RETURN count({p.one(('*', 'm'))}) AS c }}"
    rest = p.one(("RETURN n.id AS i, c", "WITH n, c WHERE c > 0 RETURN n.id AS i", f"RETURN n.id AS i, c{p.page('i')}"))
    return f"MATCH (n{p.label()}) WHERE {p.simple('n')}\n{call}\n{rest}"


def vector_setter_to_set(p: Pieces) -> str:
    valid = p.one(("[n.id, 0.1]", "[x IN coalesce(n.v, [1]) | x + 0.1]"))
    vector = valid if p.chance(70) else p.one(("n.l", "n.m", "[1e39 * n.x]"))
    call = p.one(
        (
            f"CALL db.create.setNodeVectorProperty(n, 'v', {vector})",
            f"CALL db.create.setNodeVectorProperty(m, 'w', {vector})",
            f"CALL db.create.setRelationshipVectorProperty(r, 'v', {vector})",
            f"CALL db.create.setVectorProperty(n, 'v', {vector}) YIELD node SET node.y = 1",
        )
    )
    match = f"MATCH (n) {p.one(('', 'OPTIONAL '))}MATCH {p.hop('n', 'm', 'r')} WITH n, m, r ORDER BY n.id, id(r)"
    return f"{match}\n{p.one((call, f'CALL (n, m, r) {{ {call} }}'))}\nRETURN n.id AS i, n.v AS v, m.w AS w, r.v AS u"


def _after_a_hop(p: Pieces, call: str) -> str:
    match = f"MATCH (n) {p.one(('', 'OPTIONAL '))}MATCH {p.hop('n', 'm', 'r')} WITH n, m, r ORDER BY n.id, id(r)"
    called = p.one((call, f"CALL (n, m) {{ {call} RETURN node }}"))
    return f"{match}\n{called}\nRETURN n.id AS i, node.x AS x, node:C AS c"


def apoc_update_to_set(p: Pieces) -> str:
    target = p.one(("n", "m"))
    call = p.one(
        (
            f"addLabels({target}, ['C', {p.one(('n.s', 'null', 'toString(m.x)'))}])",
            f"setProperty({target}, {p.one((repr('x'), 'n.s'))}, {p.value(p.one(('n', 'm')))})",
        )
    )
    return _after_a_hop(p, f"CALL apoc.create.{call} YIELD node")


def apoc_creation_to_clause(p: Pieces) -> str:
    call = p.one(
        (
            f"create.node(['C'], {{x: {p.value('m')}, y: n.id}})",
            f"merge.node(['{p.one('AC')}'], {{x: {p.one(('n.id % 3', 'n.x'))}}}, {{y: {p.value('m')}}})",
            "merge.node(['C'], {x: n.id % 3}, {x: n.id % 2})",
        )
    )
    return _after_a_hop(p, f"CALL apoc.{call} YIELD node")


def size_to_count(p: Pieces) -> str:
    where = f" WHERE {p.either('m')}" if p.chance(50) else ""
    listed = p.one(
        (f"[{p.hop('n', 'm')}{where} | {p.value('m')}]", f"COLLECT {{ MATCH {p.hop('n', 'm')}{where} RETURN m.x }}")
    )
    return f"MATCH (n{p.label()}) RETURN n.id AS i, size({listed}) {p.one(('AS c', '> 0 AS c', '= 1 AS c'))}"


def count_to_exists(p: Pieces) -> str:
    where = f" WHERE {p.either('m')}" if p.chance(60) else ""
    count = f"COUNT {{ {p.hop('n', 'm')}{where} }}"
    test = p.one(
        (
            f"{count} > 0",
            f"{count} = 0",
            f"0 < {count}",
            f"{count} >= 1",
            f"{count} < 1",
            f"{count} <> 0",
            f"{count} > 1",
        )
    )
    return f"MATCH (n{p.label()}) WHERE {test} OR n.x = 1 RETURN n.id AS i, {test} AS b"


def simplify_exists(p: Pieces) -> str:
    more = p.one(("", f" ORDER BY {p.value('m')}", " LIMIT 2", " SKIP 1", " SKIP 1 LIMIT 1"))
    shown = p.one(("m", "DISTINCT m.x", "m.x AS x, m", "1 / m.x", "DISTINCT 1 / m.x", "count(m)"))
    more = (
        ""
        if "1 /" in shown or "count" in shown
        else more.replace("ORDER BY m", "ORDER BY m" if shown == "m" else "ORDER BY 1 + 0 *")
    )
    inner = f"MATCH {p.hop('n', 'm')} WHERE {p.either('m')} RETURN {shown}{more if shown == 'm' else ''}"
    return f"MATCH (n{p.label()}) RETURN n.id AS i, EXISTS {{ {inner} }} AS b"


def push_filter_below_grouping(p: Pieces) -> str:
    test = p.one((p.simple("n"), "k > 1", "k = 1", "k IS NULL", "k IN [0, 1, 1.0]", "c > 1 AND k < 3", "k <> 'a'"))
    key = p.one((p.value("n"), "n.m", "n.x"))
    head = f"MATCH {p.chain('n', 'm')}\n"
    if p.chance(40):
        return f"{head}WITH DISTINCT n, {key} AS k WHERE {test.replace('c > 1 AND', '')} RETURN n.id AS i, k"
    aggregate = p.one(("count(*)", "count(m)", "max(m.x)", "collect(m.id)", "sum(m.x)"))
    return f"{head}WITH n, {key} AS k, {aggregate} AS c WHERE {test} RETURN n.id AS i, k, size(toString(c)) AS c"


def push_filter_below_rows(p: Pieces) -> str:
    test = f"{p.either('n')} AND {p.either('n')}"
    if p.chance(50):
        items = p.one(("[1, 2]", "[]", "n.l", "[n.x, null]", "null", "[1 / n.x]"))
        return f"MATCH {p.chain('n', 'm')} UNWIND {items} AS u WITH n, u WHERE {test} RETURN n.id AS i, u"
    key = p.one((p.value("n"), "n.id", "n.x + 1", "1 / n.x"))
    return f"MATCH {p.chain('n', 'm')} WITH n ORDER BY {key} WITH n WHERE {test} RETURN n.id AS i, n.x AS x"


def push_filter_into_union(p: Pieces) -> str:
    word = p.one(("UNION", "UNION ALL"))
    value = p.one(("x", "m", "f"))
    parts = (
        f"MATCH (a{p.label()}) RETURN a.{value} AS v {word} MATCH (b{p.label()}) WHERE {p.simple('b')} RETURN b.x AS v"
    )
    test = p.one(("v > 1", "v = 1", "v IS NULL", "v IN [1, 2]", "v < 3 OR v > 4", "toString(v) = '1'"))
    return f"CALL () {{ {parts} }} WITH v WHERE {test} RETURN v"


def optional_to_match(p: Pieces) -> str:
    test = p.one(
        (
            p.simple("m"),
            "m IS NOT NULL",
            f"{p.simple('n')} AND {p.simple('m')}",
            f"{p.either('n')} AND m:B",
            "m.x = n.x",
        )
    )
    return f"MATCH (n{p.label()}) OPTIONAL MATCH {p.hop('n', 'm')} WITH n, m WHERE {test} RETURN n.id AS i, m.id AS j"


def push_filter_past_apply(p: Pieces) -> str:
    test = " AND ".join(p.either(p.one(("n", "m"))) for _ in range(p.draw.integer(1, 3)))
    inner = f"MATCH {p.hop('n', 'm')} WHERE {p.either('m')}"
    if p.chance(60):
        return f"MATCH (n{p.label()}) OPTIONAL {inner} WITH n, m WHERE {test} RETURN n.id AS i, m.id AS j"
    shown = p.one(("m", "DISTINCT m", "m ORDER BY m.id"))
    return (
        f"MATCH (n{p.label()}) CALL (n) {{ {inner} RETURN {shown} }} WITH n, m WHERE {test} RETURN n.id AS i, m.id AS j"
    )


def unnest_apply(p: Pieces) -> str:
    inner = p.one(
        (
            f"MATCH {p.hop('n', 'm')} WHERE {p.either('m')} RETURN m, {p.value('m')} AS v",
            f"UNWIND [1, n.x] AS u MATCH {p.hop('n', 'm')} RETURN m, u AS v",
            f"MATCH {p.hop('n', 'k')} MATCH {p.hop('k', 'm')} WITH k, m WHERE {p.either('k')} RETURN m, k.x AS v",
            f"MATCH (m{p.label()}) WHERE m.x = n.x RETURN m, m.y AS v",
        )
    )
    rest = p.one(("", f"MATCH {p.hop('m', 'o')}\n", f"WITH n, m, v WHERE {p.either('m')}\n"))
    call = p.one((f"CALL (n) {{ {inner} }}", f"CALL {{ WITH n {inner} }}"))
    return f"MATCH (n{p.label()}) WHERE {p.simple('n')}\n{call}\n{rest}RETURN n.id AS i, m.id AS j, v"


def label_tests_to_pattern(p: Pieces) -> str:
    test = p.one(("n:A", "n:A:B", "n:A&B", "m:C", "n:A|B", "NOT n:A", "n:!A", "n:A AND m:B"))
    return f"MATCH {p.chain('n', 'm')} WHERE {test} AND {p.either('n')} RETURN n.id AS i, m.id AS j"


def name_tests_to_pattern(p: Pieces) -> str:
    a, b = (p.expressions.name_test({"n": "node", "m": "node", "r": "rel"}) for _ in range(2))
    test = p.one((a, f"NOT {a}", f"{a} OR {b}", f"{a} AND {b}", f"{a} AND {p.simple('m')}"))
    start = p.one(("MATCH", "MATCH (n) OPTIONAL MATCH", "MATCH ()-[r]->() WITH r SKIP 0 MATCH"))
    return f"{start} {p.hop('n', 'm', 'r')} WHERE {test} RETURN n.id AS i, m.id AS j"


def endpoints_to_pattern(p: Pieces) -> str:
    a, b = (p.one(("startNode(r)", "endNode(r)")) for _ in range(2))
    test = p.one((f"{a}.x > 0", f"{a} = n", f"'A' IN labels({a})", "true"))
    start = p.one(("MATCH", "MATCH", "MATCH (n) OPTIONAL MATCH"))
    return f"{start} {p.hop('n', 'm', 'r')} WHERE {test} RETURN {b}.id AS i, {p.one(('count(*)', 'm.id'))} AS j"


def quantifier_to_in(p: Pieces) -> str:
    word, operator = p.one((("any", "="), ("none", "="), ("all", "<>"), ("all", "="), ("single", "=")))
    items, value = p.one(("n.l", "[n.x, null]", "[]", "$list", "n.m")), p.one(("m.x", "m.m", "1.0", "null", "u"))
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, {word}(u IN {items} WHERE u {operator} {value}) AS v"


def unwind_before_match(p: Pieces) -> str:
    items = p.one(("[1, 2.0, null, 'a', 1]", "$list", "xs", "xs", "n.l", "null", "3"))
    test = p.one(("n.x = u", "u = n.id", f"n.x = u AND {p.simple('n')}", "n.y = u"))
    rows = p.one(("MATCH (n:A)", "MATCH (n:A)--()", "UNWIND ns AS n"))
    return (
        f"MATCH (o) WITH {p.one(('', 'o.b AS b, '))}collect(o.x) AS xs, collect(o) AS ns\n"
        f"{rows} UNWIND {items} AS u WITH n, u WHERE {test} RETURN n.id AS i, u"
    )


def transitive_equalities(p: Pieces) -> str:
    key, other = p.one(("x", "y", "m", "s")), p.one(("x", "m", "f"))
    value = p.one(("1", "2", "1.0", "$p", "'a'", "[1]", "null"))
    join, constant = f"n.{key} = m.{other}", p.one((f"m.{other} = {value}", f"{value} = n.{key}"))
    test = p.one((f"{join} AND {constant}", f"{constant} AND {join}"))
    return f"MATCH {p.chain('n', 'm')} WHERE {test} RETURN n.id AS i, m.id AS j"


def count_distinct_element(p: Pieces) -> str:
    counts = "count(DISTINCT n.id) AS c, count(DISTINCT m.id) AS d"
    return f"MATCH (n:A){p.arrow()}(m{p.label()}) RETURN {p.value('m')} AS k, {counts}"


def count_optional_hits(p: Pieces) -> str:
    where = f" WHERE {p.either('m')}" if p.chance(40) else ""
    other = f"\nOPTIONAL MATCH {p.hop(p.one(('n', 'm')), 'o')}" if p.chance(40) else ""
    key = p.one(("n.id AS i, ", f"{p.value('n')} AS i, ", "", "m.x AS i, "))
    more = p.one(("", ", count(*) AS d", ", count(r) AS d", ", count(DISTINCT m) AS d", ", sum(m.x) AS d"))
    return f"MATCH (n{p.label()}) OPTIONAL MATCH {p.hop('n', 'm', 'r')}{where}{other}\nRETURN {key}count(m) AS c{more}"


def push_top_down(p: Pieces) -> str:
    where = f" WHERE {p.either('m')}" if p.chance(40) else ""
    other = f" OPTIONAL MATCH {p.hop('m', 'o')}" if p.chance(40) else ""
    keys = p.one(("n.id", "n.x, n.id", "n.id, m.id"))
    # Break ties by unique ids, so that the result is deterministic.
    total = f"{keys}, m.id{', o.id' if other else ''}"
    shown = "n.id AS i, m.id AS j" + (", o.id AS k" if other else "")
    head = f"MATCH (n{p.label()}) OPTIONAL MATCH {p.hop('n', 'm', 'r')}{where}{other}\n"
    if p.chance(70):
        again = "WITH DISTINCT n, n.x AS x, n.id AS i OPTIONAL MATCH (n)-->({id: -1})"
        return f"{head}{again} RETURN i, x{p.page('x, i')}"
    return f"{head}RETURN {shown}{p.page(total)}"


def push_limit_down(p: Pieces) -> str:
    value = p.one((f"COUNT {{ {p.hop('n', '')} }}", f"[{p.hop('n', 'm')} | m.x]", p.value("n"), "1 / n.x"))
    limit = p.one(("LIMIT 0", "LIMIT 1", "LIMIT 20", "LIMIT 2", "SKIP 1 LIMIT 9"))
    forms = (
        f"MATCH (n{p.label()}) RETURN n.id IS NULL AS i, size(toString({value})) >= 0 AS v {limit}",
        f"MATCH (n{p.label()}) OPTIONAL MATCH {p.hop('n', 'o')} RETURN 1 AS i {limit}",
        f"CALL () {{ MATCH (n:A) RETURN n UNION ALL MATCH (n:B) RETURN n }} RETURN n IS NULL AS i {limit}",
    )
    return p.one(forms)


def order_terms(p: Pieces) -> str:
    terms = [p.either("n") for _ in range(p.draw.integer(1, 2))]
    terms.insert(p.draw.integer(0, len(terms)), f"EXISTS {{ {p.hop('n', '')} }}")
    terms.append(p.one(("n.s CONTAINS 'a'", "n.x = 1", "n.s =~ 'a.*'", "1 / n.x > 0")))
    test, shown = " AND ".join(terms), " AND ".join(terms[:2])
    head = f"MATCH (n{p.label()}) WITH n, n.x AS x ORDER BY n.id LIMIT 9"
    return f"{head} WHERE {test} RETURN n.id AS i, {shown} AS b"


# --- physical alternatives ---------------------------------------------------


def fold_patterns(p: Pieces) -> str:
    names = ("a", "b", "c", "d")[: p.draw.integer(2, 4)]
    where = f" WHERE {p.simple(p.one(names))}" if p.chance(60) else ""
    other = f", {p.hop('b', 'e')}" if p.chance(30) else ""
    key = p.one(("", f"{p.value(names[-1])} AS k, ", "b AS k, "))
    return f"MATCH {p.chain(*names)}{other}{where} RETURN {key}count(*) AS c"


def _upsert(p: Pieces) -> tuple[str, str]:
    """Return a list of maps, and a MERGE for each ``row`` of it."""
    rest = ("", ", y: 1", ", y: null", ", s: 'a'")
    rows = ", ".join(f"{{x: {p.draw.integer(-2, 14)}{p.one(rest)}}}" for _ in range(14))
    pattern = p.one(("(n:C {x: row.x})", "(n:New {x: row.x})", "(:C)-[n:S {x: row.x}]->(:New)"))
    return f"[{rows}]", f"MERGE {pattern} {p.one(('', 'ON CREATE', 'ON MATCH'))} SET n += row"


def merge_by_key(p: Pieces) -> str:
    rows, merge = _upsert(p)
    return f"UNWIND {rows} AS row {merge} RETURN row.x AS x, n.y AS y"


def plan_by_names(p: Pieces) -> str:
    labels = p.one(("'A', 'B', 'A', 'C'", "'A', ['A', 'B'], [], 'New'", "['B', 'C'], 'B'", "'A', null"))
    types = p.one(("'R'", "['R', 'S'][i % 2]", "['R', 'S']", "[]"))
    node = f"(a{p.label()}:{p.one(('$', '$', '$any'))}(l){p.one(('', ' {x: i}'))})"
    hop = p.one(("", f"-[r:{p.one(('$', '$any'))}({types})]->(b)", "-[:R]-(b:$(l))", "-[*1..2]->(b)"))
    clause = p.one(("MATCH {} RETURN i, l, a", "OPTIONAL MATCH {} RETURN i, l, a", "RETURN i, l, COUNT {{ {} }} AS c"))
    return f"UNWIND [0, 1, 2] AS i UNWIND [{labels}] AS l {clause.format(node + hop)}"


def batch_updates(p: Pieces) -> str:
    rows, merge = _upsert(p)
    return p.one((f"FOREACH (row IN {rows} | {merge})", f"UNWIND {rows} AS row CALL {{ WITH row {merge} }}"))


def waves(p: Pieces) -> str:
    keys = [p.draw.integer(0, 30) for _ in range(12)]
    found = "MATCH (n) WHERE id(n) = k AND n.id IS NOT NULL"  # the ids of new nodes are unspecified
    body = p.one(
        (
            "WITH k WHERE NOT EXISTS { (:C {x: k}) } CREATE (:C {x: k})",
            f"{found} OPTIONAL MATCH (n)-[r:R]->() DELETE r WITH DISTINCT n CREATE (n)-[:R]->(:C)",
            f"{found} MATCH (n)--(m) WITH n, max(m.y) AS top SET n.y = top + 1",
        )
    )
    return f"UNWIND {keys} AS k CALL (k) {{ {body} }}"


def type_scan(p: Pieces) -> str:
    step = p.one(("-[r{}]->", "<-[r{}]-", "-[r{}]-")).format(p.one((":R", ":S", ":T", ":T|S")))
    more = p.one(("", f", {p.hop('b', 'c')}", f" WHERE {p.either('r')}"))
    return f"MATCH (a{p.label()}){step}({p.one('bbba')}{p.label()}){more} RETURN a, r"


def smaller_end(p: Pieces) -> str:
    selector, shown = p.one((("ALL SHORTEST", "p, r"), ("SHORTEST 2", "length(p)"), ("SHORTEST 2 GROUPS", "p")))
    step = p.one(("-[r]->", "<-[r:R|S]-", "-[r:R]-", "-[r WHERE r.x <> a.x]->")) + p.one(("{1,3}", "{0,2}"))
    where = p.one(("", f" WHERE {p.simple('a')}", f" WHERE {p.simple('b')}", " WHERE a.x < b.x"))
    return f"MATCH p = {selector} (a{p.one((':A', ':B'))}){step}(b{p.one((':C', ':A:B'))}){where} RETURN a, b, {shown}"


def run_once(p: Pieces) -> str:
    inner = f"MATCH {p.chain('a', 'b')} WHERE {p.either('a')}"
    call = f"CALL () {{ {inner} RETURN a.x AS x, count(*) AS c ORDER BY x LIMIT {p.draw.integer(0, 3)} }}\n"
    clause, shown = p.one(((call, "x"), (f"OPTIONAL {inner}\n", "a.id"), ("", "1")))
    other = f"MATCH {p.chain('o', 'q')} WHERE {p.either('o')}"
    values = (f"EXISTS {{ {other} }}", f"COUNT {{ {other} }}", f"COLLECT {{ {other} RETURN o.id AS v ORDER BY v }}")
    return f"MATCH (n{p.label()}) WHERE {p.simple('n')}\n{clause}RETURN n.id AS i, {shown} AS v, {p.one(values)} AS w"


def _with_shared_arguments(p: Pieces, pattern: str) -> str:
    """Match a pattern that binds ``v`` for rows in which the nodes ``t`` and ``u`` and the value ``k`` repeat."""
    values = p.one(("[1, 1]", "[0, 1, 0]", "[1, 1.0, null]", "['a', 2, 'a']"))
    outer = f"UNWIND {values} AS k MATCH (t{p.label()}) {p.one(('', 'OPTIONAL '))}MATCH {p.hop('t', 'u')}"
    test = p.one((p.either("v"), "v.x = k", "v.x <> k", "v.id <> u.x", "6 / v.y > 0", "NOT (v)-->(t)", "true"))
    inner = f"MATCH {pattern} WHERE {test}"
    tails = (
        f"OPTIONAL {inner} RETURN v.id AS w",
        f"OPTIONAL {inner} RETURN count(*) AS w",
        f"RETURN COUNT {{ {inner} }} AS w",
        f"RETURN EXISTS {{ {inner} }} AS w",
        f"WITH * WHERE NOT EXISTS {{ {inner} }} RETURN 1 AS w",
        f"RETURN COLLECT {{ {inner} RETURN [v.id, k] AS x ORDER BY x }} AS w",
        f"CALL (t, u, k) {{ {inner} RETURN v.id AS w ORDER BY w LIMIT 2 }} RETURN w",
        f"CALL (t, u, k) {{ {inner} RETURN count(DISTINCT v) AS w }} RETURN w",
    )
    return f"{outer} {p.one(tails)}, t.id AS i, u.id AS j, toString(k) AS s"


def memoize(p: Pieces) -> str:
    return _with_shared_arguments(p, p.chain(*p.one(("uv", "tv", "umv"))))


def shared_hops(p: Pieces) -> str:
    test = p.one((p.either("c"), "c.x <> k", "c.id > b.id", "6 / c.y > 0"))
    shown = p.one(("DISTINCT a, c", "a, count(*) AS n", "k, count(DISTINCT c) AS n", "a, b, max(c.x) AS n"))
    hops = p.chain(*p.one(("bc", "bcd", "bca")))
    return f"UNWIND [1, 2, 1] AS k MATCH {p.chain('a', 'b')} MATCH {hops} WHERE {test} RETURN {shown}"


def shared_join(p: Pieces) -> str:
    return _with_shared_arguments(p, p.chain(*p.one(("uvt", "uvmt", "vut", "uv"))))


def _value_join(p: Pieces) -> str:
    """Generate a join by expressions, some of which can fail, in each clause that can hold one."""
    keys = ("{}.x", "{}.x + 1", "{}.f", "{}.m", "toLower({}.s)", "6 / {}.y", "[{}.x]", "{}.id % 2", "{}.d")
    key = p.one(keys)
    mine, its = key.format("n"), (key if p.chance(60) else p.one(keys)).format("m")
    test = p.one((*[f"{mine} = {its}"] * 3, f"{mine} IN [m.x, m.y, m.f]", f"{its} IN [n.x, n.m]"))
    test += p.one(("", "", " AND n.y = m.y", " AND n.id < m.id", f" AND {p.simple('m')}"))
    part = p.one((f"(m{p.label()})", p.chain("m", "o")))
    inner = f"MATCH {part} WHERE {test}"
    tails = (
        f", {part} WHERE {test} RETURN n.id AS i, count(*) AS c",
        f", {part}, (z) WHERE {test} AND z.id = m.x RETURN n.id AS i, z.id AS j",
        f", {part} WITH n, {mine} AS a, {its} AS b WHERE a = b RETURN n.id AS i",
        f"OPTIONAL {inner} RETURN n.id AS i, m.id AS j",
        f"WHERE {p.one(('', 'NOT '))}EXISTS {{ {inner} }} RETURN n.id AS i",
        f"RETURN n.id AS i, COUNT {{ {inner} }} AS c",
        f"CALL (n) {{ {inner} RETURN m.id AS j ORDER BY j LIMIT 2 }} RETURN n.id AS i, j",
        f"UNWIND [1, 2.0, null, 'a', 1] AS u WITH n, u WHERE u = {mine} RETURN n.id AS i, u",
    )
    return f"MATCH {p.one((f'(n{p.label()})', p.chain('n', 'k')))} {p.one(tails)}"


def hash_join(p: Pieces) -> str:
    if p.chance(70):
        return _value_join(p)
    a, b = p.one((("n.x", "m.x"), ("n.m", "m.x"), ("n.s", "m.s"), ("n.id", "m.x"), ("k.x", "o.y")))
    parts = f"{p.chain('n', 'k')}, {p.chain('m', 'o')}"
    return f"MATCH {parts} WHERE {a} = {b} AND {p.either('n')} RETURN n.id AS i, m.id AS j"


def range_join(p: Pieces) -> str:
    return unequal_joins.range_query(p.draw)


def nearest_join(p: Pieces) -> str:
    return unequal_joins.nearest_query(p.draw)


def derived_bounds(p: Pieces) -> str:
    return unequal_joins.derived_query(p.draw)


def nearest_collect(p: Pieces) -> str:
    return unequal_joins.collected_query(p.draw)


def nearest_by_denial(p: Pieces) -> str:
    return unequal_joins.denial_query(p.draw)


def nearest_expansion(p: Pieces) -> str:
    return unequal_joins.expansion_query(p.draw)


def or_shares(p: Pieces) -> str:
    arms = [f"{p.simple('n')} AND {p.either('m')}" for _ in range(p.draw.integer(2, 3))]
    return f"{p.one(('', 'OPTIONAL '))}MATCH {p.chain('n', 'm')} WHERE {' OR '.join(arms)} RETURN n, m"


def join_from_anchor(p: Pieces) -> str:
    key = p.one(("a.id = {}", "a.x = {}", "id(a) = {}")).format(p.draw.integer(0, 3))
    cycle = "(a:A)" + "".join(f"{p.one((p.arrow(), '--'))}({name})" for name in p.one(("bca", "bcda")))
    head = p.one(("", "", "UNWIND [1, 2] AS k ", "OPTIONAL "))
    test = p.one(("true", p.either("a"), p.either("c"), "b.x <= c.x", "a.x <> c.x"))
    return f"{head}MATCH {cycle} WHERE {key} AND {test} RETURN {p.one(('count(*) AS n', 'a, b, c', 'c'))}"


def draft_plan(p: Pieces) -> str:
    return p.one((fold_patterns, multiway_intersection))(p)


def multiway_intersection(p: Pieces) -> str:
    cycle = f"(a{p.label()}){p.arrow('r')}(b){p.arrow()}(c{p.label()}), (a){p.arrow()}(c)"
    more = f", (c){p.arrow()}(d), (d){p.arrow()}(a)" if p.chance(30) else ""
    shown = p.one(
        ("a.id AS i, b.id AS j, c.id AS k", "count(*) AS c", "a.id AS i, count(*) AS c", "type(r) AS t, c.id AS k")
    )
    return f"MATCH {cycle}{more} WHERE {p.simple(p.one(('a', 'b', 'c')))} RETURN {shown}"


def filter_adjacency(p: Pieces) -> str:
    hops = (("a", "r", "b"), ("b", "s", "c"), ("a", "t", "c"))
    cycle = p.one((", ", " MATCH ")).join(f"({x}){p.arrow(name)}({y}{p.label()})" for x, name, y in hops)
    forms = (
        "{0}.id < {2}.id",
        "{0}.x <= {2}.x",
        "{0} <> {2}",
        "{1}.x IS NULL",
        "({1}.x >= {2}.x OR {0}.b)",
        "NOT {2}:B",
    )
    where = " AND ".join(p.one(forms).format(*hop) for hop in hops if hop is hops[0] or p.chance(70))
    shown = p.one(("count(*) AS n", "count(*) AS n", "a.id AS i, count(*) AS n", "a.id AS i, c.id AS k, type(s) AS u"))
    return f"MATCH {cycle} WHERE {where} RETURN {shown}"


def expand_into(p: Pieces) -> str:
    return multiway_intersection(p)


def index_union(p: Pieces) -> str:
    if p.chance(30):
        return unequal_joins.or_query(p.draw)
    if p.chance(25):
        return f"MATCH (m) MATCH {p.hop('a', 'b', 'r')} WHERE id(a) = id(m) OR id(b) = id(m) RETURN m, a, r"
    kind, pattern = p.one(
        (
            ("node", "(n:A)"),
            ("node", "(n:A|B)"),
            ("node", "(n:A)-->()"),
            ("rel", "()-[n:R]-()"),
            ("rel", "()<-[n:R|S]-()"),
        )
    )
    before = "MATCH (m)" if kind == "node" else "MATCH ()-[m]->()"
    arm = p.patterns.lookup("n", {"n": kind, "m": kind}, 1) if p.chance(70) else "id(n) = id(m)"
    clause = p.one(("MATCH", "OPTIONAL MATCH"))
    return f"{before} {clause} {pattern} WHERE {arm} OR elementId(n) = elementId(m) RETURN m, n"


def expand_halves(p: Pieces) -> str:
    if p.chance(50):
        ends = f"{p.simple('a')} AND {p.simple('d')}"
        return f"MATCH {p.chain('a', 'b', 'c', 'd')} WHERE {ends} RETURN a.id AS i, b.id AS j, c.id AS k, d.id AS l"
    return hash_join(p) if p.chance(40) else multiway_intersection(p)


def factorised_aggregation(p: Pieces) -> str:
    names = ("a", "b", "c", "d")[: p.draw.integer(2, 4)]
    forms = (
        "count(*)",
        "count({})",
        "sum({})",
        "avg({})",
        "min({})",
        "max({})",
        "count(DISTINCT {})",
        "size(collect({}))",
    )
    parts = [
        f"{p.one(forms).format(p.one(names) + p.one(('.x', '.f', '.id')))} AS g{i}" for i in range(p.draw.integer(1, 3))
    ]
    key = p.one(("", f"{p.value(p.one(names))} AS k, ", f"{p.one(names)}.id AS k, "))
    where = f" WHERE {p.simple(p.one(names))}" if p.chance(50) else ""
    return f"MATCH {p.chain(*names)}{where} RETURN {key}{', '.join(parts)}"


def bidirectional_selector(p: Pieces) -> str:
    selector, shown = p.one((("ALL SHORTEST", "p, r"), ("ANY SHORTEST", "length(p)")))
    mode, detail = p.one(("", "ACYCLIC", "SIMPLE")), p.one(("", ":R|S", " WHERE r.x <> a.x"))
    step = p.one(("-[r{}]->", "<-[r{}]-", "-[r{}]-")).format(detail) + p.one(("+", "*", "{1,2}", "{0}"))
    return f"MATCH {p.one(('(a), (b)', '(b)'))} MATCH p = {selector} {mode} (a {{x: 1}}){step}(b) RETURN a, b, {shown}"


def reachability(p: Pieces) -> str:
    length = p.one(("*", "*1..2", "*0..", "*2..3", "*..3", "*0..1"))
    kind = p.one(("", ":R", ":R|S"))
    step = p.one((f"-[{kind}{length}]->", f"-[{kind}{length}]-", f"<-[{kind}{length}]-"))
    head = f"MATCH (a{p.label()}){step}(b{p.label()}) WHERE {p.simple('a')}"
    shown = p.one(
        (
            "DISTINCT b.id AS i",
            "DISTINCT a.id AS i, b.id AS j",
            "count(DISTINCT b) AS c",
            "a.id AS i, count(DISTINCT b) AS c",
        )
    )
    return f"{head} RETURN {shown}"


def _starred(p: Pieces, name: str = "r", lengths=("*1..3", "*0..3", "*2..4", "*..2")) -> str:
    return p.one(("-[{}]->", "<-[{}]-", "-[{}]-")).format(name + p.one(("", ":R", ":R|S")) + p.one(lengths))


def _path(p: Pieces) -> str:
    more = p.one(("", "", "", "-[:T]->()", "--()"))
    return f"{p.one(('', '', 'MATCH (a) OPTIONAL '))}MATCH p = (a{p.label()}){_starred(p)}(b{p.label()}){more}"


def _length(p: Pieces) -> str:
    return p.one(("length(p)", "size(r)", "size(nodes(p))", "length(p) - 1"))


def search_to_pattern(p: Pieces) -> str:
    test = p.one(("true", "r.x > 0", "x.x <= y.x", "y.x <> a.x", "EXISTS { (y)-[:R]->() }"))
    part = f"((x){p.arrow('r')}(y) WHERE {test}){p.one(('{1,3}', '{0,2}', '{2}'))}"
    selector, shown = p.one((("", "p, x, y, r"), ("", "count(*)"), ("ANY SHORTEST", "size(y)")))
    return f"MATCH p = {selector} (a{p.label()}){part}(b){p.one(('', '', '--()'))} RETURN a, {shown}"


def conditions_to_hops(p: Pieces) -> str:
    items = p.one(("r", "relationships(p)", "nodes(p)", "tail(nodes(p))", "nodes(p)[..-1]", "nodes(p)[1..-1]"))
    test = p.one(("e.x > 0", "e.x IS NULL", "e.x <> a.x", "2 / e.x > 1", "e.x IN [1, 2]"))
    shown = p.one(("p", "count(*)", "DISTINCT a, b", "b, min(length(p))"))
    return f"{_path(p)} WHERE {p.one(('all', 'none', 'NOT any'))}(e IN {items} WHERE {test}) RETURN {shown}"


def length_to_bounds(p: Pieces) -> str:
    comparison = f"{p.one(('<', '<=', '=', '>=', '>'))} {p.one(('0', '1', '2', '3', '$p'))}"
    where = p.one((f"WHERE {_length(p)}", f"WITH a, b, {_length(p)} AS hops WHERE hops"))
    return f"{_path(p)} {where} {comparison} RETURN {p.one(('', 'DISTINCT'))} a, b"


def path_to_length(p: Pieces) -> str:
    between = p.one(("", "WITH p, r, b", "WITH DISTINCT p, r, b", "UNWIND [1, 2] AS i", "MATCH (b)--()"))
    return f"{_path(p)} {between} RETURN {p.one(('', 'DISTINCT'))} b, {_length(p)}{p.one(('', '', ', r[0]'))}"


def min_length_to_shortest(p: Pieces) -> str:
    where = p.one(("", "", "WHERE b.x > 0", "WHERE hops <> 1"))
    other = p.one(("", "", ", count(DISTINCT a)", ", count(*)", ", max(hops)"))
    return f"{_path(p)} WITH a, b, {_length(p)} AS hops {where} RETURN b, min(hops){other}"


def contract_chain(p: Pieces) -> str:
    arrow = p.one(("-[{}]->", "<-[:R|S{}]-", "-[:R{}]-"))
    hops = map(arrow.format, p.one((("", "", ""), ("", "*1..3"), ("*0..2", "*1..2"), ("*0..1", "", "*1..2"))))
    return f"MATCH (a){p.one(('()', '()', '(:A)')).join(hops)}({p.one('bba')}) RETURN DISTINCT *"


def unroll_repetition(p: Pieces) -> str:
    step = _starred(p, "", ("*1", "*2", "*3"))
    return f"MATCH (a{p.label()}){step}({p.one('bba')}{p.label()}){p.one(('', '--()'))} RETURN a, count(*)"


def length_bound(p: Pieces) -> str:
    where = p.one(("", "WHERE b.x > 0", "WHERE length(p) <> 1"))
    shown, keys = p.one((("", ""), (", b.id AS i", ", i")))
    page = f"{p.one(('', 'SKIP 1'))} LIMIT {p.one('1235')}"
    query = (
        f"{_path(p)} {where} RETURN {p.one(('', 'DISTINCT'))} {_length(p)} AS hops{shown} ORDER BY hops{keys} {page}"
    )
    return p.one((query, f"MATCH (a) CALL (a) {{ {query} }} RETURN *"))


def straight_line(p: Pieces) -> str:
    test = p.one((f"n.id = {p.draw.integer(0, 6)}", "n.id = $p", "n.x = 1"))
    hop, shown = p.one((("", p.value("n")), (f"{p.arrow('r')}(m{p.label()})", p.one((p.value("m"), "r.x")))))
    return f"MATCH (n:A){hop} WHERE {test} RETURN {p.value('n')} AS c, {shown} AS d"


def count_by_subtraction(p: Pieces) -> str:
    names = ("a", "b", "c", "d")[: p.draw.integer(2, 4)]

    def negated() -> str:
        x, y = p.one(names), p.one(names)
        within = f"{p.chain(x, 'z', y)} WHERE {p.simple(p.one((x, 'z')))}"
        missing = (f"NOT ({x}){p.arrow()}({y})", f"NOT EXISTS {{ MATCH {within} }}", f"NOT {p.chain(x, '', y)}")
        return p.one((f"{x} <> {y}", f"{names[0]} <> {names[-1]}", *missing))

    conditions = [negated() for _ in range(p.draw.integer(1, 3))] + [p.either(p.one(names))] * p.chance(40)
    pattern = p.chain(*names) + p.one(("", "", f", ({names[0]}){p.arrow('r')}({p.one((*names, ''))})"))
    x, y = p.one(names), p.one(names)
    shown = ("count(*) AS n", f"{p.value(x)} AS k, count(*) AS n", f"{x}.id AS k, sum({y}.x) AS n", f"{x}.id AS k")
    text = f"MATCH {pattern} WHERE {' AND '.join(conditions)} RETURN {p.one(shown)}"
    return f"UNWIND [1, 2] AS u CALL () {{ {text} }} RETURN *" if p.chance(15) else text


def eager_aggregation(p: Pieces) -> str:
    return grouped_match(p.draw)


def ordered_index_scan(p: Pieces) -> str:
    return ordered_query(p.draw).replace("$p", "3")


def node_sets(p: Pieces) -> str:
    def keyed() -> str:
        return f"(d){p.arrow()}({{{p.one(('id', 'id', 'x'))}: {p.draw.integer(0, 3)}}})"

    def condition() -> str:
        items = p.one(("[0, 1]", "[1, 2, null]", "[]", "null"))
        listed = f"{p.one(('all', 'any', 'none'))}(i IN {items} WHERE (d){p.arrow()}({{id: i}}))"
        both = f"EXISTS {{ {keyed()}, {keyed()} }}"
        return p.one(("", "NOT ")) + p.one((keyed(), listed, both, f"({keyed()} OR d:A)"))

    start = f"MATCH (d{p.label()}){p.arrow()}(a) WHERE a.id IN [0, 1, 2]"
    test = p.one((f"AND {condition()}", f"MATCH {keyed()}", f"WITH DISTINCT d MATCH {keyed()} WHERE {condition()}"))
    further = p.one(("", "", f"MATCH {p.hop('d', 'e')}", f"WITH d WHERE {p.either('d')}"))
    return f"{start} {test} {further} RETURN {p.one(('count(*)', 'count(DISTINCT d)', 'd.id', 'DISTINCT d.x'))} AS v"


def first_nodes(p: Pieces) -> str:
    number = p.one(("count(*)", "sum(b.x)", "count(b.f)"))
    order = p.one(("n, k.id", "n DESC, k.id"))
    return f"MATCH {p.chain('a', 'b')} WITH a AS k, {number} AS n{p.page(order)} RETURN k.id AS i, n"


def score_bounds(p: Pieces) -> str:
    score = f"{p.one(('vector.similarity.euclidean', 'vector_distance'))}(n.v, $near)"
    order = p.one(("s, i", "s DESC, i", "1 - s, i"))
    return f"MATCH (n{p.label()}) RETURN n.id AS i, {p.one((score, f'max({score})'))} AS s{p.page(order)}"


def semijoin_exists(p: Pieces) -> str:
    names = ("n", "a", "b", "c")[: p.draw.integer(2, 4)]
    tree = f"(n){p.arrow()}({names[1]}{p.label()})"
    for target in names[2:]:
        tree += f"{p.arrow()}({target}{p.label()})"
    if p.chance(30):
        tree += f", {p.hop(p.one(names), 'd')}"
    where = f" WHERE {p.simple(p.one(names[1:]))}" if p.chance(70) else ""
    test = f"{p.one(('', 'NOT '))}EXISTS {{ {tree}{where} }}"
    return f"MATCH {p.chain('n', 'm')} WHERE {test} RETURN n.id AS i, {p.value('m')} AS v"


def outer_join(p: Pieces) -> str:
    """Generate an OPTIONAL MATCH correlated with the outer row by a node, a value or both."""
    if p.chance(80):
        found, where = f"(n){p.arrow('r')}(a{p.label()})", p.one((p.either("a"), p.simple("a"), "6 / a.y > 0"))
        if p.chance(40):
            found += f"{p.arrow()}(b{p.label()})"
        where += p.one(("", f" AND a.x {p.one(('=', '<', '<>'))} m.x", " AND a.x = n.y"))
    else:
        found = f"(a{p.label()})" + (f"{p.arrow('r')}(b)" if p.chance(40) else "")
        where = f"{p.one(('a.x = m.y', 'n.s = a.s', 'a.m = n.f', 'a.x = n.x AND m.x = a.y', 'n.d = a.d'))}"
        where += p.one(("", f" AND {p.simple('a')}", " AND a.y > n.x"))
    shown = p.one((p.value("a"), "count(a)", "count(*)", "sum(a.x)", "id(a) IS NULL"))
    return f"MATCH {p.chain('n', 'm')} OPTIONAL MATCH {found} WHERE {where} RETURN n.id AS i, m.x AS j, {shown} AS v"


# --- kernels -----------------------------------------------------------------


def _binary(operator: str, right: str = "") -> Biased:
    def query(p: Pieces) -> str:
        sides = (
            ("n.x", "m.x"),
            ("n.x", "1"),
            ("n.f", "m.x"),
            ("n.s", "m.s"),
            ("n.d", "m.d"),
            ("n.b", "m.b"),
            ("n", "m"),
        )
        a, b = p.one(sides[:3] if operator in "+-*/%" else sides)
        return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, m.id AS j, {a} {operator} {right or b} AS v"

    return query


def _text(form: str) -> Biased:
    def query(p: Pieces) -> str:
        part = p.one(("'a'", "'b'", "''", "$q", "'.'"))
        return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, {form.format('n.s', part)} AS v"

    return query


def _numeric(p: Pieces) -> str:
    function = p.one(("-", "abs", "sign", "floor", "ceil", "round", "sqrt", "toFloat", "toInteger"))
    value = f"{function}({p.one(('n.x', 'n.y', 'n.f', 'n.f - n.x', 'n.m'))})"
    return p.one((f"MATCH (n) RETURN n.id AS id, {value} AS v", f"MATCH (n) WHERE {value} >= 1 RETURN n.id AS id"))


def _negation(p: Pieces) -> str:
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, NOT {p.one(('n.b', 'm.b', '(n.x > m.x)'))} AS v"


def _membership(p: Pieces) -> str:
    item, items = p.one((("n.x", "[0, 1, null]"), ("n.s", "['a', 'b']"), ("n.x", "[0, 1, 2]"), ("n.x", "$list")))
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, {item} IN {items} AS v"


def _of_path(function: str) -> Biased:
    def query(p: Pieces) -> str:
        return f"MATCH q = (n{p.label()})-[*1..2]-(m) RETURN n.id AS i, {function}(q) AS v"

    return query


def _of_element(*forms: str) -> Biased:
    def query(p: Pieces) -> str:
        other = p.one(("n.id", "count(*)"))
        return f"MATCH (n) OPTIONAL MATCH {p.hop('n', 'm', 'r')} RETURN {other} AS i, {p.one(forms)} AS v"

    return query


def _of_values(*forms: str) -> Biased:
    def query(p: Pieces) -> str:
        match = f"MATCH (n) WITH n, [u IN n.l | u % 7] AS us OPTIONAL MATCH {p.hop('n', 'm')}"
        return f"{match} RETURN m.id AS i, {p.one(forms)} AS v"

    return query


def _repeated(p: Pieces) -> str:
    part = p.one(
        ("n.x * 2", "toString(n.m)", "n.s", "COUNT { (n)-->() }", "size(n.l)", "[u IN n.l | u + 1]", "1 / n.x")
    )
    again = p.one((part, f"CASE WHEN n.b THEN {part} ELSE 0 END", f"[{part}]", f"coalesce(n.y, {part})"))
    if p.chance(40):
        return f"MATCH {p.chain('n', 'm')} RETURN {part} AS k, count({again}) AS c, max({part}) AS d"
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, {again} AS a, {part} AS b, {part} AS c"


def _size(p: Pieces) -> str:
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, size({p.one(('n.s', 'n.l', 'labels(n)'))}) AS v"


def _as_list(p: Pieces) -> str:
    test = f"{p.one(('any', 'all', 'single'))}(x IN {p.one(('n.s', 'n.l', 'n.id'))} WHERE x {p.one(('= 1', '> 0'))})"
    return f"MATCH {p.chain('n', 'm')} RETURN n.id AS i, {test} AS v"


def mark_safe(p: Pieces) -> str:
    return named_conditions.typed_conditions(p.draw)


def lift_names(p: Pieces) -> str:
    return named_conditions.named_constant(p.draw)


def drop_unused_names(p: Pieces) -> str:
    return named_conditions.named_value(p.draw)


def push_filter_below_match(p: Pieces) -> str:
    value = p.one(("toLower(n.s)", "size(n.l)", "toLower(n.m)", "n.x % 2", "6 / n.x"))
    test = p.one(("v <> 0", f"v <> 'a' AND {p.either('m')}", f"{p.either('m')} AND v IS NOT NULL"))
    return f"MATCH (n{p.label()}) WITH n, {value} AS v MATCH {p.hop('n', 'm')} WHERE {test} RETURN n.id AS i, v"


def optional_to_exists(p: Pieces) -> str:
    return named_conditions.optional_existence(p.draw)


def aggregate_to_count(p: Pieces) -> str:
    return named_conditions.collected_size(p.draw)


def shared_expressions(p: Pieces) -> str:
    value = p.one((f"COUNT {{ {p.hop('n', 'm')} }}", "size(toString(n.m))", "6 / size(n.l)", "abs(n.x)"))
    shown = p.one((f"{value} AS v", f"{value} AS v, {value} + 1.0 AS w"))
    return f"MATCH (n{p.label()}) WHERE {p.either('n')} AND {value} > 1 RETURN n.id AS i, {shown}"


BIASED: Final[dict[str, Biased]] = {
    generator.__name__: generator
    for generator in (
        fold_constants,
        mark_safe,
        lift_names,
        drop_unused_names,
        push_filter_below_match,
        optional_to_exists,
        aggregate_to_count,
        shared_expressions,
        simplify_predicates,
        push_filter_down,
        merge_matches,
        drop_existing_not_null,
        remove_redundant_distinct,
        count_never_null,
        group_by_element,
        order_by_limit_to_top,
        order_by_distance_to_knn,
        fetch_after_top,
        merge_projections,
        call_to_count,
        vector_setter_to_set,
        apoc_update_to_set,
        apoc_creation_to_clause,
        size_to_count,
        count_to_exists,
        simplify_exists,
        push_filter_below_grouping,
        push_filter_below_rows,
        push_filter_into_union,
        optional_to_match,
        push_filter_past_apply,
        unnest_apply,
        label_tests_to_pattern,
        name_tests_to_pattern,
        endpoints_to_pattern,
        quantifier_to_in,
        unwind_before_match,
        transitive_equalities,
        count_distinct_element,
        count_optional_hits,
        push_top_down,
        push_limit_down,
        order_terms,
        fold_patterns,
        merge_by_key,
        plan_by_names,
        batch_updates,
        waves,
        type_scan,
        smaller_end,
        run_once,
        memoize,
        shared_hops,
        shared_join,
        hash_join,
        range_join,
        nearest_join,
        derived_bounds,
        nearest_collect,
        nearest_by_denial,
        nearest_expansion,
        or_shares,
        join_from_anchor,
        multiway_intersection,
        draft_plan,
        filter_adjacency,
        expand_into,
        expand_halves,
        index_union,
        factorised_aggregation,
        count_by_subtraction,
        eager_aggregation,
        ordered_index_scan,
        node_sets,
        first_nodes,
        score_bounds,
        bidirectional_selector,
        search_to_pattern,
        conditions_to_hops,
        length_to_bounds,
        path_to_length,
        min_length_to_shortest,
        contract_chain,
        unroll_repetition,
        length_bound,
        reachability,
        straight_line,
        semijoin_exists,
        outer_join,
        reachability,
    )
} | {
    **{f"kernel {o}": _binary(o) for o in ("=", "<>", "<", "<=", ">", ">=", "+", "-", "*", "/", "%", "^")},
    **{f"kernel {o}": _text("{} " + o + " {}") for o in ("STARTS WITH", "ENDS WITH", "CONTAINS", "=~")},
    **{f"kernel {f}": _text(f + "({})") for f in ("tolower", "lower", "toupper", "upper", "trim", "btrim", "tostring")},
    **{f"kernel {f}": _of_path(f) for f in ("length", "nodes", "relationships", "rels")},
    "kernel id": _of_element("id(n) = id(m)", "id(r) IS NULL"),
    "kernel elementid": _of_element(
        "elementId(n) = elementId(m)", "elementId(n) <> elementId(r)", "elementId(n) IN [1, null]"
    ),
    "kernel type": _of_element("type(r)", "type(r) < 'S'", "type(r) IN ['R', $q]"),
    "kernel labels": _of_element("size(labels(m))", "'A' IN labels(m)", "[u IN labels(m) WHERE u = 'B']"),
    "kernel keys": _of_element("size(keys(r))", "'x' IN keys(m)", "n.s IN keys(m)"),
    "kernel properties": _of_element("properties(m)", "properties(r)", "n {.*}"),
    "kernel startnode": _of_element("startNode(r)", "startNode(r).x"),
    "kernel endnode": _of_element("endNode(r)", "endNode(r) = m"),
    "kernel index": _of_element("m[$q]", "r['x' + '']", "size([u IN keys(n) WHERE m[u] = n[u]])"),
    "kernel list item": _of_values("head(us)", "last(us)", "us[n.x]", "[1, 'a'][n.y]"),
    "kernel list slice": _of_values("tail(us)", "us[n.x..]", "us[..-1]", "us[n.y..n.x]"),
    "kernel range": _of_values("range(0, n.id)", "range(n.x % 5, n.y % 5, -1)", "range(n.id, 3, n.x)"),
    "kernel rand": _of_values("rand() < 1", "toInteger(rand()) + n.id"),
    "kernel typing": _of_values("{a: n.id}.a + size(n.l)", "toInteger(n.m) < n.x", "size(us) * 2"),
    "kernel per value": _of_values("reverse(n.s)", "size(split(n.s, 'a')[0])", "labels(n) + 1", "toFloat(n.s) / n.x"),
    "kernel temporal conversion": _of_values(
        "datetime(n.d)", "date(toString(n.d))", "datetime({epochMillis: n.x})", "duration({hours: n.id}).minutes"
    ),
    "kernel temporal truncation": _of_values("date.truncate('month', n.d)", "datetime.truncate('week', n.d)"),
    "kernel temporal arithmetic": _of_values("n.d + duration('P1M')", "n.d - duration({days: n.id})"),
    "kernel temporal difference": _of_values(
        "duration.between(n.d, date('2020-01-31'))", "duration.inSeconds(datetime('2020'), n.d).hours"
    ),
    "kernel by item": lambda p: collecting.word_list(p.draw),
    "kernel deep paths": lambda p: p.one((reachability, bidirectional_selector, length_bound))(p),
    "kernel NOT": _negation,
    "kernel IN": _membership,
    "kernel size": _size,
    "kernel isempty": _of_values("isEmpty(us)", "isEmpty(tail(us))"),
    "kernel as list": _as_list,
    "kernel numeric": _numeric,
    "kernel repeated": _repeated,
}
