"""Refine token types by context before parsing.

An LALR(1) grammar cannot distinguish a parenthesised expression from a pattern, a list from a comprehension, or a
keyword from a name. With all tokens available and brackets matched, arbitrary lookahead is cheap:

* a reserved word is a name after a dot, in a label position, after AS, and as a map key (see also ``variables``);
* ``(`` opens a pattern (LPAT) if its content looks like a node and a relationship follows the ``)``;
* ``[`` opens a list comprehension (LCOMP) before ``x IN``, a pattern comprehension (PCOMP) before a pattern and ``|``;
* the last top-level ``|`` of a comprehension starts its projection, and the others are label disjunctions (LOR);
* a dotted name before ``(`` is one function name (FNAME); ``any(x IN`` is a quantifier and ``reduce(a =`` a fold;
* ``EXISTS {`` is a subquery unless the braces hold a map projection;
* words of schema commands, SEARCH, LOAD CSV, IN TRANSACTIONS and GQL are keywords only there (``contextual``).
"""

from __future__ import annotations

from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import MemQLSyntaxError, QueryTooComplex
from memoradb.core.limits import NESTING_DEPTH_MAX
from memoradb.core.spans import Span

from .contextual import find_branch_words, tag_as_of, tag_clauses, tag_prefix, tag_schema
from .tokens import RESERVED, Token
from .variables import tag_variables

_OPENING: Final = {"LPAR": "RPAR", "LSQB": "RSQB", "LBRACE": "RBRACE"}
_CLOSING: Final = {closing: opening for opening, closing in _OPENING.items()}
_PREFIX: Final = (None, "EXPLAIN", "PROFILE", "VERBOSE")
_SUBQUERIES: Final = frozenset(("EXISTS", "COUNT", "COLLECT"))
_FOLDS: Final = ("REDUCE", "ALLREDUCE")
_QUANTIFIERS: Final = frozenset(("ANY", "ALL", "NONE", "SINGLE"))


