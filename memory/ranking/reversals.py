"""Tell whether a later text may reverse a rule: it has the rule's own words, with a denial put in or taken out.

Such a pair only puts the later text after the rule, so this asks less than ``conflicts.changes`` does.
"""

from __future__ import annotations

from itertools import product
from typing import Final, NamedTuple

from memoradb.core.text.lazy_patterns import lazy_pattern

from ..conflicts.contradictions import NEGATION
from ..conflicts.outlines import outline_of
from ..memo import memoized
from ..text.everyday import COMMON_TERMS, FILLER_TERMS

_CLAUSE_END: Final = lazy_pattern(r"[.;!:,](?:\s+|$)|\n")
_GERMAN_NEGATION: Final = lazy_pattern(r"\b(?:nie|niemals|nicht|keine?n?)\b")
_WORD: Final = lazy_pattern(r"[a-z\d]+|[^\Wa-z\d]+")
"""Also parts a name from a script that has no spaces."""
_EVERYDAY: Final = COMMON_TERMS | FILLER_TERMS


class _Clause(NamedTuple):
    terms: frozenset[str]
    is_denied: bool


@memoized
def may_reverse(later: str, rule: str, is_rule: bool) -> bool:
    """Return whether a text may reverse an earlier rule. ``is_rule`` says whether it is one itself.

    >>> [may_reverse(text, "Never use npm", False) for text in ("npm is fine now", "npm 10 is out")]
    [True, False]
    """
    if _are_swapped(_WORD.findall(later.lower()), _WORD.findall(rule.lower())):
        return True
    outline = outline_of(later, "")
    if "?" in later or (outline.is_event and not (outline.is_change or is_rule)):
        return False
    new_clauses, old_clauses = _clauses(later), _clauses(rule)
    for new, old in product(new_clauses - old_clauses, old_clauses - new_clauses):
        if new.is_denied != old.is_denied and _is_about(new.terms, old.terms, outline.is_change, is_rule):
            return True
    return False


def _is_about(new: frozenset[str], old: frozenset[str], is_change: bool, is_rule: bool) -> bool:
    """Return whether a later clause speaks of the same thing as one of a rule."""
    shared, added, lacking = new & old, new - old, old - new
    # A word or two of a rule are also in mere remarks on its subject.
    if len(shared) <= 2 and not (is_change or is_rule):
        return False
    if not lacking:
        return len(added) <= len(shared) + is_change
    # With another word in the place of a lacking one, it is about something else. A change needs one, such as "fine".
    is_told = bool(shared - _EVERYDAY) or lacking <= FILLER_TERMS
    return is_told and len(shared) > len(lacking - _EVERYDAY) and len(added) <= is_change


def _are_swapped(new: list[str], old: list[str]) -> bool:
    """Return whether two words have changed places. This needs no word of any language."""
    return sorted(new) == sorted(old) and sum(ours != theirs for ours, theirs in zip(new, old, strict=True)) == 2


@memoized
def _clauses(text: str) -> frozenset[_Clause]:
    clauses: list[_Clause] = []
    for clause in _CLAUSE_END.split(text.lower().replace("\u2019", "'").replace("n't", " not")):
        plain = _GERMAN_NEGATION.sub("", NEGATION.sub("", clause))
        outline = outline_of(plain, "")
        terms, former = (frozenset(" ".join(terms).split()) for terms in (outline.terms, outline.former))
        clauses += [_Clause(terms - former, plain != clause), _Clause(former, True)]
    return frozenset(clause for clause in clauses if clause.terms)
