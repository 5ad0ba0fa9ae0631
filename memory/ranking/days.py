"""Answer a dated question with the memories of its date, if none of them has its words.

No list can tell all words that name no topic, such as "finish" or "standup". The store tells it by not matching them.

Such an answer, as to "Write my standup for yesterday", has a ``fit`` of 0.25.
"""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from ..text.everyday import COMMON_TERMS, without_filler
from .question import Question
from .top import Hit

DATE_ONLY_FIT: Final = 0.25
"""Below ``KNOWN_FIT``, but enough for ``context`` to give them as perhaps relevant."""
LEADING_MAX: Final = 5
"""The matches of other days that may come first: half of the results that ``recall`` gives by default."""


def only_date(asked: Question) -> Question:
    """Return a question without its topic."""
    return replace(asked, words={}, is_about_date=True)


def with_dated(asked: Question, hits: list[Hit], dated: list[Hit]) -> list[Hit]:
    """Join the matches of a question with the memories of its date.

    The date may be mistaken, so matches of other days stay first, unless the question has only common words.
    """
    has_topic = not COMMON_TERMS.issuperset(without_filler(asked.words, asked.text).keys() - asked.date_terms)
    leading = [hit for hit in hits if has_topic and hit.match > DATE_ONLY_FIT][:LEADING_MAX]
    joined: dict[int, Hit] = {}
    for hit in (*leading, *(replace(hit, match=DATE_ONLY_FIT) for hit in dated), *hits):
        joined.setdefault(hit.slot, hit)
    return list(joined.values())
