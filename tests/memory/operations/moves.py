"""Facts about where someone lives, which replace each other."""

from __future__ import annotations

from typing import Any

import memoradb


def move(place: str, since: Any = None, **more: Any) -> dict[str, Any]:
    triple = {"subject": "Ada", "predicate": "lives in", "object": place}
    return {"content": f"Ada lives in {place}", "valid_from": since, **triple, **more}


def lives(db: memoradb.Database, place: str, since: Any = None, **more: Any) -> Any:
    return db.memory.store(**move(place, since, **more))
