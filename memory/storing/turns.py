"""Find the memories that an assistant stored during a turn, and link them to it or withhold them with it."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple

from ..call import Call
from ..ids import first_id_at
from ..model.conversation import RETRACTED, STORED, Storing
from ..model.former import former_in
from ..model.withdrawals import How, Withdrawal
from ..text.normalising import fold
from .keeping_out import hide_stored

_FOUND: Final = """\
m.message IS NULL
RETURN m {node: id(m), .id, .content, .former, .space, .hidden, is_repeated: m.sources IS NOT NULL
  OR EXISTS { (m)-[:FROM]->(e:Episode) WHERE e.raw IS NULL }} ORDER BY m.id DESC"""
_BY_ID: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {_FOUND}"
_BY_TEXT: Final = f"MATCH (m:Memory) WHERE m.content = $content AND coalesce(m.space, '') = $space AND {_FOUND}"
_LINK: Final = f"""\
MATCH (m) WHERE id(m) = $node UNWIND $keys AS key MATCH (said:Memory {{key: key}})
WHERE coalesce(said.space, '') = coalesce(m.space, '') AND NOT EXISTS {{ (said)-[:{STORED}]->(m) }}
CREATE (said)-[:{STORED} {{created: $created}}]->(m) RETURN key"""
_WRONG: Final = "MATCH (m:Memory {id: $id, status: 'retracted'}) WHERE coalesce(m.space, '') = $space RETURN m.former"
_LINK_WRONG: Final = f"""\
MATCH (m:Memory {{id: $id}}) WHERE NOT EXISTS {{ ()-[:{RETRACTED} {{removed_ns: $time}}]->(m) }}
UNWIND $keys AS key MATCH (said:Memory {{key: key, message: 'prompt'}})
WHERE coalesce(said.space, '') = coalesce(m.space, '') AND NOT EXISTS {{ (said)-[:{RETRACTED}]->(m) }}
CREATE (said)-[:{RETRACTED} {{removed_ns: $time}}]->(m)"""
_BETWEEN: Final = f"""\
MATCH (m:Memory) WHERE $since <= m.id < $until AND coalesce(m.space, '') = $space
  AND coalesce(m.message, m.sources, m.distilled, m.received_from) IS NULL AND NOT EXISTS {{ ()-[:{STORED}]->(m) }}
  AND coalesce(m.source, '') <> 'human_curation' AND NOT m.client =~ $others
RETURN m.id"""
ASSISTANTS: Final = "claude|codex|copilot|cursor|gemini|opencode"
_OTHER_CLIENTS: Final = f"(?i).*(memoradb|{ASSISTANTS}).*"
"""Our own programs, and the assistants whose transcripts tell what they have stored."""


class _Found(NamedTuple):
    memory: Any
    is_new: bool
    """Whether the call brought the text into the store, and did not only repeat it."""


def link_stored(call: Call, keys: list[str], stored: Iterable[Storing], space: str | None) -> None:
    """Link the messages of a turn to what it has stored. They follow a memory that was hidden in the meantime."""
    for memory, is_new in _find(call, stored, space):
        if call.rows(_LINK, node=memory["node"], keys=keys, created=is_new) and memory["hidden"]:
            call.withdrawals.append(Withdrawal(memory["id"], How.HIDDEN, memory["content"]))


def link_retracted(call: Call, keys: list[str], stored: Iterable[Storing], space: str | None) -> None:
    """Link the prompts of a turn to the memories that it has removed as wrong."""
    for id in (storing.get("id") for storing in stored if storing.get("status") == "retracted"):
        for (former,) in call.rows(_WRONG, id=id, space=space or ""):
            if time_ns := former_in(former).removed_ns:
                call.rows(_LINK_WRONG, id=id, keys=keys, time=time_ns)


def withhold_stored(call: Call, stored: Sequence[Storing], space: str | None) -> int:
    """Hide what private turns have stored, unless it was known before. Return the number of memories."""
    return hide_stored(call, [memory["id"] for memory, is_new in _find(call, stored, space) if is_new])


def withhold_stored_between(call: Call, since_ns: int, until_ns: int, space: str | None) -> int:
    """Hide what an assistant without a transcript may have stored in a period. Return the number of memories."""
    bounds = {"since": first_id_at(since_ns), "until": first_id_at(until_ns + 1_000_000)}
    rows: list[Any] = call.rows(_BETWEEN, space=space or "", others=_OTHER_CLIENTS, **bounds)
    return hide_stored(call, [id for (id,) in rows])


def _find(call: Call, stored: Iterable[Storing], space: str | None) -> list[_Found]:
    """Return the latest memory that the caller may write for each text."""
    rights, found = call.context.caller.spaces, list[_Found]()
    for storing in stored:
        text, status = storing["text"], storing.get("status")
        if status == "retracted":
            continue
        statement = _BY_ID if storing.get("id") else _BY_TEXT
        rows: list[Any] = call.rows(statement, id=storing.get("id"), content=text, space=space or "")
        for (memory,) in rows[:1]:
            wordings = (str(memory["content"]), *former_in(memory["former"]).texts)
            if _letters(text) in map(_letters, wordings) and (
                rights is None or (memory["space"] or "") in rights.write
            ):
                is_known = status in ("reinforced", "rejected") if status else memory["is_repeated"]
                found.append(_Found(memory, not is_known))
    return found


def _letters(text: str) -> str:
    """A repetition may differ from its memory in case and punctuation."""
    return "".join(filter(str.isalnum, fold(text)))
