"""Find what other options made of a source's items, by reading it with them. Options are part of some keys."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.memory.transfer.declarations import Document

from .files import File
from .formats.documents import Reading, digest
from .recognising import PathReader
from .transcripts import Turn

_DEPENDS_ON_ENCODING: Final = re.compile(r"[^0-9A-Za-z]+")


class Form(NamedTuple):
    """What options can change about an item, apart from its text."""

    key: str
    space: str | None
    at: Any
    session: str | None


class Forms(dict[tuple[str, int], Form]):
    """A sink that files each item under its file, its plain letters, and its number among those that share these."""

    def __init__(self, path: Path, reading: Reading) -> None:
        self._reading = reading
        self._seen = Counter[str]()
        with ExitStack() as stack:
            PathReader(path, stack, reading, self, lambda *_: None).run()

    def add_document(self, document: Document, place: str, left_out: list[Any]) -> None:
        """File the items of a document."""
        items: list[Any] = document["items"]
        for item in items:
            name = digest(self._reading.origin, _DEPENDS_ON_ENCODING.sub("", item["content"]))
            self._seen[name] += 1
            self[name, self._seen[name]] = Form(*map(item.get, Form._fields))

    def add_session(self, name: str, turns: Iterator[Turn], file: File) -> None:
        """Skip an assistant's session, which has its own times and projects."""

    def restore(self, line: dict[str, Any]) -> None:
        """Skip MemoraDB's own export, which takes no options."""

    def end_note(self, file: File) -> None:
        """Do nothing, as there is no store."""

    def replacing(self, earlier: Forms) -> dict[str, Form]:
        """Return the forms that only the earlier reading has, by the keys that this one gives their items."""
        present = {(form.key, form.space) for form in self.values()}
        lost = {name: form for name, form in earlier.items() if (form.key, form.space) not in present}
        return {self[name].key: form for name, form in lost.items() if name in self}
