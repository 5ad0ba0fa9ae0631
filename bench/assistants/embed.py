"""What the default embedding model adds to recall. Needs the extra ``embed``.

    python -m bench assistants embed [--locomo CLONE] [--beam CLONE] [--vectors FILE]

The weights were chosen on the first, third, ... conversation and fact; the other half is reported apart.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator
from pathlib import Path

import numpy as np

import memoradb
from bench.memory.data import Conversation, beam, locomo
from bench.memory.run import Store, renamed, shares, speakers
from bench.memory.vectors import CachedModel, await_vectors
from bench.report import Row, publish
from memoradb.memory.schema import CLEAR_FIT

VECTORS = Path(tempfile.gettempdir()) / "memoradb-bench-vectors.sqlite"
HALVES = {"": slice(None), ", tuning half": slice(0, None, 2), ", other half": slice(1, None, 2)}


def of_conversations(conversations: list[Conversation], model: CachedModel | None) -> dict[str, float]:
    """Measure recall, and how often ``fit`` is high for own questions and for those of the next conversation."""
    found, own, others = [], [], []
    for one, other in zip(conversations, [*conversations[1:], conversations[0]], strict=True):
        store, names = Store(one.messages, model), dict(zip(speakers(other), speakers(one), strict=False))
        found.append([shares(store.find(question.text), question.evidence)[0] for question in one.questions])
        own += [store.fit(question.text) >= CLEAR_FIT for question in one.questions]
        others += [store.fit(renamed(question.text, names)) < CLEAR_FIT for question in other.questions]
    return {
        **{f"evidence in the first ten{name}": np.concatenate(found[half]).mean() for name, half in HALVES.items()},
        f"own questions with fit of at least {CLEAR_FIT}": np.mean(own),
        "foreign questions below it": np.mean(others),
    }


def of_facts(model: CachedModel | None) -> dict[str, float]:
    """Store 40 facts in each of five languages, and ask for them in other words and in English."""
    paragraphs = Path(__file__).with_name("facts.txt").read_text("utf-8").split("\n\n")[1:]
    english, *languages = zip(*map(str.splitlines, paragraphs), strict=True)
    own, translated = [], []
    for lines in languages:
        facts, questions = zip(*(line.split(" | ") for line in lines), strict=True)
        with memoradb.open(None, embedder=model) as database:
            database.memory.store_all([{"content": fact} for fact in facts])
            if model:
                await_vectors(database)
            for ranks, asked in ((own, questions), (translated, english)):
                for fact, question in zip(facts, asked, strict=True):
                    found = [memory.content for memory in database.memory.recall(question, limit=5)]
                    ranks.append(found.index(fact) if fact in found else 5)
    groups = {name: own[half] for name, half in HALVES.items()} | {", asked in English": translated}
    places = {"first": 1, "in the first five": 5}
    return {what + name: np.less(ranks, k).mean() for name, ranks in groups.items() for what, k in places.items()}


def rows(locomo_clone: str | None, beam_clone: str | None, vectors: Path = VECTORS) -> Iterator[Row]:
    """Yield each figure with the model, beside the same without."""
    models = CachedModel(vectors), None
    figures = {"200 model-written facts": [of_facts(model) for model in models]}
    for name, clone, read in (("LoCoMo", locomo_clone, locomo), ("BEAM", beam_clone, beam)):
        if clone:
            conversations = read(clone)
            figures[name] = [of_conversations(conversations, model) for model in models]
    for name, (ours, plain) in figures.items():
        for what in ours:
            yield Row(f"{name}: {what}", 100 * float(ours[what]), 100 * float(plain[what]), "no model", "%")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--locomo", help="a clone of snap-research/LoCoMo")
    parser.add_argument("--beam", help="a clone of mohammadtavakoli78/BEAM")
    parser.add_argument("--vectors", type=Path, default=VECTORS, help="the cache of vectors")
    given = parser.parse_args()
    publish("embed", "Recall with the default model", list(rows(given.locomo, given.beam, given.vectors)), write=False)
