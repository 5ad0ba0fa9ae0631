"""Store what was said in a session. Capturing it again adds only what is new."""

from __future__ import annotations

from hashlib import blake2b
from typing import TYPE_CHECKING, Any, Final

from memoradb.memory.operations.remind import CAPTURED
from memoradb.memory.secrets import without_secrets

from .events import Event
from .transcripts import Message, messages, own_words

if TYPE_CHECKING:
    from memoradb.database import Database

BATCH: Final = 500
"""Messages per transaction."""

_KNOWN: Final = "UNWIND $keys AS key MATCH (:Memory {key: key}) RETURN collect(key)"
"""Matches forgotten memories too, so that they do not return."""


def capture(database: Database, event: Event) -> None:
    """Store the messages of an event and its transcript. Each transaction's reason counts what was left out."""
    session = f"{CAPTURED}:{event.session or event.transcript}"
    # A transcript may not have the last response yet.
    last = (
        Message("user", own_words(event.prompt)) if event.is_prompt else Message("assistant", own_words(event.response))
    )
    damaged: list[int] = []
    said = [*messages(event.transcript, damaged.append), *([last] if last.text else [])]
    for start in range(0, len(said), BATCH):
        new: dict[str, tuple[dict[str, Any], int]] = {}
        for speaker, text, at in said[start : start + BATCH]:
            text, secrets = without_secrets(text)
            key = blake2b(f"{session}\n{speaker}\n{text}".encode(), digest_size=12).hexdigest()
            source = "user_input" if speaker == "user" else "llm_inference"
            new.setdefault(
                key, ({"content": text, "speaker": speaker, "at": at, "key": key, "source": source}, secrets)
            )
        for key in database.execute(_KNOWN, {"keys": list(new)}).value():
            new.pop(key, None)
        if new:
            reason = f"Messages captured: {len(new)}. Secrets left out: {sum(count for _, count in new.values())}."
            if damaged:
                reason += f" Damaged lines in the transcript: {len(damaged)}, the first at line {damaged[0]}."
            shared = {"session": session, "concepts": CAPTURED, "reason": reason}
            database.memory.store_all([item | shared for item, _ in new.values()])
