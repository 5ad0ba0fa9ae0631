"""Ordinary reads of the forum: a walk in its schema, conditions on the way, and a result.

Each spelling differs from the plain one in one respect, so its name tells the cause of a cliff.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from ..strategies.drawing import Draw
from ..strategies.queries import Query
from ..strategies.values import text_of
from .conditions import PLAIN, Conditions, Forms, Hop, Sample
from .forum import LABELS, TREE

COLLECTED: Final = "through a collected list"
"""Ends the names of the spellings that build a list of all rows."""

_PARAMETER: Final = re.compile(r"\$(p\d+)")
_MOST: Final = "ORDER BY b DESC, a LIMIT 10"


class Question:
    """One read. Its nodes are ``n0``, ``n1`` and so on, and ``r0`` joins the first two."""

    def __init__(self, draw: Draw, sample: Sample) -> None:
        self._draw, self._conditions = draw, Conditions(draw, sample)
        self._labels = [draw.choice(list(LABELS))]
        self._hops: list[Hop] = []
        for _ in range(draw.choice((1, 1, 2, 2, 2, 3))):
            may_repeat = all(hop.type != TREE.type for hop in self._hops)
            self._hops.append(self._conditions.hop(self._labels[-1], may_repeat))
            self._labels.append(self._hops[-1].label)
        self._last = len(self._hops)
        self._tests = self._drawn_tests()
        self._results = self._drawn_results()
        self._has_literals = draw.chance(50)

    def _drawn_tests(self) -> list[tuple[int, Forms]]:
        """Return the conditions, each with the number of its node."""
        draw, conditions, labels = self._draw, self._conditions, self._labels
        tests = [(0, conditions.anchor("n0", labels[0]))]
        for _ in range(draw.choice((0, 1, 1, 2))):
            at = draw.integer(1, self._last)
            tests.append((at, conditions.condition(f"n{at}", labels[at])))
        if draw.chance(35):
            at = draw.integer(0, self._last)
            row = ", ".join(["n0", *(f"r{number}, n{number + 1}" for number in range(self._last))])
            tests.append((at, conditions.existence(f"n{at}", labels[at], row)))
        return tests

    def _drawn_results(self) -> dict[str, str]:
        at = self._draw.integer(0, self._last) if self._draw.chance(25) else self._last
        node, other = f"n{at}", f"n{at - 1 if at else 1}"
        key = self._draw.choice(("created", "score"))
        if self._draw.chance(30):
            return self._draw.choice(_with_neighbours(node, key, self._conditions.branch(self._labels[at]).text(node)))
        return self._draw.choice(_summaries(node, other, key))

    def size(self, most: int) -> Query:
        """Return the statement that counts the matches of the walk from its anchor, up to ``most``."""
        matches = f"MATCH {self._path(0, self._last)} WHERE {self._tests[0][1][PLAIN].where}"
        return Query(f"{matches} WITH n0 LIMIT {most} RETURN count(*)", self._conditions.parameters)

    def spellings(self) -> dict[str, Query]:
        """Return the equivalent statements by name, the plain one first."""
        starts, end = self._starts(), self._results[PLAIN]
        texts = {name: f"{start} {end}" for name, start in starts.items()}
        texts |= {name: f"{starts[PLAIN]} {result}" for name, result in self._results.items()}
        whole = self._path(0, self._last)
        for _, forms in self._tests:
            for name, form in list(forms.items())[1:]:
                where = _where(form.where if own is forms else own[PLAIN].where for _, own in self._tests)
                texts[name] = " ".join(filter(None, (form.before, f"MATCH {whole}{where}", form.after, end)))
        texts["all in CALL"] = f"CALL () {{ {texts[PLAIN]} }} RETURN a, b"
        queries = {name: self._query(text, self._has_literals) for name, text in texts.items()}
        return queries | {"literals or parameters": self._query(texts[PLAIN], not self._has_literals)}

    def _query(self, text: str, has_literals: bool) -> Query:
        values = self._conditions.parameters
        if has_literals:
            return Query(_PARAMETER.sub(lambda found: text_of(values[found[1]]), text), {})
        return Query(text, {name: values[name] for name in _PARAMETER.findall(text)})

    def _starts(self) -> dict[str, str]:
        """Return the ways to write the pattern with its plain conditions."""
        last, later = self._last, range(1, self._last + 1)
        whole, every = self._path(0, last), _where(self._on(*range(last + 1)))
        forwards = [self._step(0, 0), *(self._step(at - 1, at) for at in later)]
        backwards = [self._step(last, last), *(self._step(at, at - 1) for at in reversed(later))]
        constants = ", ".join(f"${name} AS {name}" for name in dict.fromkeys(_PARAMETER.findall(every)))
        called = f"MATCH {whole}{_where(self._on(*later))} RETURN {', '.join(f'n{at}' for at in later)}"
        starts = {
            PLAIN: f"MATCH {whole}{every}",
            "the pattern reversed": f"MATCH {self._path(last, 0)}{every}",
            "labels left out": f"MATCH {self._path(0, last, has_labels=False)}{every}",
            "WHERE after WITH": f"MATCH {whole} WITH *{every}",
            "constants named by WITH": f"WITH {constants} MATCH {whole}{every.replace('$', '')}",
            "a MATCH for each hop": " ".join(forwards),
            "a MATCH for each hop, backwards": " ".join(backwards),
            "the hops in CALL": f"{forwards[0]} CALL (n0) {{ {called} }}",
        }
        if all(hop.type != self._hops[0].type for hop in self._hops[1:]):
            unwound = "WITH n0, collect(n1) AS ns UNWIND ns AS n1"
            starts[f"a hop {COLLECTED}"] = " ".join([*forwards[:2], unwound, *forwards[2:]])
        return starts

    def _on(self, *nodes: int) -> list[str]:
        return [forms[PLAIN].where for at, forms in self._tests if at in nodes]

    def _step(self, first: int, last: int) -> str:
        """Return a MATCH of one hop or node. It keeps relationships apart, as a single MATCH would."""
        terms = self._on(last)
        if first != last:
            own = min(first, last)
            earlier = range(own) if first < last else range(own + 1, self._last)
            terms += [f"r{own} <> r{other}" for other in earlier if self._hops[other].type == self._hops[own].type]
        return f"MATCH {self._path(first, last)}{_where(terms)}"

    def _path(self, first: int, last: int, has_labels: bool = True) -> str:
        step = 1 if first <= last else -1
        text = f"(n{first}:{self._labels[first]})"
        for at in range(first, last, step):
            number, target = min(at, at + step), at + step
            text += self._hops[number].text(f"r{number}", is_reversed=step < 0)
            text += f"(n{target}:{self._labels[target]})" if has_labels else f"(n{target})"
        return text


def _where(terms: Iterable[str]) -> str:
    joined = " AND ".join(filter(None, terms))
    return f" WHERE {joined}" if joined else ""


def _summaries(node: str, other: str, key: str) -> list[dict[str, str]]:
    """Return the results that read only the walk. Each has the columns ``a`` and ``b``."""
    order, shown = f"ORDER BY {node}.{key} DESC, {node}.id", f"RETURN {node}.id AS a, {node}.name AS b"
    collected = f"WITH {node}, collect({other}) AS xs"
    return [
        {
            PLAIN: "RETURN count(*) AS a, 0 AS b",
            "count as size(collect)": f"RETURN size(collect({node})) AS a, 0 AS b",
            "count as sum(1)": "RETURN sum(1) AS a, 0 AS b",
        },
        {
            PLAIN: f"RETURN count(DISTINCT {node}) AS a, 0 AS b",
            "DISTINCT in WITH": f"WITH DISTINCT {node} RETURN count(*) AS a, 0 AS b",
            "count as size(collect)": f"RETURN size(collect(DISTINCT {node})) AS a, 0 AS b",
        },
        {
            PLAIN: f"RETURN {node}.name AS a, count(*) AS b {_MOST}",
            "grouped by node": f"WITH {node}, count({other}) AS b RETURN {node}.name AS a, b {_MOST}",
            "count as size(collect)": f"{collected} RETURN {node}.name AS a, size(xs) AS b {_MOST}",
        },
        {
            PLAIN: f"RETURN {node}.kind AS a, avg({other}.score) AS b",
            "columns named by WITH": f"WITH {node}.kind AS a, {other}.score AS s RETURN a, avg(s) AS b",
        },
        {
            PLAIN: f"RETURN max({node}.{key}) AS a, 0 AS b",
            "max as LIMIT 1": f"WITH {node}.{key} AS top ORDER BY top DESC LIMIT 1 RETURN max(top) AS a, 0 AS b",
        },
        {
            PLAIN: f"{shown} {order} LIMIT 10",
            "LIMIT in WITH": f"WITH {node} {order} LIMIT 10 {shown}",
            "ORDER BY before the clause of LIMIT": f"WITH {node} {order} {shown} LIMIT 10",
            f"LIMIT {COLLECTED}": f"WITH {node} {order} WITH collect({node})[..10] AS xs UNWIND xs AS {node} {shown}",
        },
    ]


def _with_neighbours(node: str, key: str, part: str) -> list[dict[str, str]]:
    """Return the results that also read the matches of ``part``, a pattern from ``node`` to ``y``."""
    once, shown = f"WITH DISTINCT {node}", f"RETURN {node}.id AS a"
    page = f"ORDER BY {node}.{key} DESC, {node}.id LIMIT 10"

    def called(result: str) -> str:
        return f"{once} CALL ({node}) {{ MATCH {part} RETURN {result} }} {shown}, b"

    return [
        {
            PLAIN: f"{once} {shown}, COUNT {{ {part} }} AS b {_MOST}",
            "COUNT as OPTIONAL": f"{once} OPTIONAL MATCH {part} {shown}, count(y) AS b {_MOST}",
            "COUNT as the size of a list": f"{once} {shown}, size([{part} | y]) AS b {_MOST}",
            "COUNT as CALL": f"{called('count(y) AS b')} {_MOST}",
        },
        {
            PLAIN: f"{once} {page} OPTIONAL MATCH {part} {shown}, collect(y.name) AS b",
            "LIMIT after collect": f"{once} OPTIONAL MATCH {part} WITH {node}, collect(y.name) AS b {page} {shown}, b",
            "LIMIT after a comprehension": f"{once} {shown}, [{part} | y.name] AS b {page}",
            "LIMIT after CALL": f"{called('collect(y.name) AS b')} {page}",
        },
        {
            PLAIN: f"{once} MATCH {part} {shown}, max(y.created) AS b {_MOST}",
            "max as LIMIT 1 in CALL": f"{called('y.created AS b ORDER BY b DESC LIMIT 1')} {_MOST}",
            f"max {COLLECTED}": (
                f"{once} MATCH {part} WITH {node}, y ORDER BY y.created DESC "
                f"{shown}, head(collect(y.created)) AS b {_MOST}"
            ),
        },
    ]
