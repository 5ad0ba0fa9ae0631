"""Split the names of columns and tables into words. Results are shared, so do not change them."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_KEY_WORDS: Final = frozenset(("id", "key", "code", "no", "nr", "number", "fk", "uuid"))
_CACHED: Final = 256
"""Each column's name is compared with every table in turn, so the latest few names suffice."""


@lru_cache(_CACHED)
def words_of(name: str) -> list[str]:
    """Split a name into its words, in lower case and without numbers.

    >>> words_of("SupportRep2ID"), words_of("order-details")
    (['support', 'rep', 'id'], ['order', 'details'])
    """
    return re.findall(r"[^\W\d_]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower())


@lru_cache(_CACHED)
def is_key_name(name: str) -> bool:
    """Return whether a column's name ends like that of a key."""
    return not _KEY_WORDS.isdisjoint(words_of(name)[-1:]) or bool(re.fullmatch(r"[a-z]{4,}id|[A-Z]{4,}ID", name))


@lru_cache(_CACHED)
def stem_of(name: str) -> list[str]:
    """Return the words of a column's name that say what it refers to.

    >>> stem_of("customer_id"), stem_of("CUSTOMERID"), stem_of("team name"), stem_of("paid")
    (['customer'], ['customer'], ['team'], ['paid'])
    """
    *first, last = words_of(name) or [""]
    if last in _KEY_WORDS or last == "name":
        return first
    return [*first, last.removesuffix("id") if is_key_name(name) else last]


def singulars(label: str) -> set[str]:
    """Return a label in lower case, and what its singular may be."""
    name = "".join(words_of(label))
    endings = (("s", ""), ("es", ""), ("ies", "y"), ("people", "person"))
    return {name, *(name.removesuffix(plural) + one for plural, one in endings if name.endswith(plural))} - {""}


@lru_cache(_CACHED)
def plain_name(name: str) -> str:
    """Return a name in lower case, with only its letters and digits."""
    return re.sub(r"[\W_]", "", name).lower()