class Retagger:
    """Retags the tokens of one statement; ``types`` holds the new type of each token."""

    def __init__(self, tokens: list[Token]) -> None:
        self.tokens = tokens
        self.types: list[str | None] = [t.type for t in tokens]
        self.match, self.parent = self._brackets()
        self._begin: int | None = None
        self.branch_words: set[int] = set()
        """The indexes of WHEN, THEN and ELSE in conditional queries."""

    def _brackets(self) -> tuple[list[int], list[int]]:
        count = len(self.types)
        match, parent, stack = [-1] * count, [-1] * count, []
        for i, kind in enumerate(checked(self.types)):
            parent[i] = stack[-1] if stack else -1
            if kind in _OPENING:
                stack.append(i)
                if len(stack) > NESTING_DEPTH_MAX:
                    token = self.tokens[i]
                    raise QueryTooComplex(
                        f"Brackets are nested deeper than {NESTING_DEPTH_MAX} levels.",
                        limit="NESTING_DEPTH_MAX",
                        value=NESTING_DEPTH_MAX,
                        span=Span(token.start_pos, token.end_pos),
                    )
            elif kind in _CLOSING:
                if stack and self.types[stack[-1]] == _CLOSING[kind]:
                    opening = stack.pop()
                    match[opening], match[i], parent[i] = i, opening, parent[opening]
        return match, parent

    def type(self, i: int) -> str | None:
        """Return the type of token ``i``, or None if ``i`` is out of range."""
        return self.types[i] if 0 <= i < len(self.types) else None

    def start(self) -> int:
        """Return the index where the statement body starts, after CYPHER, EXPLAIN, PROFILE, VERBOSE and AS OF."""
        if self._begin is None:
            self._begin = next((i for i, kind in enumerate(self.types) if kind not in _PREFIX), 0)
        return self._begin

    def begin(self, i: int) -> None:
        """Record that the statement body starts at token ``i``."""
        self._begin = i

    def before(self, i: int) -> str | None:
        """Return the type of the token before ``i``, skipping merged tokens."""
        i -= 1
        while i >= 0 and self.types[i] is None:
            i -= 1
        return self.type(i)

    def word(self, i: int) -> str:
        """Return the text of token ``i`` in upper case, or "" if it is not an unquoted word."""
        if not 0 <= i < len(self.tokens):
            return ""
        value = self.tokens[i].value
        return value.upper() if value[0].isalpha() or value[0] == "_" else ""

    # --- passes

    def run(self, keyword_variables: bool = False) -> list[Token]:
        """Run all passes and return the tokens, omitting the merged ones, whose type is None."""
        tag_prefix(self)
        if keyword_variables:
            tag_variables(self)
        else:
            self._names()
        self._operators()
        self.branch_words = find_branch_words(self)
        tag_as_of(self)
        tag_schema(self)
        tag_clauses(self)
        self._patterns()
        self._brackets_and_functions()
        self._bars()
        out = []
        for token, kind in zip(checked(self.tokens), self.types, strict=True):
            if kind is not None:
                token.type = kind
                out.append(token)
        return out

    def _map_key(self, i: int) -> bool:
        """Return whether token ``i`` is a map key: ``{key:`` or ``, key:``."""
        return (
            self.type(i + 1) == "COLON"
            and self.type(i - 1) in ("LBRACE", "COMMA")
            and self.type(self.parent[i]) == "LBRACE"
        )

    def _names(self) -> None:
        for i, kind in enumerate(checked(self.types)):
            if kind in RESERVED and self.is_key_or_label(i):
                self.types[i] = "IDENT"

    def is_key_or_label(self, i: int) -> bool:
        """Return whether the word at ``i`` is in the position of a key, label, type or alias."""
        before = self.type(i - 1)
        return (
            before in ("DOT", "AS", "AMP", "BANG")
            or self._map_key(i)
            or (before == "COLON" and not self._map_key(i - 2))
            or (before == "BAR" and self._in_type_list(i) and self.type(i + 1) in ("RSQB", "BAR", "STAR", "RPAR"))
        )

    def _in_type_list(self, i: int) -> bool:
        """Return whether token ``i`` is inside the brackets of a relationship pattern."""
        opening = self.parent[i]
        return self.type(opening) == "LSQB" and self.type(opening - 1) == "MINUS"

    def _operators(self) -> None:
        """Merge multi-word operators such as IS NULL and STARTS WITH into single tokens."""
        types = self.types
        for i, kind in enumerate(checked(types)):
            if kind == "IS":
                if self.type(i + 1) == "NULL":
                    types[i], types[i + 1] = "ISNULL", None
                    self.join(i, i + 1)
                elif self.type(i + 1) == "NOT" and self.type(i + 2) == "NULL":
                    types[i], types[i + 1], types[i + 2] = "ISNOTNULL", None, None
                    self.join(i, i + 2)
                elif self.type(i + 1) == "DCOLON" or self.word(i + 1) == "TYPED":
                    types[i], types[i + 1] = "ISTYPED", None
                    self.join(i, i + 1)
                    self._type(i + 2)
                elif self.type(i + 1) == "NOT" and (self.type(i + 2) == "DCOLON" or self.word(i + 2) == "TYPED"):
                    types[i], types[i + 1], types[i + 2] = "ISTYPED", None, None
                    self.join(i, i + 2)
                    self._type(i + 3)
                elif (last := self._normalized(i)) is not None:
                    self._merge(i, last, "ISNORMALIZED")
                elif self.word(i + 1) == "LABELED":
                    types[i], types[i + 1] = "ISLABELED", None
                    self.join(i, i + 1)
                elif self.type(i + 1) == "NOT" and self.word(i + 2) == "LABELED":
                    types[i], types[i + 1], types[i + 2] = "ISLABELED", None, None
                    self.join(i, i + 2)
                elif self._is_label(i):
                    types[i] = "COLON"
            elif kind == "DCOLON":
                self._type(i + 1)
            elif kind in ("STARTS", "ENDS") and self.type(i + 1) == "WITH":
                types[i + 1] = None
                self.join(i, i + 1)
            elif kind == "UNION" and self.word(i + 1) == "ALL":
                types[i + 1] = "ALL"

    def _normalized(self, i: int) -> int | None:
        """Return the index of the last word of ``IS [NOT] [form] NORMALIZED``, if that begins at ``i``."""
        i += 1 + (self.type(i + 1) == "NOT")
        i += self.word(i) in ("NFC", "NFD", "NFKC", "NFKD")
        return i if self.word(i) == "NORMALIZED" else None

    def _type(self, first: int) -> None:
        """Merge the type that begins at ``first``, such as ``LIST<INTEGER NOT NULL> | STRING``, into one token."""
        from memoradb.core.scalars.value_type import WORDS

        i, depth = first, 0
        while self.word(i) or i > first:
            check_cancelled()
            kind, word, is_first = self.type(i), self.word(i), i == first or self.type(i - 1) in ("LT", "BAR")
            if kind == "LT" and self.word(i - 1) in ("LIST", "ARRAY", "ANY", "VALUE"):
                depth += 1
            elif kind == "GT" and depth:
                depth -= 1
            elif not (
                (word and (is_first or depth))
                or (word in WORDS and (kind != "WITH" or self.word(i + 1) in ("TIME", "TIMEZONE")))
                or (kind == "NOT" and self.type(i + 1) == "NULL")
                or kind == "BANG"
                or (kind == "BAR" and (depth or (self.word(i + 1) in WORDS and not self._is_projection(i))))
            ):
                return self._merge(first, i - 1, "TYPE")
            i += 1
        return None

    def _is_projection(self, bar: int) -> bool:
        """Return whether a bar before the word of a type is a comprehension's, as in ``| node`` or ``| date(x)``."""
        opening = self.parent[bar]
        is_variable = self.type(opening + 2) == "IN" and self.tokens[opening + 1].value == self.tokens[bar + 1].value
        return is_variable or self.type(bar + 2) in ("DOT", "LPAR", "LSQB", "LBRACE")

    def _merge(self, first: int, last: int, kind: str) -> None:
        self.types[first : last + 1] = [kind] + [None] * (last - first)
        self.join(first, last)

    def _is_label(self, i: int) -> bool:
        """Return whether the IS at ``i`` introduces a label, as in GQL's ``(n IS Person)`` and ``-[IS KNOWS]->``."""
        opening = i - 1 if self.type(i - 1) in ("LPAR", "LSQB") else i - 2
        return self.type(opening) in ("LPAR", "LSQB") and self.type(i + 1) in ("IDENT", "BANG", "PERCENT", "LPAR")

    def join(self, first: int, last: int) -> None:
        """Extend the text and span of token ``first`` through token ``last``."""
        token = self.tokens[first]
        token.value = " ".join(self.tokens[i].value for i in range(first, last + 1))
        token.end_pos = self.tokens[last].end_pos

    # --- patterns

    def node_like(self, i: int) -> bool:
        """Return whether the parenthesis at ``i`` could hold a node pattern."""
        end = self.match[i]
        if end < 0:
            return False
        k = i + 1
        if k == end:
            return True
        if self.type(k) in ("LPAR", "LPAT"):
            return self.opens_pattern(k)
        if self.type(k) == "IDENT":
            k += 1
        return k == end or self.type(k) in ("COLON", "LBRACE", "PARAM", "WHERE")

    def opens_pattern(self, i: int) -> bool:
        """Return whether the parenthesis at ``i`` opens a node pattern followed by a relationship."""
        if self.type(i) not in ("LPAR", "LPAT") or not self.node_like(i):
            return False
        after = self.match[i] + 1
        if self.type(after) == "LT":
            after += 1
            left = True
        else:
            left = False
        if self.type(after) != "MINUS":
            return False
        after += 1
        if self.type(after) == "LSQB":
            after = self.match[after] + 1
            if after <= 0 or self.type(after) != "MINUS":
                return False
        elif self.type(after) != "MINUS":
            return False
        after += 1
        following = self.type(after)
        return following in ("LPAR", "LPAT", "GT", "PLUS", "STAR", "LBRACE") or left

    def _patterns(self) -> None:
        for i, kind in enumerate(checked(self.types)):
            if kind == "LPAR" and self.opens_pattern(i):
                self.types[i] = "LPAT"

    # --- brackets and functions

    def _brackets_and_functions(self) -> None:
        types = self.types
        for i in checked(range(len(types))):
            kind = types[i]
            if kind == "LSQB":
                self._square(i)
            elif kind == "LBRACE":
                before = self.word(i - 1)
                if self.type(i - 1) == "IDENT" and before in _SUBQUERIES and not self._holds_projection(i):
                    types[i - 1] = "SUBQ"
            elif kind == "PARAM" and self.tokens[i].value[1:].upper() in ("ANY", "ALL") and self.type(i + 1) == "LPAR":
                types[i] = "DOLLARANY"  # a real parameter is never followed by a parenthesis
            elif kind in ("LPAR", "LPAT") and self.type(i - 1) == "IDENT" and self.match[i] >= 0:
                self._function(i)

    def _holds_projection(self, i: int) -> bool:
        """Return whether the braces at ``i`` hold a map or map projection, as in ``count {x: 1}``, not a subquery."""
        following = self.type(i + 1)
        return following in ("RBRACE", "DOT") or (
            following in ("IDENT", "STRING") and self.type(i + 2) in ("COLON", "COMMA", "RBRACE")
        )

    def _square(self, i: int) -> None:
        before = self.type(i - 1)
        if before == "MINUS" and self.type(self.match[i] + 1) == "MINUS" and self.type(i - 2) in ("RPAR", "LT"):
            return
        if before in ("IDENT", "RPAR", "RSQB", "PARAM", "RBRACE", "STRING"):
            return
        if self.type(i + 1) == "IDENT" and self.type(i + 2) == "IN":
            self.types[i] = "LCOMP"
            return
        opens = self.type(i + 1) == "LPAT" or (
            self.type(i + 1) == "IDENT" and self.type(i + 2) == "EQ" and self.type(i + 3) == "LPAT"
        )
        if opens and any(self.types[k] == "BAR" and self.parent[k] == i for k in checked(range(i, self.match[i]))):
            self.types[i] = "PCOMP"

    def _function(self, i: int) -> None:
        word = self.word(i - 1)
        if self.type(i - 2) == "DOT":
            word = ""
        if word in _QUANTIFIERS and self.type(i + 1) == "IDENT" and self.type(i + 2) == "IN":
            self.types[i - 1] = "QUANT"
        elif word in _FOLDS and self.type(i + 1) == "IDENT" and self.type(i + 2) == "EQ":
            self.types[i - 1] = word
        elif word in ("SHORTESTPATH", "ALLSHORTESTPATHS"):
            self.types[i - 1] = "SHORTESTPATH"
        else:
            first = i - 1
            while self.type(first - 1) == "DOT" and self.type(first - 2) == "IDENT":
                check_cancelled()
                first -= 2
            if self.type(first - 1) == "DOT":
                return
            self._join_name(first, i - 1)
            self.types[first] = "FNAME"
            self.types[i] = "LPAR"  # even if it looks like a pattern, as in `f() - -(x)`
            for k in range(first + 1, i):
                self.types[k] = None

    def _join_name(self, first: int, last: int) -> None:
        token = self.tokens[first]
        token.value = "".join(name_of(t) for t in checked(self.tokens[first : last + 1]))
        token.end_pos = self.tokens[last].end_pos

    # --- bars

    def _bars(self) -> None:
        types = self.types
        for opening, kind in enumerate(checked(types)):
            if kind in ("LCOMP", "PCOMP") and self.match[opening] > 0:
                bars = [
                    k
                    for k in checked(range(opening + 1, self.match[opening]))
                    if types[k] == "BAR" and self.parent[k] == opening
                ]
                for k in bars[:-1]:
                    types[k] = "LOR"
                if bars:
                    types[bars[-1]] = "PBAR"
            elif (kind in _FOLDS or kind == "FOREACH") and self.type(opening + 1) in ("LPAR", "LPAT"):
                for k in checked(range(opening + 2, self.match[opening + 1])):
                    if types[k] == "BAR" and self.parent[k] == opening + 1:
                        types[k] = "PBAR"
                        break
        for i, kind in enumerate(checked(types)):
            if kind == "BAR":
                types[i] = "LOR"
            elif kind == "PBAR":
                types[i] = "BAR"


def name_of(token: Token) -> str:
    """Return the name of an identifier token, with backtick quoting removed."""
    value = token.value
    return value[1:-1].replace("``", "`") if value[0] == "`" else value


def retag(tokens: list[Token], keyword_variables: bool = False) -> list[Token]:
    """Check that brackets are balanced and return the tokens with their final types."""
    _check_brackets(tokens)
    return Retagger(tokens).run(keyword_variables)


def _check_brackets(tokens: list[Token]) -> None:
    stack: list[Token] = []
    for token in checked(tokens):
        if token.type in _OPENING:
            stack.append(token)
        elif token.type in _CLOSING:
            span = Span(token.start_pos, token.end_pos)
            if not stack:
                raise MemQLSyntaxError(f"This `{token.value}` closes nothing.", span=span)
            opened = stack.pop()
            if _OPENING[opened.type] != token.type:
                raise MemQLSyntaxError(f"`{token.value}` does not close the `{opened.value}` before it.", span=span)
    if stack:
        span = Span(stack[-1].start_pos, stack[-1].end_pos)
        raise MemQLSyntaxError(f"This `{stack[-1].value}` is never closed.", span=span)
