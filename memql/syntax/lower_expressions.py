"""Parser actions that build expression and pattern nodes, one method per grammar rule.

The parser calls a method when it reduces the rule, so there is no intermediate parse tree. Each child is a token, a
node built earlier, or None for an omitted optional part.
"""

from __future__ import annotations

import itertools
import math
import re
from collections.abc import Callable
from typing import Any, Final

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import MemQLSyntaxError
from memoradb.core.limits import VAR_LENGTH_HOPS_MAX
from memoradb.core.spans import Span

from . import ast_expr as e
from . import ast_pattern as p
from .precedence import Labeled, Typed, climb
from .retag import name_of
from .tokens import Token

_ESCAPES: Final = {
    "n": "\n",
    "t": "\t",
    "r": "\r",
    "b": "\b",
    "f": "\f",
    "\\": "\\",
    "'": "'",
    '"': '"',
    "`": "`",
    "/": "/",
}
_ESCAPE: Final = r"(?s)\\(u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|.)"

Pin = Callable[[str], str | list[str] | None]
"""Returns the name or names that a parameter holds, if any, and records that the plan depends on them."""


def span_of(children: list[Any]) -> Span:
    """Return the span from the start of the first child to the end of the last."""
    if children and type(children[0]) is type(children[-1]) is Token:
        return Span(children[0].start_pos, children[-1].end_pos)
    for child in children:
        if (first := _span(child)) is not None:
            for other in reversed(children):
                if (last := _span(other)) is not None:
                    return Span(first.start, last.end)
    return Span(0, 0)


def _span(child: Any) -> Span | None:
    if isinstance(child, Token):
        return Span(child.start_pos, child.end_pos)
    if isinstance(child, Span):
        return child
    if isinstance(child, (list, tuple)):
        found = span_of(list(child))
        return found if found.end else None
    return getattr(child, "span", None)


def nodes(children: list[Any]) -> tuple[Any, ...]:
    """Return the children that are neither tokens nor None."""
    return tuple(c for c in children if c is not None and not isinstance(c, Token))


def tokens(children: list[Any], *types: str) -> list[Token]:
    """Return the children that are tokens of the given types."""
    return [c for c in children if isinstance(c, Token) and c.type in types]


def variable_of(token: Token) -> e.Variable:
    """Build a ``Variable`` from an identifier token."""
    return e.Variable(name_of(token), span=Span(token.start_pos, token.end_pos))


def unescape(token: Token) -> str:
    """Return the value of a string token, with quotes removed and escapes decoded."""

    def character(found: re.Match[str]) -> str:
        check_cancelled()
        code = found.group(1)
        if code[0] in "uU" and len(code) > 1:
            if len(code) == 11:  # a UTF-16 surrogate pair, as written by JSON and Java
                high, low = int(code[1:5], 16), int(code[7:], 16)
                return chr(0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00))
            number = int(code[1:], 16)
            if number > 0x10FFFF or 0xD800 <= number <= 0xDFFF:
                raise _bad_escape(token, found)
            return chr(number)
        if code == "u":
            raise _bad_escape(token, found)
        return _ESCAPES.get(code, found.group())  # as in Neo4j, a pattern such as '\d' keeps its backslash

    raw = token.value[1:-1]
    return re.sub(_ESCAPE, character, raw) if "\\" in raw else raw


def _bad_escape(token: Token, found: re.Match[str]) -> MemQLSyntaxError:
    start = token.start_pos + 1 + found.start()
    if len(found.group(1)) == 5 and found.group(1)[1] in "dD":
        return MemQLSyntaxError(
            f"`{found.group()}` is half of a surrogate pair, no character.",
            span=Span(start, start + len(found.group())),
            hint="Write both halves, \\uD83D\\uDE00, or the character by its code, \\U0001F600.",
            detail="InvalidUnicodeLiteral",
        )
    return MemQLSyntaxError(
        f"`{found.group()}` is not an escape sequence.",
        span=Span(start, start + len(found.group())),
        hint="A backslash itself is written \\\\; characters by code are \\u0041 or \\U0001F600.",
        detail="InvalidUnicodeLiteral",
    )


