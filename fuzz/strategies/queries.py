"""Generates complete queries from reading clauses, updates, subqueries, UNION and a final projection."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final

from . import collecting, named_conditions
from .drawing import Draw
from .expressions import SCALARS, Expressions
from .grouped_matches import grouped_match
from .neighbour_sets import SetQuery
from .ordered import ordered_query
from .patterns import Patterns
from .projections import Projections
from .repeated_patterns import many_starts_query, repeated_pattern_query
from .searched_paths import searched_match
from .shared_work import shared_hops, shared_subquery
from .short_statements import short_statement
from .unequal_joins import unequal_join
from .updates import Updates
from .values import Kind, generate_value
from .vocabulary import ID_KEY, LABELS, PARAMETERS, TYPES, VECTOR_KEY, WORDS

ROWS_MAX = 400.0
"""Approximate limit on the intermediate rows of a query, since the reference interpreter matches by brute force."""

_MIXED: Final = ("A", [1, 2], 1, None)
"""The values of ``$mixed``, whose type differs between runs."""

SORTED_ROWS = 30
"""The rows of a sort that is meant to spill: enough for several in most partitions."""


@dataclass(frozen=True)
class Query:
    """A statement with its parameters. ``writes`` is true if it may change the graph."""

    text: str
    parameters: dict[str, Any] = field(default_factory=dict)
    writes: bool = False
    made_for: str = ""
    """An oracle that always checks it, although other queries only take turns at that."""


@dataclass
class State:
    """The scope and the estimated row count of a query under construction."""

    env: dict[str, Kind] = field(default_factory=dict)
    rows: float = 1.0


def generate_query(draw: Draw, lowerable: bool = False) -> Query:
    """Generate a query of a random form, with values for its parameters. Most ``lowerable`` ones run as SQL."""
    wild = draw.chance(3)
    expressions = Expressions(draw, wild, lowerable)
    expressions.keyword_names = draw.chance(25)
    generator = _Queries(draw, expressions)
    others = 0 if lowerable else 1
    form: Callable[[], Query] = draw.weighted(
        (
            (66 - 14 * others, generator.reading),
            (3 * others, lambda: Query(grouped_match(draw))),
            (5 * others, lambda: Query(repeated_pattern_query(draw))),
            (3 * others, lambda: Query(ordered_query(draw))),
            (3 * others, lambda: Query(unequal_join(draw))),
            (14 * others, generator.writing),
            (9, generator.partitioned),
            (6, generator.union),
            (3, generator.nearest),
            (2, generator.grouped),
            (1, generator.searched),
            (others, generator.batched),
            (2 * others, generator.loading),
            (8 * others, generator.after_sort),
        )
    )
    return _with_parameters(draw, expressions.preferred(form))


def generate_path_query(draw: Draw) -> Query:
    """Generate a query with a repeated pattern, with values for its parameters."""
    generate = draw.weighted(((3, repeated_pattern_query), (1, many_starts_query)))
    return _with_parameters(draw, Query(generate(draw)))


def generate_set_query(draw: Draw) -> Query:
    """Generate a query that intersects, unites or subtracts the neighbours of some nodes."""
    query = SetQuery(draw)
    return Query(query.text(), query.parameters, made_for="writes" if draw.chance(30) else "")


def generate_sharing_query(draw: Draw) -> Query:
    """Generate a query whose rows can share the work of a subquery or of some hops."""
    if draw.chance(12):
        return Query(shared_hops(draw), made_for="rules")
    return Query(shared_subquery(draw))


def generate_named_query(draw: Draw) -> Query:
    """Generate a query with names for expressions that fail on some types, with values for its parameters."""
    if draw.chance(12):
        return _with_parameters(draw, Query(named_conditions.name_across_a_write(draw), writes=True))
    return _with_parameters(draw, Query(draw.choice(named_conditions.READS)(draw), made_for="rules"))


def generate_list_query(draw: Draw) -> Query:
    """Generate a query that collects lists and maps, or searches for a list of words."""
    if draw.chance(15):
        return Query(collecting.collected_then_changed(draw), writes=True)
    text = collecting.word_list(draw) if draw.chance(25) else collecting.collected_lists(draw)
    return _with_parameters(draw, Query(text))


def generate_short_query(draw: Draw) -> Query:
    """Generate a statement that is likely to be compiled."""
    writes = draw.chance(20)
    return Query(short_statement(draw, writes), writes=writes, made_for="compiled")


Generator = Callable[[Draw], Query]

MIX: Final[tuple[Generator, ...]] = (
    generate_query,
    generate_sharing_query,
    generate_query,
    generate_short_query,
    generate_query,
    generate_sharing_query,
    generate_named_query,
    generate_query,
    generate_list_query,
    generate_short_query,
    generate_sharing_query,
)
"""The generators that take turns in a campaign. Their number is prime, so that each meets every oracle."""


def _with_parameters(draw: Draw, query: Query) -> Query:
    named = generate_parameters(draw, query.text)
    if "p" in named:
        named["p"] = draw.integer(0, 5)
    return Query(query.text, named, query.writes)


def generate_parameters(draw: Draw, text: str) -> dict[str, Any]:
    """Generate values for the parameters of a generated statement."""
    named = {name: generate_value(draw, kind) for name, kind in PARAMETERS.items() if f"${name}" in text}
    for name, options in (("label", (*LABELS, list(LABELS[:2]))), ("type", TYPES), ("mixed", _MIXED)):
        if f"${name}" in text:
            named[name] = draw.choice(options)
    return named


class _Queries:
    def __init__(self, draw: Draw, expressions: Expressions) -> None:
        self.draw = draw
        self.expressions = expressions
        self.patterns = Patterns(draw, expressions)
        self.projections = Projections(draw, expressions)
        self.updates = Updates(draw, expressions)

    # --- forms of queries

    def reading(self) -> Query:
        """Generate reading clauses followed by RETURN."""
        state = State()
        single = 10 if self.expressions.lowerable else 4
        clauses = self._clauses(state, self.draw.weighted(((single, 1), (4, 2), (2, 3), (1, 4))))
        clauses.append(self.projections.returning(state.env))
        return Query("\n".join(clauses))

    def union(self) -> Query:
        """Generate a UNION or a conditional query of two or three branches."""
        draw = self.draw
        kinds = [draw.choice((*SCALARS, "any", "node")) for _ in range(draw.integer(1, 2))]
        parts = []
        for _ in range(draw.integer(2, 3) if draw.chance(20) else 2):
            state = State()
            clauses = self._clauses(state, draw.integer(0, 2))
            items = [f"{self.expressions.expression(k, state.env, 1)} AS c{i}" for i, k in enumerate(kinds)]
            parts.append("\n".join([*clauses, f"RETURN {', '.join(items)}"]))
        if draw.chance(20):
            return Query(self._conditional(parts, {}))
        word = draw.choice(("UNION", "UNION ALL", "UNION ALL"))
        return Query(f"\n{word}\n".join(parts))

    def partitioned(self) -> Query:
        """Generate a plain MATCH ... WHERE ... RETURN, the form that the partitioning oracle needs."""
        state = State()
        match = f"MATCH {self._matched(state)}"
        predicate = self.expressions.where(state.env)
        items = self.projections.plain_items(state.env)
        return Query(f"{match} WHERE {predicate}\nRETURN {items}")

    def nearest(self) -> Query:
        """Generate a nearest-neighbour query that a vector index could serve."""
        draw = self.draw
        key = f"n.{VECTOR_KEY}"
        items = ", ".join(draw.some(("n.x AS x", "n.s AS s", f"{key} AS v"), 3) or ["n"])
        similarity = f"vector.similarity.{draw.choice(('cosine', 'euclidean'))}({key}, {self._near()})"
        where = f" WHERE {key} IS NOT NULL" if draw.chance(85) else ""
        return Query(f"MATCH (n:A){where}\nRETURN {items} ORDER BY {similarity} DESC LIMIT {draw.integer(1, 4)}")

    def _near(self) -> str:
        return "$near" if self.draw.chance(60) else self.draw.choice(WORDS["vector"])

    def grouped(self) -> Query:
        """Generate an aggregation that exercises the rewrites based on unique keys and non-null values."""
        draw = self.draw
        path = self.patterns.path({"n": "node"}, draw.integer(0, 2), True, True)
        env = {"n": "node", **path.new}
        text = path.text if "(n" in path.text else "(n)"
        others = [name for name, kind in env.items() if kind in ("node", "rel")]
        aggregates = [f"count({draw.choice(others)}{draw.choice(('', f'.{ID_KEY}', '.x'))}) AS c", "count(*) AS d"]
        aggregates.append(f"sum({draw.choice(others)}.x) AS e")
        keys = draw.some((f"n.{ID_KEY} AS k", "n.s AS l", "n.x AS m", "n"), 3)
        items = ", ".join([*keys, *(draw.some(aggregates, 2) or aggregates[:1])])
        return Query(f"MATCH (n:A)\nMATCH {text}\nRETURN {items}")

    def after_sort(self) -> Query:
        """Generate a sort of enough rows to spill, then clauses that must keep its order without sorting again."""
        draw = self.draw
        key, other, total = map(self.expressions.name, "uug")
        state = State({key: "int", other: "int"}, SORTED_ROWS)
        sorting = ", ".join(f"{name}{draw.choice((' DESC', ''))}" for name in draw.some([key, other], 2) or [key])
        clauses = [
            f"UNWIND range(1, {SORTED_ROWS}) AS {key}",
            f"WITH {key} * 7 % {draw.choice((23, 11, 37))} AS {key}, {key} % {draw.integer(2, 5)} AS {other}",
            f"ORDER BY {sorting}",
        ]
        rows = f"{key}, {other}"
        match draw.integer(0, 4):
            case 0:
                clauses.append(f"WITH DISTINCT {rows}")
            case 1:
                aggregate = draw.choice(("count(*)", "collect({})", "collect(DISTINCT {})", "count(DISTINCT {})"))
                clauses.append(f"WITH {key}, {aggregate.format(other)} AS {total}")
                state.env = {key: "int", total: "list of int" if aggregate.startswith("collect") else "int"}
            case 2:
                branch = " ".join(clauses)
                clauses = [f"CALL () {{ {branch} RETURN {rows} UNION {branch} RETURN {key} + 1 AS {rows} }}"]
            case 3:
                node = self.expressions.name("n")
                clauses.append(f"MATCH ({node}) WHERE {node}.{ID_KEY} % 5 = {key} % 5")
                clauses.append(f"WITH {key}, {node}.{ID_KEY} AS {other}")
            case _:
                pass
        if draw.chance(25):
            columns, copies = ", ".join(state.env), self.expressions.name("u")
            clauses = [f"UNWIND [1, 2] AS {copies}", f"CALL ({copies}) {{", *clauses, f"RETURN {columns} }}"]
        if draw.chance(60):  # the result counts towards the limit too, so it is mostly kept small
            return Query("\n".join([*clauses, f"RETURN {', '.join(state.env)}"]))
        clauses += self._clauses(state, draw.integer(0, 1))
        return Query("\n".join([*clauses, self.projections.returning(state.env)]))

    def writing(self) -> Query:
        """Generate reading clauses, then updating clauses, and usually a RETURN."""
        draw = self.draw
        state = State()
        clauses = self._clauses(state, draw.integer(0, 2)) if draw.chance(85) else []
        self.projections.cutting = False
        for _ in range(draw.weighted(((5, 1), (2, 2), (1, 3)))):
            clauses.append(self._updating_subquery(state) if draw.chance(10) else self.updates.clause(state.env))
        if draw.chance(15):
            clauses.append(self._with(state))
            clauses.append(self._optional(state))
        if clauses[-1].startswith(("MATCH", "OPTIONAL", "WITH", "UNWIND")) or draw.chance(88):
            clauses.append("FINISH" if draw.chance(5) else self.projections.returning(state.env))
        return Query("\n".join(clauses), writes=True)

    def searched(self) -> Query:
        """Generate a MATCH with a path selector, a path mode or a quantified path."""
        clause, items = searched_match(self.draw, self.expressions.name)
        return Query(f"{clause}\nRETURN {', '.join(f'{item} AS c{i}' for i, item in enumerate(items))}")

    def loading(self) -> Query:
        """Generate a reading query around LOAD CSV."""
        state = State()
        clauses = [*self._clauses(state, self.draw.integer(0, 1)), self._load(state)]
        clauses += self._clauses(state, self.draw.integer(0, 1))
        return Query("\n".join([*clauses, self.projections.returning(state.env)]))

    def batched(self) -> Query:
        """Generate an update in CALL { } IN TRANSACTIONS."""
        draw, state = self.draw, State()
        source = draw.choice((self._unwind, self._match, self._load))(state)
        self.projections.cutting = False
        inner = dict(state.env)
        body = self.updates.clause(inner)
        if (new := [name for name in inner if name not in state.env]) and draw.chance(50):
            body += f" RETURN {', '.join(new)}"
        else:
            inner = {name: kind for name, kind in inner.items() if name not in new}
        size = draw.choice(("", " OF 1 ROW", " OF 2 ROWS", " OF 3 ROWS ON ERROR FAIL"))
        call = f"CALL ({', '.join(state.env)}) {{ {body} }} IN TRANSACTIONS{size}"
        return Query(f"{source}\n{call}\n{self.projections.returning(inner)}", writes=True)

    # --- clauses

    def _conditional(self, queries: list[str], env: dict[str, Kind]) -> str:
        """Join queries by WHEN, with conditions on ``env``, and perhaps ELSE."""
        heads = [f"WHEN {self.expressions.where(env, 1)} THEN" for _ in queries]
        if len(queries) > 1 and self.draw.chance(70):
            heads[-1] = "ELSE"
        is_braced = self.draw.chance(50) or any("NEXT" in query for query in queries)
        form = "{} {{ {} }}" if is_braced else "{} {}"
        return "\n".join(map(form.format, heads, queries))

    def _load(self, state: State) -> str:
        """Generate LOAD CSV from a file of the reference interpreter, and a WITH that names its fields."""
        row, number, text = map(self.expressions.name, "lxs")
        file, terminator = self.draw.choice((("commas", ""), ("semicolons", " FIELDTERMINATOR ';'")))
        headers, first, second = self.draw.choice((("", "[0]", "[1]"), (" WITH HEADERS", ".x", "['s']")))
        items = ", ".join([*state.env, f"toInteger({row}{first}) AS {number}", f"{row}{second} AS {text}"])
        state.env.update({number: "int", text: "str"})
        state.rows *= 4
        return f"LOAD CSV{headers} FROM 'file:///{file}.csv' AS {row}{terminator}\nWITH {items}"

    def _clauses(self, state: State, count: int) -> list[str]:
        """Generate ``count`` reading clauses, updating ``state``."""
        draw = self.draw
        clauses: list[str] = []
        matches, calls = (30, 0) if self.expressions.lowerable else (8, 1)
        for i in range(count):
            if i == 0:
                makers = (
                    (matches, self._match),
                    (1, self._unwind),
                    (1, self._with),
                    (1, self._optional),
                    (calls, self._call),
                )
            else:
                makers = (
                    (4, self._with),
                    (2, self._match),
                    (4, self._optional),
                    (3, self._unwind),
                    (2, self._subquery),
                    (1, self._gql_clause),
                    (calls, self._call),
                )
            make: Callable[[State], str] = draw.weighted(makers)
            if state.rows > ROWS_MAX / 8 and make in (self._match, self._optional, self._unwind, self._subquery):
                make = self._with
            clauses.append(make(state))
        return clauses

    def _matched(self, state: State) -> str:
        found = self.patterns.patterns(state.env)
        if state.rows * found.size > ROWS_MAX:
            found = self.patterns.path(state.env, 0, True, True)
        state.env.update(found.new)
        state.rows *= max(found.size, 0.5)
        return found.text

    def _match(self, state: State) -> str:
        if state.env and self.draw.chance(8):
            joined = self.patterns.joined(state.env)
            state.env.update(joined.new)
            state.rows *= 2
            return f"MATCH {joined.text}"
        if self.draw.chance(3):
            shortest = self.patterns.shortest_with_conditions(state.env)
            state.env.update(shortest.new)
            state.rows *= shortest.size
            return f"MATCH {shortest.text}"
        text = f"MATCH {self._matched(state)}"
        if self.draw.chance(3) and (nodes := [name for name, of in state.env.items() if of == "node"]):
            hint = self.draw.choice(("INDEX {}:A(x)", "SCAN {}:A", "JOIN ON {}"))
            text += f" USING {hint.format(nodes[-1])}"
        if self.draw.chance(22):
            text += f" WHERE {self.expressions.where(state.env)}"
            state.rows /= 2
        elif self.draw.chance(5) and (names := [name for name, of in state.env.items() if of in ("node", "rel")]):
            text += f" WHERE {self.patterns.lookup(self.draw.choice(names), state.env)}"
        return text

    def _optional(self, state: State) -> str:
        return f"OPTIONAL {self._match(state)}"

    def _unwind(self, state: State) -> str:
        kind = self.draw.choice(("int", "str", "node", "rel", "int"))
        source = self.expressions.expression(f"list of {kind}", state.env, 2)
        if self.draw.chance(50):
            source = f"[{', '.join(self.expressions.expression(kind, state.env, 1) for _ in range(2))}]"
        name = self.expressions.name("u")
        state.env[name] = kind
        state.rows *= 2
        return f"UNWIND {source} AS {name}"

    def _with(self, state: State) -> str:
        text, state.env, factor = self.projections.passing(state.env)
        state.rows = max(state.rows * factor, 1.0)
        return text

    def _gql_clause(self, state: State) -> str:
        """Generate LET, FILTER, NEXT, or an ORDER BY that is a clause of its own."""
        draw = self.draw
        sortable = [name for name, kind in state.env.items() if kind in SCALARS]
        match draw.integer(0, 3):
            case 1:
                return f"FILTER {draw.choice(('', 'WHERE '))}{self.expressions.where(state.env, 1)}"
            case 2 if state.env:
                return f"RETURN {', '.join(state.env)}\nNEXT"
            case 3 if sortable:
                limit = f" LIMIT {draw.integer(0, 3)}" if len(state.env) == 1 and self.projections.cutting else ""
                return f"ORDER BY {draw.choice(sortable)}{draw.choice(('', ' DESC'))}{limit}"
            case _:
                kind, name = draw.choice(SCALARS), self.expressions.name("v")
                value = self.expressions.expression(kind, state.env, 1)
                state.env[name] = kind
                return f"LET {name} = {value}"

    def _call(self, state: State) -> str:
        """Generate a call to a built-in procedure, or to one that the campaign registers."""
        draw = self.draw
        if draw.chance(15):
            return "CALL fuzz.nothing()"
        name = self.expressions.name("c")
        if draw.chance(40):
            text, kind = f"CALL db.labels() YIELD label AS {name}", "str"
        else:
            argument = draw.choice(("2", "3", "1", "$p", "null", "0"))
            output, kind = draw.choice((("number", "int"), ("text", "str")))
            text = f"CALL fuzz.numbers({argument}) YIELD {output} AS {name}"
        where = ""
        if draw.chance(20):
            where = f" WHERE {self.expressions.where({**state.env, name: kind}, 0)}"
        state.env[name] = kind
        state.rows *= 2
        return f"{'OPTIONAL ' if draw.chance(10) else ''}{text}{where}"

    def _updating_subquery(self, state: State) -> str:
        """Generate a CALL without RETURN, whose updates may follow a WITH that lists none of its imports."""
        branches = []
        for _ in range(2 if self.draw.chance(20) else 1):
            inner = dict(state.env)
            first = self.draw.choice(("", "WITH 1 AS {} ", "WITH count(*) AS {} ")).format(self.expressions.name("w"))
            branches.append(first + self.updates.clause(inner))
            state.env = {name: kind for name, kind in state.env.items() if name in inner}
        if self.draw.chance(30):
            return f"CALL (*) {{ {self._conditional(branches, state.env)} }}"
        return f"CALL (*) {{ {self.draw.choice((' UNION ', ' UNION ALL ')).join(branches)} }}"

    def _subquery(self, state: State) -> str:
        """Generate a CALL subquery with an import list, an importing WITH, or no imports."""
        draw = self.draw
        imported = draw.some(list(state.env), 2)
        inner = State({name: state.env[name] for name in imported}, state.rows)
        older = draw.chance(40)
        clauses = [f"WITH {', '.join(imported)}"] if older and imported else []
        visible = {} if older else dict(inner.env)
        if draw.chance(25):
            clauses.append(self._with(inner))
            inner.env.update(visible)
        clauses.append(self._match(inner) if draw.chance(70) else self._unwind(inner))
        if draw.chance(25):
            clauses.append(self._with(inner))
            inner.env.update(visible)
        kind = draw.choice(("int", "str", "any", "node"))
        name = self.expressions.name("s")
        if draw.chance(35):
            item = draw.choice(("count(*)", f"max({self.expressions.expression('int', inner.env, 1)})"))
            kind = "int"
            factor = 1.0
        else:
            item = self.expressions.expression(kind, inner.env, 1)
            factor = inner.rows / state.rows
        page = ""
        if draw.chance(20):
            page = f" ORDER BY {name} LIMIT {draw.integer(0, 3)}"
        query = "\n  ".join([*clauses, f"RETURN {'DISTINCT ' if draw.chance(15) else ''}{item} AS {name}{page}"])
        if draw.chance(12):
            other = "\n  ".join(clauses[:1] if older and imported and draw.chance(70) else [])
            query += f"\n  UNION{draw.choice((' ALL', ''))}\n  {other} RETURN {draw.choice(('1', 'null'))} AS {name}"
        elif not older and draw.chance(30):
            other = f"RETURN {self.expressions.expression(kind, visible, 1)} AS {name}"
            query = self._conditional([query, other][: draw.integer(1, 2)], visible)
        state.env[name] = "any" if kind == "any" else kind
        state.rows *= max(factor, 0.5)
        optional = "OPTIONAL " if draw.chance(8) else ""
        head = "CALL" if older or not imported else f"CALL ({', '.join(imported)})"
        if not older and draw.chance(10):
            head = "CALL (*)" if set(imported) == set(state.env) - {name} else head
        return f"{optional}{head} {{\n  {query}\n}}"
