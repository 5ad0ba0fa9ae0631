"""How often a reminder has some of a question's evidence, against its silence on the next conversation's questions.

Each question is the first prompt of a session, and follows its briefing. The reference is the first five of ``recall``,
cut off by its ``fit``. The weights were chosen on the first, third, ... conversation; the other half is reported apart.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from bench.memory.data import Conversation, beam, locomo
from bench.memory.run import Store, renamed, speakers
from bench.memory.sessions import HOME, begin
from bench.report import Row
from memoradb.memory.schema import CLEAR_FIT


def outcomes(conversations: list[Conversation]) -> np.ndarray:
    """Return by method and question: its half, whether it is the conversation's own, its fit, and if it was found."""
    ours, plain = [], []
    for number, one in enumerate(conversations):
        other = conversations[(number + 1) % len(conversations)]
        store, names = Store(one.messages), dict(zip(speakers(other), speakers(one), strict=False))
        asked = [(question.text, question.evidence) for question in one.questions]
        for text, evidence in asked + [(renamed(question.text, names), frozenset()) for question in other.questions]:
            session = begin(store.database, HOME)
            session.remind(text, min_fit=0)
            found = store.database.memory.recall(text, limit=5)
            recalled = found[0].fit if found else 0, [memory.id for memory in found]
            for table, fit, ids in ((ours, session.fit, session.ids), (plain, *recalled)):
                table.append((number % 2, bool(evidence), fit, any(store.messages[id] in evidence for id in ids)))
    return np.array([ours, plain])


def figures(table: np.ndarray) -> dict[str, float]:
    """Return the curve of one method, and its point at the hook's threshold."""
    shares = {}
    for name, halves, silences in (("", (0, 1), (0, 50, 70, 80, 90, 95, 99)), (", other half", (1,), (90,))):
        _, is_own, fit, is_found = table[np.isin(table[:, 0], halves)].T
        own, foreign = (fit * is_found)[is_own == 1], fit[is_own == 0]
        for silence in silences:
            threshold = np.percentile(foreign, silence, method="higher")
            shares[f"evidence at {silence} % silence{name}"] = np.mean(own > threshold)
        shares[f"evidence at fit {CLEAR_FIT}{name}"] = np.mean(own >= CLEAR_FIT)
        shares[f"silence at fit {CLEAR_FIT}{name}"] = np.mean(foreign < CLEAR_FIT)
    return shares


def rows(locomo_clone: str | None, beam_clone: str | None) -> Iterator[Row]:
    """Yield the figures of each data set, and their means."""
    sets = (("LoCoMo", locomo_clone, locomo), ("BEAM", beam_clone, beam))
    found = {name: list(map(figures, outcomes(read(clone)))) for name, clone, read in sets if clone}
    if len(found) == 2:
        found["mean"] = [{what: (a[what] + b[what]) / 2 for what in a} for a, b in zip(*found.values(), strict=True)]
    for name, (ours, plain) in found.items():
        for what in ours:
            yield Row(f"{name}: {what}", 100 * float(ours[what]), 100 * float(plain[what]), "recall", "%")
