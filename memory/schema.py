"""The data model of memories: types, levels, sources, statuses, relations and indexes.

Memories form an ordinary graph that MemQL can query. ``docs/reference/memory-schema.md`` has what a query needs.
``model.fields`` declares the properties that callers give, and ``model.conversation`` those of messages.
The layer keeps these for itself:

======================================= ================================================================================
``own_trust``, ``own_valid_to``         The given values, while sources cap the trust or ``ended_by`` sets the end.
``own_refers_to``                       The days that an earlier release read from its text, if they were upgraded.
``own_voice``                           The speaker and source of a message that a model rewrote in an earlier release.
``corrects``                            The ids of the messages that it corrects; see ``storing.corrections``.
``revision``, ``checked``               The latest correction, and the states of its sources that were accepted.
``former``                              What it said before its corrections, and when it changed; see ``model.former``.
``errata``                              What an export has in the place of ``former``; see ``model.errata``.
``retracted_text``, ``retracted_fact``  Hashes by which a retracted claim is recognised.
``withheld``, ``replaces``              Whether models are denied it, and what it will supersede once it is approved.
``reviewed``, ``reviewed_earlier``      Whether a person has seen it, or all memories up to it.
``holds_with``                          Earlier memories that a person said it does not replace.
``held_expiry``                         The expiry that a hold suspends.
``sources``, ``removed``                Its imports, and its status before they were removed.
``reach``                               Where it applies, if its project does not tell; see ``model.reach``.
``deleted_sources``                     How many of its sources retention has deleted; see ``model.deleted``.
``from_archive``, ``cited_prompt``      What it has inherited from those.
``later_deleted``                       When the last of its later words that retention has deleted was said.
``readmitted``                          Whether it was imported with ``--erased``.
``kept``                                Whether a machine kept it when another had erased it.
``position``, ``heading``               Its place in a note, and its heading path if a correction left that out.
``undated``                             Of a paragraph: that its ``at`` is only the time of its file.
``edited_to``                           The paragraphs that its source has put in its place.
``lists``                               Its places in an instruction file, where it always has its ``heading``.
``unprompted``                          Of a reply that 0.9.0 or earlier captured: that nobody typed a prompt.
``inferred``                            The values that an upgrade has added, and that sync leaves out.
``distilled``, ``cued``                 The runs of the language model that wrote it, and that were asked for its cues.
``was_typed``                           Of a distilled preference or decision: that the user typed its quote.
``kind``                                Of an imported memory without a session: the kind of its document.
``distilled_up_to``                     That a model has read its session this far.
``received_from``, ``synced``           The machine that it came from, and its record for sync.
``written_by``, ``rewritten_in``        Whose words it has, if several people share the store; see ``model.authors``.
``copy_of``, ``edited_on``              The memory whose concurrent correction it holds, and the two machines.
``embedding``, ``embedder``             Its vector, and the name and revision of the model.
======================================= ================================================================================

Its own nodes are ``MemorySettings``, ``MemoryPolicy``, ``MemoryProject``, ``MemorySource``, ``ImportedDocument``,
``Predicate``, ``MessageLog`` and ``Distillation``. Another program's node counts as ours if it is a ``Memory`` with a
``content``, or an ``Entity`` or ``Concept`` with a ``key``.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final, Self

from .fields import Choice, Level
from .upgrading import record_if_new

if TYPE_CHECKING:
    from memoradb.core.values import Value

    from .call import Call


class MemoryType(Choice):
    """The type of a memory. Its node label is the capitalised name."""

    NAMES = (
        "experience",
        "concept",
        "fact",
        "decision",
        "observation",
        "preference",
        "context",
        "skill",
        "intention",
        "emotion",
        "summary",
    )


class Grade(Level):
    """A level of confidence, importance or trust."""

    NAMES = ("very_low", "low", "medium", "high", "very_high")


MEDIUM: Final = Grade(3)


def level_of(stored: object) -> int:
    """Return a stored level, or medium for anything else that plain MemQL may have written. As there, 4.0 is 4."""
    if isinstance(stored, (int, float)) and not isinstance(stored, bool) and stored in (1, 2, 3, 4, 5):
        return int(stored)
    return int(MEDIUM)


class Source(Choice):
    """Where a memory comes from."""

    NAMES = (
        "user_input",
        "llm_inference",
        "system_observation",
        "external_api",
        "computed",
        "external_tool",
        "memory_transfer",
        "human_curation",
    )


TRUST: Final = {"user_input": 4, "human_curation": 5, "llm_inference": 2, "external_api": 2, "external_tool": 2}
"""Default trust by source. Sources not listed default to medium."""


class Status(Choice):
    """The lifecycle status of a memory. Only the first three count as current."""

    NAMES = ("active", "proposed", "conflict", "ended", "archived", "retracted", "pending")


BRIEFING_BYTES: Final = 6_000
"""The default length of a briefing. It holds 40 rules of 80 characters beside where the work stopped."""
CURRENT: Final = ("active", "proposed", "conflict")
FORGOTTEN: Final = ("retracted", "archived")


class Role(Choice):
    """The role of a speaker. Chat interfaces say ``user``, which is stored as ``person``."""

    NAMES = ("person", "assistant", "user")

    @classmethod
    def read(cls, value: Value) -> Self:
        role = super().read(value)
        return cls("person") if role == "user" else role


class Mode(Choice):
    """The kind of update: the memory was wrong, or it has become out of date."""

    NAMES = ("correct", "changed")


class Forgetting(Choice):
    """Why a memory is forgotten: it is wrong, no longer needed, or not to be kept."""

    NAMES = ("retract", "archive", "hide")


class Relation(Choice):
    """A relation between two memories. Its relationship type is the upper-case name."""

    NAMES = (
        "similar_to",
        "caused_by",
        "supports",
        "contradicts",
        "co_occurred",
        "sequence",
        "contains",
        "derives_from",
        "references",
        "precedes",
        "subset_of",
        "user_pattern",
    )


IS_MEMORY: Final = "m.id IS NOT NULL AND m.content IS NOT NULL"
"""Excludes nodes that have the label, but no id or no text."""
ANY_MEMORY: Final = f"MATCH (m:Memory) WHERE {IS_MEMORY} RETURN 1 LIMIT 1"
REQUIRED: Final = {
    "Memory": ("id", "content"),
    "Session": ("id",),
    "Episode": ("id", "text"),
    "Trace": ("id", "at"),
    "Step": ("id", "number"),
    "ToolCall": ("id", "tool"),
    "Entity": ("key", "name"),
    "Concept": ("key", "name"),
    "Predicate": ("name", "functional"),
    "MemoryProject": ("origin",),
    "ImportedDocument": ("id", "keys"),
    "MemorySource": ("id", "options"),
    "MessageLog": ("id", "digests"),
    "Distillation": ("id", "job"),
}
"""The properties that tell the memory layer's nodes from those of other programs. The first label of a node counts."""

