"""Choose the rules in force that a batch shows: all if they fit, and otherwise first those that bear on its prompts."""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from ..activity.conversations import Conversation
from ..call import Call
from ..model.cues import with_cues
from ..packing.lists import Lists
from ..packing.offer import Offer
from ..reminding.standing import Standing
from ..schema import BRIEFING_BYTES, MEDIUM, level_of
from ..selecting.corpus import Corpus
from ..selecting.workspace import Workspace
from ..text.everyday import COMMON_TERMS
from ..writing.excerpts import shortened
from ..writing.lines import COMPACT_BYTES
from . import prompts
from .merging import terms_of
from .sessions import Shown, given, is_inferred, redacted

RULE_CHARACTERS: Final = 300
BEARING_MAX: Final = 10
"""The most rules for which one prompt reserves room. Without a limit, a batch could shrink to a single prompt."""


class RulesInForce:
    """The rules of one workspace, and which of them a batch has taken so far."""

    def __init__(self, call: Call, corpus: Corpus, workspace: Workspace, space: str | None) -> None:
        standing = Standing(Offer(call, corpus, workspace, Conversation()), approved_only=False)
        ids = [rule.id for rule in standing.rules()]
        lists, stored = Lists(call, is_discreet=True), given(call, ids)
        introduced = [rule | {"content": lists.introduced(id, rule["content"])} for id, rule in stored.items()]
        self._rules = {
            rule["id"]: Shown(stored[rule["id"]], text) for rule, text in redacted(call, space, introduced) if text
        }
        self._lines = {id: _line(rule) for id, rule in self._rules.items()}
        self._having: defaultdict[str, list[str]] = defaultdict(list)
        for id, rule in self._rules.items():
            for term in terms_of(with_cues(rule.text, rule.memory["cues"])):
                self._having[term].append(id)
        self._relevance = dict.fromkeys(self._rules, 0.0)
        self.taken: dict[str, Shown] = {}
        self.taken_bytes = 0
        self.total_bytes = sum(map(prompts.sent_bytes, self._lines.values()))

    @property
    def overflow(self) -> bool:
        """Whether a briefing of the default size cannot hold them all. Imported lines stay as their files have them."""
        texts = (text for rule, text in self._rules.values() if rule["source"] != "memory_transfer")
        return sum(len(text.encode()) + COMPACT_BYTES for text in texts) > BRIEFING_BYTES

    def take_for(self, prompt: str, until_bytes: int) -> bool:
        """Take the rules that bear most on a prompt. Return whether they all fit."""
        scores: defaultdict[str, float] = defaultdict(float)
        for term in sorted(terms_of(prompt) & self._having.keys()):
            for id in self._having[term]:
                scores[id] += (0.5 if term in COMMON_TERMS else 1) / len(self._having[term])
        for id, score in scores.items():
            self._relevance[id] = max(self._relevance[id], score)
        best = sorted(scores, key=lambda id: -scores[id])[:BEARING_MAX]
        return all(self._take(id, until_bytes) for id in best if scores[id] * BEARING_MAX >= 1)

    def fill(self, until_bytes: int) -> None:
        """Take the others that fit, the most relevant first."""
        for id in sorted(self._rules, key=lambda id: -self._relevance[id]):
            self._take(id, until_bytes)

    def lines(self) -> list[str]:
        """Return the heading and the taken rules, and say how many are left out."""
        lines = [line for id, line in self._lines.items() if id in self.taken]
        if left := len(self._rules) - len(lines):
            lines.append(f"{left} more rules, which bear less on these prompts, are not shown.")
        return ["Rules in force:", *(lines or ["none"])]

    def _take(self, id: str, until_bytes: int) -> bool:
        size = self.taken_bytes + prompts.sent_bytes(self._lines[id])
        if id not in self.taken and size <= until_bytes:
            self.taken[id], self.taken_bytes = self._rules[id], size
        return id in self.taken


def _line(rule: Shown) -> str:
    fields = {
        "id": rule.memory["id"],
        "text": shortened(rule.text, RULE_CHARACTERS),
        "importance": "high" if level_of(rule.memory["importance"]) > MEDIUM else None,
        "own": None if is_inferred(rule.memory) else True,
    }
    return prompts.line(fields)
