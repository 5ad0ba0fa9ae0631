"""The inputs with which each operation of the memory is timed. Making them is not timed, and may change the store."""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from memoradb.database import Database
from memoradb.exchange.importing import import_source

from .stores import Texts, write_export


class Setting:
    """Makes what an operation works on."""

    def __init__(self, database: Database, folder: Path, texts: Texts) -> None:
        self.database, self.memory, self.texts = database, database.memory, texts
        self._folder = folder

    def note(self, **options: Any) -> str:
        return self.memory.store(self.texts.sentence(), **options).id

    def one(self) -> dict[str, Any]:
        return {"id": self.note()}

    def some(self, count: int = 1) -> dict[str, Any]:
        return {"ids": [self.note() for _ in range(count)]}

    def correction(self) -> dict[str, Any]:
        return {"number": self.memory.update(self.note(), self.texts.sentence()).transaction}

    def removed(self) -> dict[str, Any]:
        return {"ids": [self.memory.forget(self.note(), "archive")[0].id]}

    def merged(self) -> dict[str, Any]:
        return {"id": self.memory.merge(self.some(2)["ids"]).id}

    def session(self) -> dict[str, Any]:
        self.memory.add(self.texts.turns(5), session=(session := self.texts.id()))
        return {"session": session}

    def project(self) -> dict[str, Any]:
        self.note(project=(name := self.texts.id()))
        return {"name": name, "to": self.texts.id()}

    def names(self) -> dict[str, Any]:
        self.note(about=(names := [self.texts.id(), self.texts.id()]))
        return {"name": names[0], "other": names[1]}

    def joined_name(self) -> dict[str, Any]:
        self.memory.join_names(**(names := self.names()))
        return {"name": names["other"]}

    def span(self) -> dict[str, Any]:
        since = datetime.now(UTC).isoformat()
        self.note()
        return {"since": since}

    def source(self) -> dict[str, Any]:
        known = {source.id for source in self.memory.sources()}
        import_source(self.database, write_export(self._folder / f"{self.texts.id()}.json", 20, self.texts))
        return {"id": next(source.id for source in self.memory.sources() if source.id not in known)}

    def question(self) -> dict[str, Any]:
        return {"number": self.memory.questions(limit=1)[0].number}

    def newest_case(self) -> dict[str, Any]:
        self.note()
        return {"newest": self.memory.review(limit=1).newest}


Case = Callable[[Setting], dict[str, Any]]

_WITHOUT_INPUTS: Final = """recent statistics facts browse questions activity timeline review policy topics
stale briefing projects distilling sources learn retention apply_retention"""
CASES: Final[dict[str, Case]] = {
    "store": lambda s: {"content": s.texts.sentence()},
    "store_all": lambda s: {"items": [{"content": s.texts.sentence()} for _ in range(100)]},
    "add": lambda s: {"messages": s.texts.turns()},
    "recall": lambda s: {"question": s.texts.sentence()},
    "similar": lambda s: {"to": s.texts.sentence()},
    "context": lambda s: {"task": s.texts.sentence()},
    **{name: lambda _: {} for name in _WITHOUT_INPUTS.split()},
    **dict.fromkeys(("get", "inspect", "history", "why", "impact", "recipients", "lifecycle", "approve"), Setting.one),
    **dict.fromkeys(("pin", "lock", "hold", "expire", "mark_checked"), Setting.some),
    **dict.fromkeys(("undo", "undo_since", "repeats"), Setting.correction),
    **dict.fromkeys(("concepts", "topic"), lambda s: {"names": [s.texts.names[0]]}),
    **dict.fromkeys(("undo_session", "summarise"), Setting.session),
    **dict.fromkeys(("read_source", "remove_source"), Setting.source),
    "explore": lambda s: {"start": s.note(about=s.texts.names[:2])},
    "update": lambda s: s.one() | {"content": s.texts.sentence()},
    "forget": Setting.some,
    "revive": Setting.removed,
    "merge": lambda s: s.some(2),
    "split": Setting.merged,
    "move": lambda s: s.some() | {"project": "app0"},
    "share": lambda s: s.some() | {"space": "team"},
    "decide": lambda s: s.some() | {"verdict": "keep"},
    "keep_all": Setting.newest_case,
    "declare": lambda s: {"predicate": f"has_{s.texts.id()}"},
    "rename_project": Setting.project,
    "join_names": Setting.names,
    "split_name": Setting.joined_name,
    "undo_span": Setting.span,
    "ask_again": Setting.question,
    "record_questions": lambda _: {"enabled": True},
    "set_policy": lambda _: {"reset": True},
    "set_retention": lambda _: {"days": 30, "dry_run": True},
    "erase": lambda s: s.some() | {"dry_run": True},
}
WITH_MODEL: Final = ("model", "distil", "undo_run")
"""The operations that need a language model, whose own time would be all that is measured."""
