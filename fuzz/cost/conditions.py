"""Ordinary conditions on one node of the forum, each in several equivalent forms. The first form is the plain one."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from memoradb.core.temporal.datetimes import Duration

from ..strategies.drawing import Draw
from .forum import LABELS, LINKS, TREE

PLAIN: Final = "plain"
WHOLE_SET: Final = "EXISTS as IN a collected list"

Sample = Callable[[str, int], Mapping[str, Any]]
"""Returns the properties of the node of a label that lies at a percentage of its ids, on a logarithmic scale."""


class Form(NamedTuple):
    """A condition, as a term of the WHERE of a MATCH and the clauses before and after that."""

    where: str = ""
    before: str = ""
    after: str = ""


Forms = dict[str, Form]


class Hop(NamedTuple):
    """One step from a node, and the label at which it arrives."""

    type: str
    is_outgoing: bool
    label: str
    length: str = ""

    def text(self, variable: str = "", is_reversed: bool = False) -> str:
        """Return the relationship as a pattern writes it."""
        inside = f"[{variable}:{self.type}{self.length}]"
        return f"-{inside}->" if self.is_outgoing != is_reversed else f"<-{inside}-"


class Branch(NamedTuple):
    """A hop from a node to ``y``, with an optional condition on that."""

    hop: Hop
    where: str

    def text(self, node: str) -> str:
        """Return the pattern with its WHERE."""
        return f"({node}){self.hop.text()}(y:{self.hop.label})" + (f" WHERE {self.where}" if self.where else "")


class Conditions:
    """Draws the conditions of one statement, with values that occur in the graph, and collects their parameters."""

    def __init__(self, draw: Draw, sample: Sample) -> None:
        self._draw, self._sample = draw, sample
        self.parameters: dict[str, Any] = {}

    def _given(self, value: Any) -> str:
        name = f"p{len(self.parameters)}"
        self.parameters[name] = value
        return f"${name}"

    def _example(self, label: str) -> Mapping[str, Any]:
        return self._sample(label, self._draw.integer(0, 99))

    def hop(self, label: str, may_repeat: bool = False) -> Hop:
        """Draw a relationship that nodes of a label have."""
        links = (*LINKS, TREE) if may_repeat else LINKS
        hops = [Hop(link.type, True, link.end) for link in links if link.start == label]
        hops += [Hop(link.type, False, link.start) for link in links if link.end == label]
        hop = self._draw.choice(hops)
        return hop._replace(length=self._draw.choice(("", "*0..", "*1..3"))) if hop.type == TREE.type else hop

    def anchor(self, node: str, label: str) -> Forms:
        """Draw the condition at which a statement starts. Most select nodes by a key."""
        key = self._draw.choice(("id", "name")) if label in ("User", "Tag", "Topic") else "id"
        if self._draw.chance(20):
            return self.condition(node, label)
        if self._draw.chance(25):
            count = self._draw.choice((2, 5, 20))
            return self._among(f"{node}.{key}", [self._example(label)[key] for _ in range(count)])
        return _compared(f"{node}.{key}", f"= {self._given(self._example(label)[key])}")

    def condition(self, node: str, label: str) -> Forms:
        """Draw a condition on any property but the id."""
        example = self._example(label)
        key = self._draw.choice(["kind", *sorted(example.keys() - {"id"})])
        subject, value = f"{node}.{key}", example[key]
        match key:
            case "kind" if self._draw.chance(40):
                return self._among(subject, [value, f"kind{self._draw.integer(0, LABELS[label].kinds - 1)}"])
            case "kind":
                kind = self._given(value)
                return _compared(subject, f"= {kind}") | {"= as IN": Form(f"{subject} IN [{kind}]")}
            case "score":
                least = self._given(value)
                return _compared(subject, f">= {least}") | {">= as NOT <": Form(f"NOT {subject} < {least}")}
            case "created":
                return self._on_date(subject, value)
            case "vector":
                return _compared(f"vector.similarity.cosine({subject}, {self._given(value)})", "> 0.58")
            case "marks":
                return self._on_list(subject, value[-1] if value else "none")
            case "name" if self._draw.chance(50):
                return _compared(subject, f"STARTS WITH {self._given(value[: self._draw.choice((2, 3))])}")
            case _:
                return self._on_text(f"toLower({subject})", value.lower().split())

    def _among(self, subject: str, values: list[Any]) -> Forms:
        values = list(dict.fromkeys(values))
        whole = self._given(values)
        return _compared(subject, f"IN {whole}") | {
            "IN as any": Form(f"any(x IN {whole} WHERE {subject} = x)"),
            "IN as OR": _either([f"{subject} = {self._given(value)}" for value in values]),
            "IN as UNWIND": Form(f"{subject} = item", before=f"UNWIND {whole} AS item"),
        }

    def _on_date(self, subject: str, day: Any) -> Forms:
        if self._draw.chance(50):
            return _compared(f"{subject}.year", f"= {self._given(day.year)}")
        days = self._draw.choice((7, 30, 365))
        computed = f"{subject} >= {self._given(day + Duration.of(0, days, 0))} - duration({{days: {days}}})"
        return _compared(subject, f">= {self._given(day)}") | {"a computed bound": Form(computed)}

    def _on_list(self, subject: str, item: str) -> Forms:
        given = self._given(item)
        test = f"x IN {subject} WHERE x = {given}"
        return {
            PLAIN: Form(f"{given} IN {subject}"),
            "IN as any": Form(f"any({test})"),
            "IN as the size of a list": Form(f"size([{test}]) > 0"),
        }

    def _on_text(self, subject: str, words: list[str]) -> Forms:
        if self._draw.chance(60):
            return _compared(subject, f"CONTAINS {self._given(words[0])}")
        words = words[: self._draw.choice((2, 5))]
        return {
            PLAIN: _either([f"{subject} CONTAINS {self._given(word)}" for word in words]),
            "search words in a list": Form(f"any(x IN {self._given(words)} WHERE {subject} CONTAINS x)"),
        }

    def branch(self, label: str) -> Branch:
        """Draw a hop from a node with this label."""
        hop = self.hop(label)
        if self._draw.chance(30):
            return Branch(hop, "")
        if self._draw.chance(40):
            return Branch(hop, f"y.id = {self._given(self._example(hop.label)['id'])}")
        return Branch(hop, self.condition("y", hop.label)[PLAIN].where)

    def existence(self, node: str, label: str, row: str) -> Forms:
        """Draw the presence or absence of a neighbour. ``row`` lists the variables that identify a match."""
        branch, is_absent = self.branch(label), self._draw.chance(50)
        part = branch.text(node)
        negation, test = ("NOT ", "= 0") if is_absent else ("", "> 0")
        collected = f"MATCH {branch.text(f'x:{label}')} WITH collect(DISTINCT x) AS xs"
        forms = {
            PLAIN: Form(f"{negation}EXISTS {{ {part} }}"),
            "EXISTS as COUNT": Form(f"COUNT {{ {part} }} {test}"),
            "EXISTS as the size of a list": Form(f"size([{part} | y]) {test}"),
            "EXISTS named by WITH": Form(after=f"WITH *, EXISTS {{ {part} }} AS v WHERE {negation}v"),
            "EXISTS as OPTIONAL and count": Form(
                after=f"OPTIONAL MATCH {part} WITH {row}, count(y) AS v WHERE v {test}"
            ),
            WHOLE_SET: Form(f"{negation}{node} IN xs", before=collected),
        }
        if is_absent:
            forms["EXISTS as OPTIONAL and IS NULL"] = Form(after=f"OPTIONAL MATCH {part} WITH * WHERE y IS NULL")
        return forms


def _compared(expression: str, test: str) -> Forms:
    named = Form(after=f"WITH *, {expression} AS v WHERE v {test}")
    return {PLAIN: Form(f"{expression} {test}"), "an expression named by WITH": named}


def _either(terms: list[str]) -> Form:
    return Form(f"({' OR '.join(terms)})")