ITEM: Final = "LangGraphItem"
"""The label of an item of the LangGraph store. It is no part of the memory layer, but as private, and is erased too."""

RESTS_ON: Final = ("BASED_ON", "DERIVES_FROM")
"""The relationship types from a memory to its sources."""

TEXT_INDEX: Final = "memory_text"
TEXT_OPTIONS: Final[dict[str, Any]] = {
    "analyzer": "conversation",
    "passages": True,
    "neighbours": {"type": "NEXT", "before": [0.7, 0.3], "after": [0.4]},
    "partition": "space",
    "stored": ["status", "speaker", "role"],
}
"""The options of the full-text index that recall needs, as its statement in ``SCHEMA`` sets them."""
CAPTURED: Final = "captured"
"""The concept of captured messages, and the prefix of their sessions."""
KNOWN_FIT, CLEAR_FIT = 0.3, 0.55
"""The ``fit`` from which a store perhaps knows something about a question, and from which it clearly does."""
VECTOR_INDEX: Final = "memory_embedding"
STALE_VECTORS: Final = {"embedder": None, "next_embedder": None}
"""Set along with a new text, so that an embedder that starts later knows to embed it."""
LOCATION: Final = ("source_id", "path", "lines", "page", "message_id")
"""The properties that say where an imported memory stands. ``path`` is relative to the source."""
RENEWED: Final = frozenset((*LOCATION, "position", "model", "undated"))
"""The properties that each import renews. That is no edit, so no version rises and no activity is shown."""
EDITED_TO: Final = "edited_to"
"""The property of a paragraph with the ids of those that its source has put in its place."""
BOOKKEEPING: Final = frozenset(
    ("embedding", "embedder", "next_embedding", "next_embedder", "version", "checked_at", "synced", "received_from")
)
"""Properties that the history does not show, and undo neither compares nor restores."""

