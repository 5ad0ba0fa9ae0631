"""Spelling suggestions for error hints."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from memoradb.core.concurrency.cancellation import check_cancelled

from .tokens import tokenize

_CANDIDATES_MAX: Final = 2_000
"""Maximum number of names to compare; bounds the time spent on very large, generated schemas."""

_NAME_MAX: Final = 100
"""Maximum characters of a name that gets a suggestion; comparing two names takes up to cubic time."""

_FOREIGN_FUNCTIONS: Final = {
    "array_agg": "collect",
    "average": "avg",
    "float": "toFloat",
    "group_concat": "collect",
    "ifnull": "coalesce",
    "int": "toInteger",
    "len": "size",
    "mean": "avg",
    "now": "datetime",
    "nvl": "coalesce",
    "str": "toString",
    "string_agg": "string.join",
    "strip": "trim",
    "substr": "substring",
    "today": "date",
    "uuid": "randomUUID",
}
"""MemQL's names for functions of SQL and Python."""


_FOREIGN_TYPES: Final = {
    "INT64": "Write INTEGER, which has 64 bits.",
    "UUID": "Write STRING: randomUUID() gives a string.",
}
"""Advice for the names of Cypher's types that MemQL lacks."""


def instead_of_type(written: str) -> str | None:
    """Return a hint if a type, as the parser spells it, has a part that only Cypher knows.

    >>> instead_of_type("LIST<INT64 NOT NULL>")
    'Write INTEGER, which has 64 bits.'
    """
    words = (token.value.upper() for token in tokenize(written))
    return next((_FOREIGN_TYPES[word] for word in words if word in _FOREIGN_TYPES), None)


def closest(name: str, candidates: Iterable[str]) -> str | None:
    """Return the candidate most similar to ``name``, or None if none is close.

    >>> closest("freind", ["friend", "person"])
    'friend'
    """
    if len(name) > _NAME_MAX:
        return None
    folded = name.lower()
    near = max(2, len(folded) // 3)
    by_folded: dict[str, str] = {}
    for candidate in candidates:
        if candidate != name and abs(len(candidate) - len(name)) <= near:
            by_folded.setdefault(candidate.lower(), candidate)
            if len(by_folded) >= _CANDIDATES_MAX:
                break
    if folded in by_folded:
        return by_folded[folded]
    import difflib

    # Short words need a stricter cutoff, or "foo" would match "floor".
    found = difflib.get_close_matches(folded, map(_after_check, by_folded), n=1, cutoff=0.7 if len(folded) > 3 else 0.8)
    return by_folded[found[0]] if found else None


def _after_check(candidate: str) -> str:
    check_cancelled()
    return candidate


def is_typo(name: str, known: str | None) -> bool:
    """Return whether two names differ only in case, separators and one slip of the keyboard.

    Names that are merely similar often exist side by side, and so do numbered ones.

    >>> is_typo("nmae", "name"), is_typo("order_date", "Order Date"), is_typo("Users", "User")
    (True, True, True)
    >>> is_typo("updated_at", "created_at"), is_typo("line2", "line1")
    (False, False)
    """
    if known is None:
        return False
    left, right = ("".join(filter(str.isalnum, text.casefold())) for text in (name, known))
    while left and right and left[0] == right[0]:
        left, right = left[1:], right[1:]
    while left and right and left[-1] == right[-1]:
        left, right = left[:-1], right[:-1]
    if (left + right).isdigit():
        return False
    return max(len(left), len(right)) <= 1 or (len(left) == 2 and left == right[::-1])


def did_you_mean(name: str, candidates: Iterable[str]) -> str | None:
    """Return a "Did you mean" hint for the closest candidate, or None."""
    best = closest(name, candidates)
    return None if best is None else f"Did you mean `{best}`?"


def did_you_mean_function(name: str, candidates: Iterable[str]) -> str | None:
    """Return a hint for an unknown function.

    >>> did_you_mean_function("len", ["ln", "size"])
    'Did you mean `size`?'
    """
    if name.lower() in ("year", "quarter", "month", "week", "day", "hour", "minute", "second"):
        return f"Write x.{name.lower()}."
    if name.lower() == "median":
        return "Write percentileCont(x, 0.5)."
    if name.lower() == "cardinality":
        return "Write size(x), or size(keys(x)) for a map."
    namespace, _, last = name.lower().rpartition(".")
    candidates = list(candidates)
    plain = (known for known in candidates if namespace in ("string", "coll") and known.lower() == last)
    ours = _FOREIGN_FUNCTIONS.get(name.lower()) or next(plain, None)
    return f"Did you mean `{ours}`?" if ours else did_you_mean(name, candidates)


def did_you_mean_keyword(word: str, expected: Collection[str], shown: Mapping[str, str]) -> str | None:
    """Return a hint if ``word`` resembles an expected keyword; ``shown`` maps terminals to display text.

    >>> did_you_mean_keyword("START", {"STARTS", "RETURN"}, {"STARTS": "STARTS WITH"})
    'Did you mean STARTS WITH?'
    """
    best = closest(word.upper(), [e for e in expected if e.isalpha() and len(e) > 1 and e not in _NO_KEYWORDS])
    return None if best is None else f"Did you mean {shown.get(best, best)}?"


_NO_KEYWORDS: Final = frozenset(
    "IDENT PARAM INT FLOAT STRING FNAME LPAR RPAR LPAT LSQB RSQB LBRACE RBRACE LCOMP PCOMP QUANT SUBQ COMMA COLON DOT "
    "DOTDOT DCOLON EQ NE LT LE GT GE PLUS PLUSEQ MINUS STAR SLASH PERCENT CARET BAR CONCAT AMP BANG SEMI REGEX DOLLAR "
    "LOR DOLLARANY ISNULL ISNOTNULL ISTYPED ISLABELED ISNORMALIZED TYPE SIDE".split()
)
