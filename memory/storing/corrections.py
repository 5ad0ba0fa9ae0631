"""Store what a model puts in the place of a message as the model's own memory. The message stays as it was said.

Such a *correction* is ``BASED_ON`` the message, and has its id in ``corrects``. The clauses that it takes back and the
secrets that it leaves out are in its ``former``, so readers treat it like any other corrected memory.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence
from typing import Any, Final, cast

from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..correcting.claims import terms_in
from ..graph.metadata import fields_of
from ..inputs import Item
from ..model.changing import Edit, check_lock
from ..model.conversation import FOREIGN_SOURCES
from ..model.former import CORRECTS, FORMER, Former, codes_taken_out, former_in, secret_of, secrets_taken_out
from ..model.typed import SENTENCE_END
from ..model.visibility import check_visible, is_visible
from ..model.withdrawals import How, Withdrawal
from ..provenance.derivation import read, slots_of
from ..provenance.sources import accept_sources
from ..schema import CURRENT
from ..selecting.messages import Messages
from ..text.secrets import MARK, without_secrets
from .withholding import are_foreign

_CLAUSE_END: Final = re.compile(rf"{SENTENCE_END.pattern}|[,;] |[\n\u3001\uff0c]")
_PLACEHOLDER: Final = re.compile(r"\[\w+\]|<\w+>")
"""Such as [redacted], which says nothing new."""
_WITH_KEY: Final = """\
MATCH (m:Memory {key: $key}) WHERE coalesce(m.space, '') = coalesce($space, '')
  AND coalesce(m.project, '') = coalesce($project, '')
RETURN m.id"""
_READ: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}}) WHERE coalesce(m.space, '') = coalesce($space, '')
RETURN m {{node: id(m), .id, .content, .locked, .personal, .metadata, .{FORMER}, .{CORRECTS}}}"""
_EARLIER: Final = f"""\
MATCH (:Memory {{id: $id}})<-[:BASED_ON]-(m:Memory) WHERE $id IN m.{CORRECTS} AND m.status IN {list(CURRENT)}
RETURN id(m), m.id, m.content"""
_OF_OTHERS: Final = """\
UNWIND $keys AS key MATCH (m:Memory {key: key}) WHERE m.locked OR coalesce(m.client, '') <> $client RETURN m.id"""
_LINK: Final = """\
UNWIND $messages AS message MATCH (m:Memory {id: $id}), (said:Memory {id: message}) MERGE (m)-[:BASED_ON]->(said)"""


def messages_among(call: Call, ids: Iterable[str]) -> list[str]:
    """Return the ids of the messages. What the caller has stored on purpose is none, even if it names a speaker."""
    slots = slots_of(call, ids)
    messages = Messages(call, call.context.view, slots)
    rows = zip(read(call, slots, "id", "client"), messages.are(), messages.are_archive(), strict=True)
    found: list[str] = []
    for (_, id, client), is_message, is_recorded in rows:
        if is_message and (is_recorded or client != call.client):
            found.append(id)
    return found


def as_correction(call: Call, item: Item, waits: bool) -> tuple[Item, list[Any]]:
    """Return a model's item without the messages that it would supersede, by id or by key, and those messages."""
    text, superseded = item["content"], list(item.get("supersedes") or ())
    scope = {name: item.get(name) for name in ("key", "space", "project")}
    with_key = [str(id) for (id,) in call.rows(_WITH_KEY, **scope)] if item.get("key") else []
    messages = _read(call, messages_among(call, {*superseded, *with_key}), item.get("space"))
    if all(message["content"] == text for message in messages) and (waits or not superseded):
        return item, []  # a repetition, or a copy whose pin waits for approval
    if any(message["id"] in with_key for message in messages):
        item = cast("Item", item | {"key": None})
    # Refusing a key would tell that a private message has it.
    messages = [message for message in messages if message["id"] in superseded or is_visible(call, message["node"])]
    if not messages:
        return item, []
    ids = [message["id"] for message in messages]
    own: Any = item | {"speaker": None, "role": None, "source": item.get("source") or "llm_inference"}
    own["supersedes"] = [id for id in superseded if id not in ids]
    if own["source"] not in FOREIGN_SOURCES and are_foreign(call, ids):
        own["source"] = "external_tool"
    for message in messages:
        check_visible(call, message["id"], message["node"])
        check_lock(message["id"], message["locked"])
        own["supersedes"] += _outdated_corrections(call, message, text)
        own["personal"] = own.get("personal") or message["personal"]
        own["metadata"] = own.get("metadata") or fields_of(message["metadata"]) or None
    return own, messages


