"""A table-driven LALR(1) parser (Aho, Lam, Sethi and Ullman, 4.6).

Lark generates the tables at build time. This module runs them itself, because importing Lark would slow down startup.
Each reduction calls a method of ``Lower`` directly, so there is no intermediate parse tree. The action for a production
is prepared when it is first reduced.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import MemQLSyntaxError, QueryTooComplex
from memoradb.core.limits import NESTING_DEPTH_MAX

from . import ast
from .lower import Lower
from .lower_expressions import Pin
from .retag import retag
from .tables import END, Numbered, Rule, load
from .tokens import Token, tokenize

Build = Callable[[list[Any]], Any]


class Automaton:
    """The LALR(1) driver. Each thread needs its own, because the actions hold the current source text."""

    def __init__(self) -> None:
        self._tables = load()
        self._lower = Lower()
        self._reductions = Numbered(self._reduction)

    def _reduction(self, number: int) -> tuple[int, str, Build]:
        """Return a production's length, left-hand side and action."""
        rule = self._tables.rules[number]
        return rule.length, rule.origin, _build(rule, self._lower)

    def run(self, tokens: list[Token], text: str, pin: Pin | None = None) -> ast.Statement:
        """Parse ``tokens``, which were lexed from ``text``, into a statement.

        Raises:
            MemQLSyntaxError: at the first unexpected token.
        """
        self._lower.text, self._lower.pin = text, pin
        try:
            return self._statement(tokens, text)
        finally:
            self._lower.pin = None  # it refers to the parameters, which may be large

    def _statement(self, tokens: list[Token], text: str) -> ast.Statement:
        tables, reductions = self._tables, self._reductions
        actions, gotos, end = tables.actions, tables.gotos, tables.end
        states = [tables.start]
        values: list[Any] = []
        state = tables.start
        for token in checked([*tokens, None]):
            kind = END if token is None else token.type
            while True:
                action = actions[state].get(kind)
                if action is None:
                    from .diagnosis import accepted, unexpected

                    raise unexpected(text, tokens, token, accepted(states, tables))
                if action >= 0:
                    state = action
                    states.append(state)
                    values.append(token)
                    break
                length, origin, build = reductions[-1 - action]
                if length == 1:
                    if build is not _only:
                        values[-1] = build([values[-1]])
                    state = states[-1] = gotos[states[-2]][origin]
                else:
                    kept = len(values) - length
                    values[kept:] = (build(values[kept:]),)
                    state = gotos[states[kept]][origin]
                    states[kept + 1 :] = (state,)
                if state == end and token is None:
                    return values[-1]
        raise AssertionError("the end is always accepted or refused")


def _build(rule: Rule, lower: Lower) -> Build:
    """Return the action that builds a production's value from its children."""
    make: Build = _hand_on if rule.method is None else getattr(lower, rule.method, _hand_on)
    if rule.single:
        make = _single(make)
    if rule.method is None and rule.inline == [0] and not any(rule.missing or ()):
        return _append
    if rule.inline or (rule.missing is not None and any(rule.missing)):
        return _arranged(make, frozenset(rule.inline), rule.missing or [0] * (rule.length + 1))
    return _only if rule.single and rule.length == 1 else make


def _only(children: list[Any]) -> Any:
    return children[0]


def _hand_on(children: list[Any]) -> list[Any]:
    return children


def _append(children: list[Any]) -> list[Any]:
    """Extend the list of a repetition in place; it has no other owner."""
    found, *more = children
    found += more
    return found


def _single(make: Build) -> Build:
    return lambda children: children[0] if len(children) == 1 else make(children)


def _arranged(make: Build, inline: frozenset[int], missing: list[int]) -> Build:
    """Wrap ``make`` to splice in the ``inline`` child lists and insert None for omitted optional parts."""
    last = missing[-1]

    def build(children: list[Any]) -> Any:
        found: list[Any] = []
        for i, child in enumerate(children):
            if missing[i]:
                found += [None] * missing[i]
            if i not in inline:
                found.append(child)
            elif found:
                found += child
            else:
                found = child  # copying the list of a repetition at each step would take quadratic time
        if last:
            found += [None] * last
        return make(found)

    return build


class _OfThread(threading.local):
    automaton: Automaton | None = None


_of_thread = _OfThread()


def _run(tokens: list[Token], text: str, pin: Pin | None) -> ast.Statement:
    automaton = _of_thread.automaton
    if automaton is None:
        automaton = _of_thread.automaton = Automaton()
    try:
        return automaton.run(tokens, text, pin)
    except RecursionError:
        raise QueryTooComplex(
            "The statement nests too deep.", limit="NESTING_DEPTH_MAX", value=NESTING_DEPTH_MAX
        ) from None


def parse(text: str, pin: Pin | None = None) -> ast.Statement:
    """Parse one statement into its syntax tree. The dynamic labels that ``pin`` determines become plain ones.

    Raises:
        MemQLSyntaxError: the text is not a valid statement; the error carries the position.
        QueryTooComplex: the statement is too long or too deeply nested.
    """
    try:
        tokens = retag(tokenize(text))
        try:
            return _run(tokens, text, pin)
        except MemQLSyntaxError as error:
            return _with_keyword_variables(text, pin, tokens, error)
    except (MemQLSyntaxError, QueryTooComplex) as error:
        raise error.located(text) from None


def _with_keyword_variables(text: str, pin: Pin | None, failed: list[Token], error: MemQLSyntaxError) -> ast.Statement:
    """Parse again with reserved words as variables, after the tokens ``failed`` caused ``error``."""
    names = {token.start_pos for token in checked(failed) if token.type == "IDENT"}
    tokens = retag(tokenize(text), keyword_variables=True)
    variables = [token.value for token in checked(tokens) if token.type == "IDENT" and token.start_pos not in names]
    if variables:
        try:
            return _run(tokens, text, pin)
        except MemQLSyntaxError:
            if not all(map(str.isupper, variables)):  # upper case suggests a keyword with an operand missing before it
                raise
    raise error
