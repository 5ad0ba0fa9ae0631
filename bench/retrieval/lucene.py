"""Compares full-text search with real Lucene: its first hits for exact words, and its matches in other scripts.

    make bench-manual ONLY=first-hits,spellings

It needs Debian's liblucene8-java and default-jdk-headless. The texts are the changelogs and the translated messages of
the packages that are installed, so the figures vary a little between machines.
"""

from __future__ import annotations

import gettext
import gzip
import json
import os
import random
import re
import shutil
import subprocess
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import memoradb
from bench.manual.pages import Table
from bench.parts import ROOT

DRIVER: Final = ROOT / "tests" / "storage" / "text" / "LuceneSearch.java"
JARS: Final = [
    str(jar)
    for part in ("core", "queryparser", "analyzers-common")
    for jar in Path("/usr/share/java").glob(f"lucene-{part}-8*.jar")
]
KINDS: Final = {
    "versions": r"\d+(?:\.\d+){1,3}",
    "file names": r"[a-z]\w+\.(?:c|h|py|sh|pl|txt|conf|in|am|mk)",
    "names with an underscore": r"[a-z]+(?:_[a-z]+)+",
    "words that end in digits": r"[a-z]{2,}\d+",
}
LOCALES: Final = {"arabic": "ar", "persian": "fa", "hindi": "hi"}
QUESTION: Final = "When was {} fixed upstream"

_WORD: Final = re.compile(r"\w+(?:['.]\w+)*")
_NATIVE_WORD: Final = re.compile("[\u0621-\u065f\u066e-\u0963]{3,}")
_ENTRY: Final = re.compile(r"^  \* (.+(?:\n {4}.+)*)", re.MULTILINE)
_SEARCH: Final = "CALL db.index.fulltext.queryNodes('texts', $query, {limit: $limit}) YIELD node RETURN node.number"


def is_installed() -> bool:
    return bool(JARS and shutil.which("javac"))


def lucene(
    texts: Sequence[str], queries: Sequence[str], analyzer: str | None = None, limit: int | None = None
) -> list[list[int] | None]:
    """Return the hits of each query, best first, or None if it is refused. A tab in a text begins a second field."""
    options = [f"-D{name}={value}" for name, value in (("analyzer", analyzer), ("hits", limit)) if value]
    fields = ("t", "u") if "\t" in texts[0] else ("t",)
    command = ["java", "-XX:TieredStopAtLevel=1", *options, "-cp", os.pathsep.join(JARS), DRIVER, *fields]
    output = subprocess.check_output(command, input="\n".join([*texts, "", *queries]), encoding="utf-8")
    return list(map(json.loads, output.splitlines()))


@contextmanager
def _indexed(texts: Sequence[str], analyzer: str | None) -> Generator[memoradb.Database]:
    with memoradb.open(None) as db:
        options = f"OPTIONS {{analyzer: '{analyzer}'}}" if analyzer else ""
        db.execute(f"CREATE FULLTEXT INDEX texts FOR (n:Text) ON EACH [n.text] {options}")
        db.import_nodes("Text", {"number": list(range(len(texts))), "text": list(texts)})
        yield db


def ours(
    texts: Sequence[str], queries: Sequence[str], analyzer: str | None = None, limit: int | None = None
) -> list[list[int]]:
    """Return the same as ``lucene`` from MemoraDB."""
    with _indexed(texts, analyzer) as db:
        return [[row[0] for row in db.execute(_SEARCH, {"query": query, "limit": limit})] for query in queries]


# --- first hits


def changelog_entries(count: int) -> list[str]:
    """Return up to ``count`` distinct entries, at most a hundred from each package."""
    paths = sorted(Path("/usr/share/doc").glob("*/changelog.Debian.gz"))
    random.Random(1).shuffle(paths)
    entries: dict[str, None] = {}
    for path in filter(Path.exists, paths):
        text = gzip.decompress(path.read_bytes()).decode("utf-8", "replace")
        entries.update(dict.fromkeys(" ".join(entry.split()) for entry in _ENTRY.findall(text)[:100]))
        if len(entries) >= count:
            break
    return list(entries)[:count]


def first_hit_rows(entries: Sequence[str], searches: int) -> Table:
    """For each kind of word, count the searches whose first hit has it: with Lucene, and of those with MemoraDB."""
    words_of = [set(_WORD.findall(entry.lower())) for entry in entries]
    vocabulary = sorted(set[str]().union(*words_of))
    asked: list[tuple[str, str, str]] = []
    for kind, pattern in KINDS.items():
        candidates = [word for word in vocabulary if re.fullmatch(pattern, word)]
        for word in random.Random(kind).sample(candidates, min(searches, len(candidates))):
            asked += [(kind, word, word), (f"{kind}, in a question", word, QUESTION.format(word))]
    queries = [query for _, _, query in asked]
    answers = zip(asked, lucene(entries, queries, limit=1), ours(entries, queries, limit=1), strict=True)
    counts: dict[str, list[int]] = {}
    for (kind, word, _), theirs, own in answers:
        is_right, is_own_right = (bool(hits) and word in words_of[hits[0]] for hits in (theirs, own))
        row = counts.setdefault(kind, [0, 0, 0, 0])
        for place, counts_here in enumerate((True, is_right, is_own_right, is_right and is_own_right)):
            row[place] += counts_here
    return [[kind, *row] for kind, row in counts.items()]


def first_hits() -> Table:
    return [["", "Searches", "Lucene", "MemoraDB", "Both"], *first_hit_rows(changelog_entries(8_000), 100)]


# --- other scripts


def translations(locale: str) -> list[str]:
    """Return the distinct translated messages of programs. Lists of countries and languages are left out."""
    found: dict[str, None] = {}
    for path in sorted(Path("/usr/share/locale", locale, "LC_MESSAGES").glob("*.mo")):
        if not path.name.startswith("iso_"):
            with path.open("rb") as file:
                catalog = vars(gettext.GNUTranslations(file))["_catalog"]
            found.update(dict.fromkeys(" ".join(text.split()) for key, text in catalog.items() if key and text.strip()))
    return list(found)


def typed_words(texts: Sequence[str], count: int) -> tuple[list[str], list[str]]:
    """Return some words of texts that are not in Latin letters, and some prefixes of such words."""
    words = sorted(filter(_NATIVE_WORD.fullmatch, set(" ".join(texts).split())))
    chance = random.Random(1)
    prefixes = [f"{word[: chance.randint(2, 4)]}*" for word in chance.sample(words, count)]
    return chance.sample(words, count), prefixes


def found_percentages(analyzer: str, texts: Sequence[str], searches: int) -> list[float]:
    """Return the percentage of Lucene's hits that MemoraDB finds too, for single words and for prefixes."""
    words, prefixes = typed_words(texts, searches)
    queries = words + prefixes
    pairs = list(zip(lucene(texts, queries, analyzer), ours(texts, queries, analyzer), strict=True))
    percentages = []
    for part in (pairs[:searches], pairs[searches:]):
        shared = sum(len(set(own).intersection(theirs or ())) for theirs, own in part)
        percentages.append(100 * shared / sum(len(theirs or ()) for theirs, _ in part))
    return percentages


def spellings() -> Table:
    rows: Table = [["Analyzer", "Texts", "Single words, %", "Prefixes, %"]]
    for analyzer, locale in LOCALES.items():
        texts = translations(locale)
        rows.append([f"`{analyzer}`", len(texts), *found_percentages(analyzer, texts, 200)])
    return rows
