"""Seeded facts, messages, documents and questions.

Words are invented. Their frequencies follow the Zipf-Mandelbrot law, as those of a language do without its stop words.
"""

from __future__ import annotations

import random
import re
from functools import cache
from itertools import accumulate, product
from typing import Final

WORDS: Final = 38_000
NAMES: Final = 60
DOCUMENT_SENTENCES: Final = 100
"""About 1,100 words."""
_LINKS: Final = "a at and for in my of on our the to with".split()
_LINKED_SHARE: Final = 0.6
"""The share of words that follow a stop word."""
_TIMES: Final = ("yesterday", "last week", "each evening", "for 2 years")
_TIMED_SHARE: Final = 0.4
"""The share of sentences that say when, which a search has to interpret."""
_QUESTIONS: Final = (
    "What has {name} said about the {0} and the {1}?",
    "Which {0} belongs to the {1} {2}?",
    "When did {name} find the {0} {1}?",
    "How does the {0} affect the {1} of {2} {3}?",
    "Where is our {0} {1}?",
    "Why was the {0} of {name} so {1}?",
)
_SYLLABLES: Final = ["".join(letters) for letters in product("bdfgklmnprtvz", "aiou")]
_INVENTED: Final = re.compile(r"\b(?:[a-z][aiou]){3}k\b")


@cache
def _vocabulary() -> tuple[list[str], list[float], list[str]]:
    """Return the words with their cumulative weights, and the names of people."""
    chance = random.Random(0)
    stems = chance.sample(list(product(_SYLLABLES, repeat=3)), WORDS + NAMES)
    words = ["".join(stem) + "k" for stem in stems[:WORDS]]
    weights = list(accumulate((rank + 12) ** -1.1 for rank in range(WORDS)))
    names = ["".join(stem).capitalize() for stem in stems[WORDS:]]
    return words, weights, names


class Texts(random.Random):
    """An endless supply of texts, which is the same for the same seed."""

    def fact(self) -> str:
        return self._sentence(f"{self._name()} has", self.randint(4, 10))

    def message(self) -> str:
        """Return one to three sentences of a chat."""
        return " ".join(self._remark() for _ in range(self.randint(1, 3)))

    def document(self) -> str:
        """Return paragraphs of five sentences."""
        paragraphs = (" ".join(self._remark() for _ in range(5)) for _ in range(DOCUMENT_SENTENCES // 5))
        return "\n\n".join(paragraphs)

    def question(self, about: str) -> str:
        """Return a question with two words of a text, and up to two others."""
        words = self.sample(_INVENTED.findall(about), 2) + self._words(2)
        return self.choice(_QUESTIONS).format(*words, name=self._name())

    def corrected(self, text: str) -> str:
        """Return a text with a random word in place of its first invented one."""
        while (changed := _INVENTED.sub(self._words(1)[0], text, count=1)) == text:
            pass
        return changed

    def _remark(self) -> str:
        opening = self.choice(("I like", "We have", "It is", f"With {self._name()}"))
        return self._sentence(opening, self.randint(3, 8))

    def _sentence(self, opening: str, length: int) -> str:
        parts = [opening]
        for word in self._words(length):
            if self.random() < _LINKED_SHARE:
                parts.append(self.choice(_LINKS))
            parts.append(word)
        if self.random() < _TIMED_SHARE:
            parts.append(self.choice(_TIMES))
        return " ".join(parts) + "."

    def _words(self, count: int) -> list[str]:
        words, weights, _ = _vocabulary()
        return self.choices(words, cum_weights=weights, k=count)

    def _name(self) -> str:
        *_, names = _vocabulary()
        return self.choice(names)