def own_keys(call: Call, keys: list[str]) -> list[str]:
    """Return keys by which a correction repeats nobody else's memory, which would then be erased with the message."""
    return [f"correction:{keys[0]}"] if call.rows(_OF_OTHERS, keys=keys, client=call.client or "") else keys


def link_correction(call: Call, id: str, space: str | None, messages: Sequence[Any]) -> None:
    """Make a stored memory the correction of some messages."""
    (memory,) = _read(call, [id], space)
    ids, text = [message["id"] for message in messages], memory["content"]
    former = former_in(memory[FORMER])
    for message in messages:
        former = taking_back(former, message["content"], text, call.context.now_ns)
    call.withdrawals += (Withdrawal(id, How.CORRECTED, old, text) for old in former.texts)
    call.rows(_LINK, id=id, messages=ids)
    accept_sources(call, {id: ids})
    with Edit(call) as edit:
        values = {CORRECTS: sorted({*ids, *(memory[CORRECTS] or ())}), FORMER: former.stored()}
        edit.set({memory["node"]: values}, keeps_version=True)
        edit.unsettle(trusts=[id])


def taking_back(former: Former, said: str, text: str, time_ns: int) -> Former:
    """Add what a text takes back of a message.

    >>> taking_back(Former(), "Flags go in Split, and secrets go in Vault.", "Flags go in Unleash.", 0).texts
    ('Flags go in Split',)
    """
    secrets = secrets_taken_out(said, text)
    meant = _clauses_meant(without_secrets(said)[0], text)
    adds_nothing = terms_in(_PLACEHOLDER.sub("", text)) <= terms_in(said)
    for clause in [clause for clause in meant if clause not in text] or meant or [said]:
        # A text that only leaves a code out of a clause was written to remove it, whatever the code is called.
        for code in codes_taken_out(clause, text) if meant and adds_nothing else ():
            secrets.append(secret_of(code))
            clause = clause.replace(code, MARK)
        former = former.corrected({"content": clause}, text, time_ns)
    return replace(former, secrets=tuple(sorted({*former.secrets, *secrets})))


def _read(call: Call, ids: Collection[str], space: str | None) -> list[Any]:
    return [memory for (memory,) in call.rows(_READ, ids=sorted(ids), space=space)] if ids else []


def _clauses(text: str) -> list[str]:
    return [clause.strip() for clause in _CLAUSE_END.split(text) if clause.strip()]


def _clauses_meant(said: str, text: str) -> list[str]:
    """Return, for each clause of a text, the clause of a message with which it shares the most terms, if any."""
    clauses = {clause: terms_in(clause) for clause in _clauses(said)}
    meant: dict[str, None] = {}
    for own in checked(_clauses(text)):
        if own in clauses:
            meant[own] = None
            continue
        terms = terms_in(own)
        shared = {clause: len(terms & others) for clause, others in clauses.items()}
        if any(shared.values()):
            meant[max(shared, key=shared.__getitem__)] = None
    return list(meant)


def _outdated_corrections(call: Call, message: Any, text: str) -> list[str]:
    """Return the earlier corrections of the same claims. In doubt one stays, since it may be about another claim."""
    said, outdated = message["content"], list[str]()
    rows: list[Any] = call.rows(_EARLIER, id=message["id"])
    meant = set(_clauses_meant(said, text)) if rows else set[str]()
    for node, id, earlier in rows:
        clauses = _clauses_meant(said, earlier)
        is_covered = meant.issuperset(clauses) and len(clauses) == len(_clauses(earlier))
        # One clause may have two claims, so the new text must also have all that the earlier one kept of it.
        has_subject = len(clauses) > 1 or terms_in(earlier) & terms_in(said) <= terms_in(text)
        if earlier != text and is_covered and has_subject and is_visible(call, node):
            outdated.append(id)
    return outdated