SCHEMA: Final = {
    "memory_id": "CREATE CONSTRAINT memory_id IF NOT EXISTS FOR (m:Memory) REQUIRE m.id IS UNIQUE",
    "memory_key": "CREATE INDEX memory_key IF NOT EXISTS FOR (m:Memory) ON (m.key)",
    "memory_at": "CREATE INDEX memory_at IF NOT EXISTS FOR (m:Memory) ON (m.at)",
    "memory_fact": "CREATE INDEX memory_fact IF NOT EXISTS FOR (m:Memory) ON (m.subject, m.predicate)",
    "memory_retracted_text": "CREATE INDEX memory_retracted_text IF NOT EXISTS FOR (m:Memory) ON (m.retracted_text)",
    "memory_retracted_fact": "CREATE INDEX memory_retracted_fact IF NOT EXISTS FOR (m:Memory) ON (m.retracted_fact)",
    "memory_session": "CREATE CONSTRAINT memory_session IF NOT EXISTS FOR (s:Session) REQUIRE s.id IS UNIQUE",
    "memory_entity": "CREATE CONSTRAINT memory_entity IF NOT EXISTS FOR (e:Entity) REQUIRE e.key IS UNIQUE",
    "memory_topic": "CREATE INDEX memory_topic IF NOT EXISTS FOR (c:Concept) ON (c.key)",
    "memory_predicate": "CREATE CONSTRAINT memory_predicate IF NOT EXISTS FOR (p:Predicate) REQUIRE p.name IS UNIQUE",
    TEXT_INDEX: """\
CREATE FULLTEXT INDEX memory_text IF NOT EXISTS FOR (m:Memory) ON EACH [m.content] OPTIONS {indexConfig: {
  `fulltext.analyzer`: 'conversation', `fulltext.passages`: true,
  `fulltext.neighbours`: {type: 'NEXT', before: [0.7, 0.3], after: [0.4]},
  `fulltext.partition`: 'space', `fulltext.stored`: ['status', 'speaker', 'role']}}""",
}
"""The statement that creates each index or constraint, by name."""
SCHEMA_OF_SPACES: Final = (
    "DROP CONSTRAINT memory_session IF EXISTS",
    "DROP CONSTRAINT memory_entity IF EXISTS",
    "CREATE CONSTRAINT memory_session FOR (s:Session) REQUIRE (s.id, s.space) IS UNIQUE",
    "CREATE CONSTRAINT memory_entity FOR (e:Entity) REQUIRE (e.key, e.space) IS UNIQUE",
    "CREATE INDEX memory_session_id IF NOT EXISTS FOR (s:Session) ON (s.id)",
    "CREATE INDEX memory_entity_key IF NOT EXISTS FOR (e:Entity) ON (e.key)",
)
"""What changes when a store first uses a space. The names stay, so that an earlier release adds no constraint again."""


def possible_values(call: Call, key: str, values: Iterable[str]) -> list[str]:
    """Return the distinct values, except those that the index of a property rules out. This often saves a statement."""
    view, name, distinct = call.context.view, f"memory_{key}", list(dict.fromkeys(values))
    for index in view.indexes() if distinct else ():
        if index.name == name and (*index.labels, *index.keys) == ("Memory", key) and view.index_state(name).is_online:
            return [distinct[place] for place in dict.fromkeys(view.index_seek(name, distinct)[0].tolist())]
    return distinct


def make_schema(call: Call) -> None:
    """Create any missing indexes and constraints. Called before memories are stored."""
    view, state = call.context.view, call.state
    if view.schema_version == state.schema_seen:
        return
    record_if_new(call)
    there = {definition.name for definition in view.indexes()}
    if "memory_concept" in there:  # of older stores; memories of the type Concept have this label, and may share a key
        call.rows("DROP CONSTRAINT memory_concept")
    for name, statement in SCHEMA.items():
        if name not in there:
            call.rows(statement)
            call.shares_nodes = call.shares_nodes or name == "memory_session"
    state.schema_seen = view.schema_version
