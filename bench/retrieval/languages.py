"""How often a question finds first, of 200 sentences, the one with which it shares an inflected word.

    python -m bench retrieval languages

Each language is searched in an index with its analyzer, and by ``recall`` without configuration. The sentences are
words set into a few frames, so that only the inflected word can identify one.
"""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import memoradb
from bench.report import Row

_SEARCH = "MATCH (n:Sentence) SEARCH n IN (FULLTEXT INDEX sentences FOR $question LIMIT 1) RETURN n.text"


def questions() -> dict[str, dict[str, str]]:
    """Return each language's sentences with their questions."""
    found: dict[str, dict[str, str]] = {}
    for block in Path(__file__).with_suffix(".txt").read_text("utf-8").split("\n\n")[1:]:
        language, *frames, words = block.split("\n", 3)
        telling, asking = (line.split("|") for line in frames)
        for number, word in enumerate(words.split()):
            told, asked = word.split("/") if "/" in word else (word.replace("+", ""), word.partition("+")[0])
            question, sentence = divmod(number, len(telling))
            pairs = found.setdefault(language, {})
            pairs[telling[sentence].replace("_", told)] = asking[question % len(asking)].replace("_", asked)
    return found


def _share(pairs: dict[str, str], first: Callable[[str], list[str]]) -> float:
    return 100 * sum(first(question) == [sentence] for sentence, question in pairs.items()) / len(pairs)


def by_index(language: str, pairs: dict[str, str]) -> float:
    with memoradb.open(None) as db:
        options = f"{{indexConfig: {{`fulltext.analyzer`: '{language}'}}}}"
        db.execute(f"CREATE FULLTEXT INDEX sentences FOR (n:Sentence) ON EACH [n.text] OPTIONS {options}")
        db.execute("UNWIND $texts AS text CREATE (:Sentence {text: text})", {"texts": list(pairs)})
        return _share(pairs, lambda question: [row[0] for row in db.execute(_SEARCH, {"question": question})])


def by_recall(pairs: dict[str, str]) -> float:
    with memoradb.open(None) as db:
        db.memory.store_all([{"content": sentence} for sentence in pairs])
        return _share(pairs, lambda question: [found.content for found in db.memory.recall(question, limit=1)])


def by_sqlite(pairs: dict[str, str]) -> float:
    def first(question: str) -> list[str]:
        words = " OR ".join(f'"{word}"' for word in re.findall(r"\w+", question))
        return [row[0] for row in db.execute("SELECT text FROM sentences(?) ORDER BY rank LIMIT 1", (words,))]

    with closing(sqlite3.connect(":memory:")) as db:
        db.execute("CREATE VIRTUAL TABLE sentences USING fts5(text, tokenize = 'porter unicode61')")
        db.executemany("INSERT INTO sentences VALUES (?)", zip(pairs))
        return _share(pairs, first)


def rows() -> list[Row]:
    found = []
    for language, pairs in questions().items():
        reference = by_sqlite(pairs)
        for way, share in ("its analyzer", by_index(language, pairs)), ("recall", by_recall(pairs)):
            found.append(Row(f"{language.title()}, first of {len(pairs)}: {way}", share, reference, "SQLite FTS5", "%"))
    return found


def main() -> None:
    for row in rows():
        print(f"{row.name:40} {row.measured:5.1f} %   {row.reference_name} {row.reference:5.1f} %")
