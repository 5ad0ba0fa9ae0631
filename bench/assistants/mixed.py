"""How often private imports reach the prompts of a repository, in a store that mixes them with coding sessions.

The store has the first team's earlier sessions, and the real exports and vault of ``PRIVATE`` without a project. These
are read from clones named ``OWNER+NAME/repo`` in one folder, and never stored here. The prompts are those of the team's
later sessions. The reference is the same prompts in a plain folder, where imports are offered.
"""

from __future__ import annotations

import json
import subprocess
import tempfile
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import memoradb
from bench.report import Row
from memoradb.exchange.capturing import Capture
from memoradb.exchange.importing import import_source
from memoradb.exchange.transcripts import read_turns

from .knocking import delivered
from .sessions import teams

PRIVATE = {
    "MAX0240/filesxo": ("7f50447b8beb9c1a673a0bbee7e29c9654fe20a9", "conversations.json"),
    "exposir/chatGPT-store": ("6849a1581f78fee4997dce3a4846e328278212ae", "conversations.json"),
    "jackyzha0/jackyzha0.github.io": ("f337cc68112caddbb4da9fdc26ecebe7b5e0520a", ".md"),
}
"""The commit of each repository, and how the names of its imported files end."""
SESSIONS, PROMPTS = 60, 100
_UNPLACED = "MATCH (m:Memory) WHERE m.project IS NULL RETURN m.id"


def rows(entire_clone: str | None, mirror: str | None) -> Iterator[Row]:
    """Count the briefings and reminders with any imported memory, in a repository and in a plain folder."""
    if not (entire_clone and mirror):
        return
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary).resolve()
        ((_, transcripts),) = teams(entire_clone, None, root)
        repository, plain, store = root / "project", root / "plain", str(root / "store")
        subprocess.run(["git", "init", "-q", repository], check=True)
        plain.mkdir()
        prompts = list(islice(prompts_in(transcripts[SESSIONS:]), PROMPTS))
        with memoradb.open(store, durability="relaxed") as database:
            for path in transcripts[:SESSIONS]:
                Capture(database, path.stem, str(repository)).store(read_turns(str(path)))
            for name, (commit, ending) in PRIVATE.items():
                clone = Path(mirror, name.replace("/", "+"), "repo")
                import_source(database, _checked_out(clone, commit, ending, root / name))
            private = [str(id) for (id,) in database.execute(_UNPLACED).rows]
            print(f"{len(private):,} imported memories, {len(prompts)} prompts")

            def count(folder: Path, events: list[dict[str, str]]) -> int:
                texts = [_given(store, f"{folder.name}-{place}", folder, event) for place, event in enumerate(events)]
                return sum(any(id in text for id in private) for text in texts)

            start = [{"hook_event_name": "SessionStart", "source": "startup"}]
            asked = [{"hook_event_name": "UserPromptSubmit", "prompt": prompt} for prompt in prompts]
            for name, events in (("briefings", start), (f"of {len(prompts)} coding prompts", asked)):
                inside, outside = count(repository, events), count(plain, events)
                yield Row(f"{name} with private imports, in a repository", inside, outside, "plain folder", "texts")


def prompts_in(transcripts: list[Path]) -> Iterator[str]:
    for path in transcripts:
        for turn in read_turns(str(path)):
            yield from (message.text for message in turn.messages[:1] if message.speaker == "user")


def _checked_out(clone: Path, commit: str, ending: str, folder: Path) -> Path:
    git = ["git", "-C", str(clone)]
    for name in subprocess.check_output([*git, "ls-tree", "-rz", "--name-only", commit], text=True).split("\0"):
        if Path(name).name == ending or (Path(name).suffix == ending and name.startswith("content/")):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(subprocess.check_output([*git, "show", f"{commit}:{name}"]))
    return folder


def _given(store: str, session: str, folder: Path, event: dict[str, str]) -> str:
    reply = delivered(store, json.dumps(event | {"session_id": session, "cwd": str(folder)}).encode())
    assert reply, "the holder did not answer"
    return reply.decode()
