"""Stores of generated text. Nine tenths are the messages of an imported chat export, and the rest notes and facts."""

from __future__ import annotations

import json
import random
import shutil
import tempfile
from datetime import UTC, datetime, timedelta
from itertools import accumulate, pairwise
from pathlib import Path
from typing import Any, Final

import memoradb
from memoradb.database import Database
from memoradb.exchange.importing import import_source

START: Final = datetime(2025, 1, 1, tzinfo=UTC)
CHAT_TURNS: Final = 10
_EXPORT_MESSAGES: Final = 30_000
_EVERYDAY: Final = """the to and a of I you it in is that for this with on we be can have not are as your if so but was
will or my at do use from should would when what there how an by about need all one just more like make then also now
new work file time test because after before first next data change only other still want code check run last week"""
_VALUES: Final = ("on Tuesday", "in March", "tomorrow", "for 45 euros", "on port 8080", "version 2.4.1")


class Texts:
    """Sentences of everyday words and of 30,000 invented ones, whose frequencies follow Zipf's law."""

    def __init__(self, seed: int) -> None:
        fixed, self.chance = random.Random(0), random.Random(seed)
        syllables = [start + vowel + end for start in "bcdfglmnprstv" for vowel in "aeiou" for end in ("", "", *"nrl")]
        invented = ["".join(fixed.choices(syllables, k=fixed.choice((2, 3)))) for _ in range(30_000)]
        self.words = _EVERYDAY.split() + invented
        self.names = [word.capitalize() for word in invented[2_000:2_400]]
        self._weights = list(accumulate(1 / (rank + 3) for rank in range(len(self.words))))

    def sentence(self) -> str:
        words = self.chance.choices(self.words, cum_weights=self._weights, k=self.chance.randint(7, 18))
        for share, pool in ((0.08, _VALUES), (0.2, self.names)):
            if self.chance.random() < share:
                words.insert(self.chance.randrange(1, len(words)), self.chance.choice(pool))
        text = " ".join(words)
        return f"{text[0].upper()}{text[1:]}."

    def _paragraph(self, least: int, most: int) -> str:
        return " ".join(self.sentence() for _ in range(self.chance.randint(least, most)))

    def turns(self, count: int = 1) -> list[dict[str, str]]:
        """Return prompts and replies, as ``add`` takes them."""
        messages: list[dict[str, str]] = []
        for _ in range(count):
            reply = "\n\n".join(self._paragraph(2, 4) for _ in range(self.chance.randint(1, 4)))
            messages += ({"role": "user", "content": self._paragraph(1, 3)}, {"role": "assistant", "content": reply})
        return messages

    def item(self) -> dict[str, Any]:
        """Return a note with topics and a project, or one time in five a fact."""
        about = self.chance.sample(self.names, 2)
        item = {"content": self.sentence(), "about": about, "project": f"app{self.chance.randrange(8)}"}
        if self.chance.random() < 0.2:
            item |= {"subject": about[0], "predicate": "likes", "object": self.chance.choice(self.words[100:])}
        return item

    def id(self) -> str:
        return f"{self.chance.getrandbits(128):032x}"


def write_export(path: Path, messages: int, texts: Texts) -> Path:
    """Write the export of ChatGPT."""
    conversations: list[dict[str, Any]] = []
    for _ in range(messages // (2 * CHAT_TURNS)):
        start, mapping = START.timestamp() + texts.chance.uniform(0, 6e7), dict[str, Any]()
        ids = [texts.id() for _ in range(2 * CHAT_TURNS)]
        for (parent, id), said in zip(pairwise([None, *ids]), texts.turns(CHAT_TURNS), strict=True):
            content = {"content_type": "text", "parts": [said["content"]]}
            message = {"author": {"role": said["role"]}, "create_time": start + 30 * len(mapping), "content": content}
            mapping[str(id)] = {"id": id, "parent": parent, "message": message}
        title = texts.sentence()[:30]
        conversations.append({"id": ids[0], "title": title, "mapping": mapping, "current_node": ids[-1]})
    path.write_text(json.dumps(conversations), "utf-8")
    return path


def write_sessions(folder: Path, sessions: int, turns: int, texts: Texts) -> Path:
    """Write the transcripts of a coding assistant into a new folder."""
    folder.mkdir()
    for number in range(sessions):
        session, records, parent = texts.id(), list[str](), None
        for place, said in enumerate(texts.turns(turns)):
            reply = {"content": [{"type": "text", "text": said["content"]}], "stop_reason": "end_turn"}
            at, id = START + timedelta(hours=number, seconds=place), texts.id()
            record = {"type": said["role"], "sessionId": session, "uuid": id, "parentUuid": parent, "cwd": str(folder)}
            message = said | reply if said["role"] == "assistant" else said
            records.append(json.dumps(record | {"timestamp": at.isoformat(), "message": message}))
            parent = id
        (folder / f"{session}.jsonl").write_text("\n".join(records) + "\n", "utf-8")
    return folder


def build(folder: Path, size: int) -> Path:
    """Return a store with this many memories. One that ``folder`` has already is kept."""
    store, unfinished, texts = folder / f"operations-{size}", folder / f"operations-{size}.unfinished", Texts(size)
    if store.exists():
        return store
    shutil.rmtree(unfinished, ignore_errors=True)
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as scratch, memoradb.open(unfinished) as database:
        messages, notes = size * 9 // 10, size // 10
        for start in range(0, messages, _EXPORT_MESSAGES):
            count = min(_EXPORT_MESSAGES, messages - start)
            import_source(database, write_export(Path(scratch, f"{start}.json"), count, texts))
        for start in range(0, notes, 1_000):
            database.memory.store_all([texts.item() for _ in range(min(1_000, notes - start))])
        database.execute("CALL db.awaitIndexes()")
        database.checkpoint()
    return unfinished.rename(store)


def shuffled_ids(database: Database, *, of_messages: bool) -> list[str]:
    """Return the ids of the active messages, or of the other memories, in a fixed random order."""
    statement = "MATCH (m:Memory {status: 'active'}) WHERE (m.message IS NOT NULL) = $are RETURN m.id ORDER BY m.id"
    ids = [str(id) for (id,) in database.execute(statement, {"are": of_messages}).rows]
    random.Random(1).shuffle(ids)
    return ids
