"""Recognise reserved words that are used as variables, as in ``MATCH (order)-->(end) RETURN order.total``.

A word is a variable where the token before it calls for an operand. The parser tries this reading only after the usual
one has failed, so the keyword wins wherever both are possible, as in ``RETURN not - 1``.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from memoradb.core.concurrency.pieces import checked

from .contextual import CONTEXTUAL
from .tokens import RESERVED

if TYPE_CHECKING:
    from .retag import Retagger

_WORDS: Final = RESERVED - {"TRUE", "FALSE", "NULL"}
_INFIX: Final = frozenset("EQ NE LT LE GT GE PLUSEQ SLASH CARET REGEX CONCAT COMMA COLON DOTDOT BAR PERCENT".split())
_BEFORE_OPERAND: Final = _INFIX | frozenset(
    "LPAR LSQB PLUS MINUS STAR WITH RETURN WHERE UNWIND SET REMOVE DELETE YIELD BY SKIP LIMIT DISTINCT "
    "CASE WHEN THEN ELSE AND OR XOR NOT IN CONTAINS".split()
)
_ONLY_AFTER_OPERAND: Final = _INFIX | {"DOT", "RPAR", "RSQB", "RBRACE", "SEMI", None}
_NEVER_AFTER_VARIABLE: Final = frozenset("INT FLOAT STRING TRUE FALSE NULL LPAR NOT CASE BY".split())
_TESTS: Final = frozenset("TYPED NORMALIZED NFC NFD NFKC NFKD".split())
_KEYWORDS_AFTER: Final = {
    "WITH": ("DISTINCT",),
    "RETURN": ("DISTINCT",),
    "CASE": ("WHEN",),
    "LPAR": ("DISTINCT", "WHERE", "IS"),
    "LSQB": ("WHERE", "IS"),
    "STAR": ("WHERE",),
    "DOTDOT": ("WHERE",),
    "BAR": ("SET", "REMOVE", "DELETE", "DETACH", "CREATE", "MERGE"),
}
"""The keywords, besides NOT and CASE, that can follow a token in place of an operand."""


def tag_variables(row: Retagger) -> None:
    """Tag the reserved words in the position of a variable as identifiers."""
    seen: set[str] = set()
    open_cases = Counter[int]()
    for i, token in enumerate(checked(row.tokens)):
        begins_branch = row.type(i - 1) in ("THEN", "ELSE") and open_cases[row.parent[i]] <= 0  # with a clause
        if token.type in _WORDS and not begins_branch:
            if row.type(i - 1) == "AS" or _is_variable(row, i, seen):
                row.types[i] = "IDENT"
                seen.add(token.value)
        if token.type in RESERVED and row.is_key_or_label(i):
            row.types[i] = "IDENT"
        open_cases[row.parent[i]] += (row.types[i] == "CASE") - (row.types[i] == "END")


def _is_variable(row: Retagger, i: int, seen: set[str]) -> bool:
    """Return whether the word at ``i`` is a variable; ``seen`` has the spelling of those before it."""
    before, kind, after = row.type(i - 1), row.type(i), row.type(i + 1)
    if [row.word(at) for at in range(i - 3, i)] == ["USING", "JOIN", "ON"]:
        return True
    if after in _NEVER_AFTER_VARIABLE or (after == "IDENT" and row.word(i + 1) not in CONTEXTUAL):
        return False
    if kind == "IS" and row.word(i + 1) in _TESTS:  # WHEN IS TYPED INTEGER
        return False
    if after in ("DOT", "EQ") and (kind != "END" or before in ("MATCH", "CREATE", "MERGE", "LBRACE")):
        return True
    if after == "EQ" and row.word(i - 1) == "LET":
        return True
    if before == "LBRACE":
        return after in ("COMMA", "RBRACE")
    if before == "IDENT":
        return (row.word(i - 1), after) in (("FOR", "IN"), ("SEARCH", "IN"))
    if not _calls_for_operand(row, i - 1):
        return False
    if after in _ONLY_AFTER_OPERAND or kind not in ("NOT", "CASE", *_KEYWORDS_AFTER.get(before or "", ())):
        return True
    if row.tokens[i + 1].value in seen or after in ("IDENT", "PARAM") or (after == "WHEN" and before != "THEN"):
        return False
    in_pattern = before in ("LPAR", "LSQB") and row.type(i - 2) != "IDENT" and after in ("LBRACE", "STAR", "WHERE")
    return in_pattern or after == "IN" or row.tokens[i].value in seen


def _calls_for_operand(row: Retagger, i: int) -> bool:
    if row.type(i) in ("STAR", "PERCENT"):  # not in RETURN * or n:%
        return row.type(i - 1) not in ("WITH", "RETURN", "YIELD", "DISTINCT", "COLON", "BANG", "AMP", "BAR")
    return row.type(i) in _BEFORE_OPERAND
