"""Rank small talk below facts, among the short messages of chats with an assistant.

A message *says* as much as its two rarest terms are rare in the store. "I walked 6,200 steps" has a term that no other
message has, and "Thanks for the chat" has none. The terms of its questions do not count, since those state nothing.
So this needs no list of words, and works in any language.

The constants were chosen on four users of the table ``weeks``. Applied to long messages and to chats between people,
this lost ten points of BEAM's evidence and eight of LoCoMo's.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from math import log
from operator import attrgetter
from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.concurrency.pieces import slices
from memoradb.storage.text.analysis import Analyzer

from ..memo import memoized
from ..model.conversation import Kind, Part
from ..model.typed import statements
from ..selecting.corpus import Corpus
from ..text.everyday import FILLER_TERMS
from .top import Hit

BLOCK: Final = 100
"""Hits change places only within runs of this many, so that all pages of a search agree."""
SHORT_MAX: Final = 160
"""The characters from which a message is never small talk."""
SHORT_SHARE: Final = 0.5
"""The share of short messages among the hits from which they are judged. Fewer take little room, and in BEAM's chats
of long messages they are instructions and figures."""
TELLING: Final = 0.9
"""The rarity from which a message keeps its whole score. It is 1 for terms that no other message has."""
OWN_MATCH_MIN: Final = 0.3
"""The least share of its score that a user's message keeps if it matches by itself. A habit has only common words."""
BY_NEIGHBOUR: Final = 0.6
"""The factor for a message that only stands next to a match."""
BY_ASSISTANT: Final = 0.3
"""The factor for an assistant's message, unless the question asks for one."""


def facts_first(corpus: Corpus, hits: list[Hit], wants_replies: bool) -> list[Hit]:
    """Lower the scores of small talk, and sort the hits again. This is a guess, so the best hit stays first."""
    matching = {hit.slot for hit in hits if hit.is_own_match}
    blocks = (_lowered(corpus, block, matching, wants_replies) for block in slices(hits[1:], BLOCK))
    return [*hits[:1], *(hit for block in blocks for hit in sorted(block, key=attrgetter("score"), reverse=True))]


def _lowered(corpus: Corpus, hits: list[Hit], matching: set[int], wants_replies: bool) -> list[Hit]:
    """Lower the scores of small talk. ``matching`` has the slots of the hits that match by themselves."""
    short = [hit for hit in hits if len(hit.passage.text) < SHORT_MAX and not hit.passage.offsets and hit.score > 0]
    if corpus.assistants is None or len(short) < SHORT_SHARE * len(hits):
        return hits
    messages = corpus.messages_in(np.array([hit.slot for hit in short]))
    in_chats = (messages.are_in(Kind.CHAT) & messages.are()).nonzero()[0].tolist()
    are_prompts, replies = messages.are(Part.PROMPT).tolist(), messages.replies().tolist()
    amounts = amounts_said(corpus, [(short[place].passage.text, short[place].times) for place in in_chats])
    lowered: dict[int, Hit] = {}
    for place, amount in zip(in_chats, amounts, strict=True):
        hit, is_prompt = short[place], are_prompts[place]
        factor = amount if is_prompt or wants_replies else amount * BY_ASSISTANT
        if hit.is_own_match and is_prompt:  # an instruction has the common words of what it applies to
            factor = 1.0 if "standing" in hit.parts else max(factor, OWN_MATCH_MIN)
        elif not hit.is_own_match and replies[place] not in matching:  # "I added that to your list" explains a prompt
            factor *= BY_NEIGHBOUR
        if loss := (1 - factor) * hit.score:
            lowered[hit.slot] = replace(hit, score=hit.score - loss, parts={**hit.parts, "small_talk": -loss})
    return [lowered.get(hit.slot, hit) for hit in hits]


def amounts_said(corpus: Corpus, messages: Sequence[tuple[str, int]]) -> list[float]:
    """Return how much each text says, from 0 to 1. Each comes with its number of copies, which count as one."""
    analyzer = corpus.reader.settings.analyze
    each = [_stated_terms(text, analyzer) for text, _ in messages]
    terms = list(set(chain.from_iterable(each)))
    documents = dict(zip(terms, corpus.index.documents(terms).tolist(), strict=True)) if terms else {}
    log_size, amounts = log(corpus.index.size + 1), list[float]()
    for own, (_, copies) in zip(each, messages, strict=True):
        rarest = sorted(map(documents.__getitem__, own))[:2]
        rarity = sum(1 - log(max(1, count - copies + 1)) / log_size for count in rarest) / max(1, len(rarest))
        amounts.append(min(1.0, rarity / TELLING) ** 2)
    return amounts


def content_terms(text: str, analyzer: Analyzer) -> frozenset[str]:
    """Return the terms of a text without filler, one for each word."""
    return frozenset(analyzer.phrase(text)) - FILLER_TERMS


@memoized
def _stated_terms(text: str, analyzer: Analyzer) -> frozenset[str]:
    return content_terms(statements(text), analyzer)