_GQL_AGGREGATES: Final = {
    "collect_list": "collect",
    "percentile_cont": "percentileCont",
    "percentile_disc": "percentileDisc",
    "stdev_samp": "stDev",
    "stdev_pop": "stDevP",
}
"""GQL's names of aggregates, which everything after the parser knows by Cypher's."""


def _property_exists(element: e.Expression, key: str, span: Span) -> e.Expression:
    """Return what ``PROPERTY_EXISTS(element, key)`` stands for. It is null for a null element."""
    has_key = e.IsNull(e.Property(element, key, span=span), True, span=span)
    return e.Case(None, ((e.IsNull(element, True, span=span), has_key),), None, span=span)


class LowerExpressions:
    """The parser actions for expressions and patterns."""

    pin: Pin | None

    # --- literals and names

    def variable(self, c: list[Any]) -> e.Expression:
        return variable_of(c[0])

    def parameter(self, c: list[Any]) -> e.Expression:
        return e.Parameter(parameter_name(c[0]), span=span_of(c))

    def integer(self, c: list[Any]) -> e.Expression:
        text = c[0].value.replace("_", "")
        low = text.lower()
        if len(text) > 4000:
            raise MemQLSyntaxError("This number is too long.", span=span_of(c), detail="IntegerOverflow")
        if low.startswith("0x"):
            value = int(text, 16)
        elif low.startswith("0o"):
            value = int(text[2:], 8)
        else:
            value = int(text)
        return e.Literal(value, span=span_of(c))

    def float(self, c: list[Any]) -> e.Expression:
        value = float(c[0].value.replace("_", ""))
        if math.isinf(value):
            raise MemQLSyntaxError(
                f"{c[0].value} is too large for a float.", span=span_of(c), detail="FloatingPointOverflow"
            )
        return e.Literal(value, span=span_of(c))

    def string(self, c: list[Any]) -> e.Expression:
        return e.Literal(unescape(c[0]), span=span_of(c))

    def true(self, c: list[Any]) -> e.Expression:
        return e.Literal(True, span=span_of(c))

    def false(self, c: list[Any]) -> e.Expression:
        return e.Literal(False, span=span_of(c))

    def null(self, c: list[Any]) -> e.Expression:
        return e.Literal(None, span=span_of(c))

    # --- operators and access

    def expr(self, c: list[Any]) -> e.Expression:
        return climb(c)

    def group(self, c: list[Any]) -> e.Expression:
        return replace(c[1], span=span_of(c))  # the parentheses are part of a column's name

    def is_typed(self, c: list[Any]) -> Typed:
        negated = "NOT" in c[0].value.upper().split()
        whole = type_of(c[1])
        name = whole if "|" in whole else whole.removesuffix(" NOT NULL")
        return Typed(name, name != whole, negated, span_of(c))

    def is_labeled(self, c: list[Any]) -> Labeled:
        return Labeled(c[1], "NOT" in c[0].value.upper().split(), span_of(c))

    def property(self, c: list[Any]) -> e.Expression:
        return e.Property(c[0], name_of(c[2]), span=span_of(c))

    def index(self, c: list[Any]) -> e.Expression:
        return e.Index(c[0], c[2], span=span_of(c))

    def slice(self, c: list[Any]) -> e.Expression:
        return e.Slice(c[0], c[2], c[4], span=span_of(c))

    def has_labels(self, c: list[Any]) -> e.Expression:
        return e.HasLabels(c[0], c[1], span=span_of(c))

    # --- lists, maps, functions

    def list_literal(self, c: list[Any]) -> e.Expression:
        return e.ListLiteral(nodes(c), span=span_of(c))

    def map(self, c: list[Any]) -> e.Expression:
        entries = tuple(x for x in c if isinstance(x, tuple))
        return e.MapLiteral(entries, span=Span(c[0].start_pos, c[-1].end_pos))

    def entry(self, c: list[Any]) -> tuple[str, e.Expression]:
        key = unescape(c[0]) if c[0].type == "STRING" else name_of(c[0])
        return key, c[2]

    def map_projection(self, c: list[Any]) -> e.Expression:
        return e.MapProjection(variable_of(c[0]), nodes(c), span=span_of(c))

    def entry_all(self, c: list[Any]) -> e.MapProjectionItem:
        return e.MapProjectionItem(e.ProjectionItemKind.ALL, "", span=span_of(c))

    def entry_property(self, c: list[Any]) -> e.MapProjectionItem:
        return e.MapProjectionItem(e.ProjectionItemKind.PROPERTY, name_of(c[1]), span=span_of(c))

    def entry_literal(self, c: list[Any]) -> e.MapProjectionItem:
        return e.MapProjectionItem(e.ProjectionItemKind.LITERAL, name_of(c[0]), c[2], span=span_of(c))

    def entry_variable(self, c: list[Any]) -> e.MapProjectionItem:
        return e.MapProjectionItem(e.ProjectionItemKind.VARIABLE, name_of(c[0]), span=span_of(c))

    def function(self, c: list[Any]) -> e.Expression:
        distinct = bool(tokens(c, "DISTINCT"))
        name, arguments, span = c[0].value, nodes(c), span_of(c)
        if name.lower() == "property_exists" and len(arguments) == 2 and isinstance(arguments[1], e.Variable):
            return _property_exists(arguments[0], arguments[1].name, span)
        return e.FunctionCall(_GQL_AGGREGATES.get(name.lower()) or name, arguments, distinct, span=span)

    def function_star(self, c: list[Any]) -> e.Expression:
        return e.FunctionCall(c[0].value, (), star=True, span=span_of(c))

    def trim(self, c: list[Any]) -> e.Expression:
        _, _, side, characters, _, text, _ = c
        name = {"LEADING": "ltrim", "TRAILING": "rtrim"}.get(side.value.upper() if side else "", "btrim")
        return e.FunctionCall(name, (text,) if characters is None else (text, characters), span=span_of(c))

    def case(self, c: list[Any]) -> e.Expression:
        subject = None if c[1] is None or isinstance(c[1], tuple) else c[1]
        branches = tuple(x for x in c if isinstance(x, tuple))
        if subject is None and (tests := [test for test, _ in branches if isinstance(test, e.CaseTests)]):
            hint = "Write CASE x WHEN 1, 2 THEN ..., or join whole conditions with OR."
            raise MemQLSyntaxError("This WHEN needs a value after CASE.", span=tests[0].span, hint=hint)
        otherwise = None
        for i, child in enumerate(c):
            if isinstance(child, Token) and child.type == "ELSE":
                otherwise = c[i + 1]
        return e.Case(subject, branches, otherwise, span=span_of(c))

    def when(self, c: list[Any]) -> tuple[e.Expression, e.Expression]:
        given = c[1:-2:2]
        if len(given) == 1 and not isinstance(given[0], e.CaseTests):
            return given[0], c[-1]
        tests = (
            x.tests[0] if isinstance(x, e.CaseTests) else e.Comparison((e.CaseSubject(), x), ("=",), span=x.span)
            for x in given
        )
        return e.CaseTests(tuple(tests), span=span_of(given)), c[-1]

    def subject_test(self, c: list[Any]) -> e.Expression:
        span = span_of(c)
        return e.CaseTests((climb([e.CaseSubject(span=span), *c]),), span=span)

    def list_comprehension(self, c: list[Any]) -> e.Expression:
        _, name, _, source, where, bar, projection, _ = c
        return e.ListComprehension(variable_of(name), source, where, projection if bar else None, span=span_of(c))

    def pattern_comprehension(self, c: list[Any]) -> e.Expression:
        _, name, _, elements, where, _, projection, _ = c
        variable = None if name is None else variable_of(name)
        pattern = p.PathPattern(elements, variable, span=span_of(list(elements)))
        return e.PatternComprehension(pattern, where, projection, span=span_of(c))

    def quantifier_expression(self, c: list[Any]) -> e.Expression:
        kind = e.QuantifierKind(c[0].value.lower())
        return e.Quantifier(kind, variable_of(c[2]), c[4], c[5], span=span_of(c))

    def reduce(self, c: list[Any]) -> e.Expression:
        return e.Reduce(variable_of(c[2]), c[4], variable_of(c[6]), c[8], *c[10::2], span=span_of(c))

    def subquery(self, c: list[Any]) -> e.Expression:
        return e.SubqueryExpression(e.SubqueryKind(c[0].value.upper()), c[2], span=span_of(c))

    def subquery_pattern(self, c: list[Any]) -> e.Expression:
        return e.SubqueryExpression(e.SubqueryKind(c[0].value.upper()), None, c[2], c[3], span=span_of(c))

    def shortest_expression(self, c: list[Any]) -> e.Expression:
        return e.PatternExpression(c[0], span=span_of(c))

    def pattern_expression(self, c: list[Any]) -> e.Expression:
        return e.PatternExpression(p.PathPattern(tuple(c), span=span_of(c)), span=span_of(c))

    def pattern_start(self, c: list[Any]) -> p.NodePattern:
        return self.node(c)

    # --- patterns

    def node(self, c: list[Any]) -> p.NodePattern:
        _, name, labels, properties, where, _ = c
        variable = None if name is None else variable_of(name)
        return p.NodePattern(variable, labels, properties, where, span=span_of(c))

    def properties(self, c: list[Any]) -> e.MapLiteral | e.Parameter:
        return c[0] if not isinstance(c[0], Token) else e.Parameter(parameter_name(c[0]), span=span_of(c))

    def where(self, c: list[Any]) -> e.Expression:
        return c[1]

    def relationship(self, c: list[Any]) -> p.RelationshipPattern:
        left, _, detail, _, right, quantifier = c
        arrow = p.Arrow.BOTH if bool(left) == bool(right) else p.Arrow.LEFT if left else p.Arrow.RIGHT
        span = span_of(c)
        if detail is None:
            return p.RelationshipPattern(arrow, quantifier=quantifier, span=span)
        _, name, types, length, properties, where, _ = detail
        variable = None if name is None else variable_of(name)
        return p.RelationshipPattern(arrow, variable, types, length, properties, where, quantifier, span=span)

    def relationship_detail(self, c: list[Any]) -> list[Any]:
        return c

    def range(self, c: list[Any]) -> p.Range:
        _, low, dots, high = c
        first = None if low is None else _bound(low)
        last = first if dots is None else None if high is None else _bound(high)
        return p.Range(first, last, span=span_of(c))

    def quantifier(self, c: list[Any]) -> p.Range:
        if c[0].type in ("PLUS", "STAR"):
            return p.Range(1 if c[0].type == "PLUS" else 0, None, span=span_of(c))
        if len(c) == 3:
            return p.Range(_bound(c[1]), _bound(c[1]), span=span_of(c))
        low, high = c[1], c[3]
        return p.Range(0 if low is None else _bound(low), None if high is None else _bound(high), span=span_of(c))

    def quantified_path(self, c: list[Any]) -> p.QuantifiedPath:
        return p.QuantifiedPath(c[1], c[2], c[4], span=span_of(c))

    def path_elements(self, c: list[Any]) -> tuple[Any, ...]:
        for left, right in itertools.pairwise(c):
            if isinstance(left, p.NodePattern) and isinstance(right, p.NodePattern):
                raise MemQLSyntaxError(
                    "Two nodes stand side by side without a relationship.",
                    span=right.span,
                    hint="Join them by a relationship, (a)-->(b), or put a comma between two patterns.",
                )
        return tuple(c)

    def selector(self, c: list[Any]) -> p.Selector:
        words = {x.type for x in c if x is not None}
        count = next((_bound(x) for x in c if x is not None and x.type == "INT"), None)
        if "PARAM" in words:
            count = e.Parameter(parameter_name(c[1]), span=span_of(c[1:2]))
        if "GROUPS" in words:
            kind = p.SelectorKind.SHORTEST_GROUPS
        elif "ANY" in words:
            kind = p.SelectorKind.ANY_SHORTEST if "SHORTEST" in words else p.SelectorKind.ANY
        elif "ALL" in words:
            kind = p.SelectorKind.ALL_SHORTEST if "SHORTEST" in words else p.SelectorKind.ALL
        else:
            kind = p.SelectorKind.SHORTEST_K
            count = 1 if count is None else count
        return p.Selector(kind, count, span=span_of(c))

    def path_mode(self, c: list[Any]) -> p.PathMode:
        return p.PathMode(c[0].type)

    def shortest_path(self, c: list[Any]) -> p.PathPattern:
        every = c[0].value.upper() == "ALLSHORTESTPATHS"
        kind = p.SelectorKind.ALL_SHORTEST_PATHS if every else p.SelectorKind.SHORTEST_PATH
        return p.PathPattern(c[2], None, p.Selector(kind), span=span_of(c))

    def path(self, c: list[Any]) -> p.PathPattern:
        variable = None if c[0] is None else variable_of(c[0])
        last = c[-1]
        if isinstance(last, p.PathPattern):
            return p.PathPattern(last.elements, variable, last.selector, span=span_of(c))
        return p.PathPattern(last, variable, c[2], c[3], span=span_of(c))

    def path_named_inside(self, c: list[Any]) -> p.PathPattern:
        whole = p.QuantifiedPath(c[5], c[6], None, span=span_of(c[2:]))
        return p.PathPattern((whole,), variable_of(c[3]), c[0], c[1], span=span_of(c))

    def pattern_list(self, c: list[Any]) -> tuple[p.PathPattern, ...]:
        return nodes(c)

    # --- label expressions

    def labels(self, c: list[Any]) -> p.LabelExpression:
        return c[1]

    def label_or(self, c: list[Any]) -> p.LabelExpression:
        return p.LabelOr(nodes(c), span=span_of(c))

    def label_and(self, c: list[Any]) -> p.LabelExpression:
        return p.LabelAnd(nodes(c), span=span_of(c))

    def label_not(self, c: list[Any]) -> p.LabelExpression:
        return p.LabelNot(c[1], span=span_of(c))

    def label_name(self, c: list[Any]) -> p.LabelExpression:
        return p.LabelName(name_of(c[0]), span=span_of(c))

    def label_wildcard(self, c: list[Any]) -> p.LabelExpression:
        return p.LabelWildcard(span=span_of(c))

    def label_dynamic(self, c: list[Any]) -> p.LabelExpression:
        any_of = c[0].value.upper() == "$ANY"
        known = self.pin(c[2].name) if self.pin and isinstance(c[2], e.Parameter) else None
        known = [known] if isinstance(known, str) else known
        if known and all(known):
            names = tuple(p.LabelName(name, span=span_of(c)) for name in dict.fromkeys(known))
            if len(names) == 1 and not any_of:
                return names[0]
            return (p.LabelOr if any_of else p.LabelAnd)(names, span=span_of(c))
        return p.DynamicLabel(c[2], any_of, span=span_of(c))

    def label_group(self, c: list[Any]) -> p.LabelExpression:
        return replace(c[1], span=span_of(c))


def type_of(token: Token) -> str:
    """Return the text of a type, in upper case and with the usual spaces."""
    return token.value.upper().replace(" < ", "<").replace(" >", ">").replace(" !", " NOT NULL")


def parameter_name(token: Token) -> str:
    """Return the name of a parameter token, without the dollar sign and backticks."""
    name = token.value[1:]
    return name[1:-1].replace("``", "`") if name[0] == "`" else name


def _bound(token: Token) -> int:
    text = token.value.replace("_", "")
    value = int(text) if text.isdigit() and len(text) < 20 else VAR_LENGTH_HOPS_MAX + 1
    if value > VAR_LENGTH_HOPS_MAX:
        raise MemQLSyntaxError(
            f"A path has at most {VAR_LENGTH_HOPS_MAX} hops.",
            span=Span(token.start_pos, token.end_pos),
            hint="Leave the upper bound out for paths of any length.",
        )
    return value
