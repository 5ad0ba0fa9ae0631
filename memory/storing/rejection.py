"""Recognise a new text or fact as one that was retracted or corrected, so that it is not learned again.

Neither the time at which it is said nor its key counts, since hooks and imports give each occurrence its own. A text of
another speaker is another claim, as is anything with other explicit dates of validity.

The ways back are deliberate: ``revive``, ``supersedes``, ``update``, or a person's ``store`` with the source
``human_curation``. A hidden text is rejected in every project, and ``supersedes`` does not override that. From a
model, it is also rejected in other words or within a longer text.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from hashlib import blake2b
from typing import Any, Final, TypeAlias

from memoradb.core.concurrency.pieces import checked
from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value

from ..call import Call
from ..graph.predicates import predicate_name, spellings
from ..model.conversation import is_message
from ..schema import CURRENT, possible_values
from ..text import normalising
from ..text.normalising import fold

KEYS: Final = ("retracted_text", "retracted_fact")
"""The indexed properties that hold the ``claims`` of a retracted memory, or those that a person corrected."""

COMPARED: Final = """\
{.id, .content, .speaker, .space, .project, .subject, .predicate, .object, .valid_from, .valid_to, .hidden}"""
"""The properties of a stored memory that ``Rejections`` reads."""
_RETRACTED: Final = {
    key: f"""\
UNWIND $values AS value MATCH (m:Memory {{{key}: value}}) WHERE m.status IN {["retracted", *CURRENT]}
RETURN m {COMPARED}, m {{.status, .{", .".join(KEYS)}}},
  [(m)<-[:SUPERSEDES]-(n) WHERE n.status <> 'retracted' | n {COMPARED}]"""
    for key in (*KEYS, "id")
}

_Memory: TypeAlias = Mapping[str, Any]
"""The properties of a stored memory, or the inputs for a new one."""


def claims(memory: _Memory) -> dict[str, str]:
    """Return hashes of a memory's normalised text and, if it has one, triple, under the names in ``KEYS``."""
    found = {"retracted_text": _hash(fold(text := str(memory.get("content"))) or text)}
    if memory.get("subject"):
        subject, predicate, value = (str(memory.get(name) or "") for name in ("subject", "predicate", "object"))
        triple = fold(subject) or subject, spellings(predicate_name(predicate))[0], fold(value) or value
        found["retracted_fact"] = _hash("\n".join(triple))
    return found


def _hash(text: str) -> str:
    return blake2b(text.encode(errors="replace"), digest_size=12).hexdigest()


def retraction(memory: _Memory) -> dict[str, Value]:
    """Return the properties that retract a memory."""
    return {"status": "retracted", **claims(memory)}


class Rejections:
    """The rejected claims that some new memories repeat."""

    def __init__(
        self, call: Call, new: Sequence[_Memory], ids: Collection[Value] = (), despite: Collection[str] = ()
    ) -> None:
        """``ids`` names retracted memories, which may lack ``KEYS``, and ``despite`` those that reject nothing."""
        self._retracted: dict[str, list[_Memory]] = defaultdict(list)
        self._corrected: dict[str, list[_Memory]] = defaultdict(list)
        self._restated = _restated(call, new, despite) if "hidden" in call.context.view.property_keys() else {}
        claimed = list(map(claims, checked(new))) if KEYS[0] in call.context.view.property_keys() else []
        wanted = {key: possible_values(call, key, (one[key] for one in claimed if key in one)) for key in KEYS}
        for key, values in {"id": [*ids], **wanted}.items():
            for old, former, successors in checked(call.rows(_RETRACTED[key], values=values)) if values else ():
                if old["id"] in despite:
                    continue
                own = {*claims(old).values()}
                if former["status"] != "retracted":
                    if former[key] not in own:
                        self._corrected[former[key]].append({**old, **former})
                elif old["hidden"] or all(own.isdisjoint(claims(other).values()) for other in successors):
                    # Otherwise it was told again on purpose.
                    for claim in own:
                        self._retracted[claim].append(old)

    def corrections_of(self, new: _Memory) -> Iterator[str]:
        """Yield the ids of the memories that said the same as one of the new ones until a person corrected them."""
        for key, claim in (said := claims(new)).items():
            for old in self._corrected.get(claim, ()):
                triples = {said.get("retracted_fact"), old["retracted_fact"]} - {None}
                is_same = key == "retracted_fact" or (_is_same_speaker(new, old) and len(triples) < 2)
                if is_same and _is_same_scope(new, old) and _is_same_period(new, old):
                    yield old["id"]

    def __bool__(self) -> bool:
        return bool(self._retracted or self._corrected or self._restated)

    def of(self, new: _Memory) -> Iterator[tuple[str, bool]]:
        """Yield the id of each retracted memory that says the same as one of the new ones, and whether it is hidden."""
        for key, claim in claims(new).items() if self._retracted else ():
            for old in self._retracted.get(claim, ()):
                is_same = key == "retracted_fact" or _is_same_statement(new, old)
                if old["hidden"] and old["space"] == new.get("space"):  # from any speaker, and in any project
                    yield old["id"], True
                elif is_same and _is_same_scope(new, old) and _is_same_period(new, old):
                    yield old["id"], False
        if id := self._restated.get((new.get("space") or "", str(new.get("content")))):
            yield id, True


def _restated(call: Call, new: Sequence[_Memory], despite: Collection[str]) -> dict[tuple[str, str], str]:
    """Map the space and text of what a model wrote to the hidden memory that it restates.

    Messages are stored and withheld instead, so that they return with that memory.
    """
    from ..correcting.screening import restated_hidden  # loads NumPy

    by_space = defaultdict[str, list[str]](list)
    for item in checked(new):
        is_by_model = call.is_by_model or item.get("source") == "llm_inference"
        is_restored = "id" in item or "content" not in item
        if is_by_model and not is_restored and not is_message(item):
            by_space[item.get("space") or ""].append(item["content"])
    found: dict[tuple[str, str], str] = {}
    for space, texts in by_space.items():
        found |= {(space, text): id for text, id in restated_hidden(call, space, texts, despite).items()}
    return found


def _is_same_statement(new: _Memory, old: _Memory) -> bool:
    """Return whether equal texts mean the same: not from two speakers, nor with two triples to decide it."""
    is_worded_alike = normalising.is_same(str(new.get("content")), str(old["content"]))
    return is_worded_alike and _is_same_speaker(new, old) and not (new.get("subject") and old["subject"])


def _is_same_scope(new: _Memory, old: _Memory) -> bool:
    return old["space"] == new.get("space") and (not new.get("project") or old["project"] in (None, new["project"]))


def _is_same_speaker(new: _Memory, old: _Memory) -> bool:
    return len({str(one["speaker"]).lower() for one in (new, old) if one.get("speaker")} - {"user", "assistant"}) < 2


def _is_same_period(new: _Memory, old: _Memory) -> bool:
    times = ((new.get(name), old[name]) for name in ("valid_from", "valid_to"))
    return all(isinstance(b, DateTime) and a.utc_ns() == b.utc_ns() for a, b in times if isinstance(a, DateTime))
