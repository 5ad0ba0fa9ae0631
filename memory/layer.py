"""The memory layer of one open database: its in-memory state, and its operations wrapped as procedures."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from copy import copy
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import msgspec

from memoradb.core.spaces import ALL, Spaces
from memoradb.core.values import Value
from memoradb.memql.notifications import NotificationKind
from memoradb.memql.options import Options
from memoradb.memql.past import CatchUp
from memoradb.memql.procedures.registry import Procedure, make_procedure

from .activity.conversations import Conversations
from .activity.question_log import Asked, QuestionLog, VisibleQuestions
from .call import Call, Ids
from .embed.choice import ACTIVE, Chosen
from .fields import READING, memql_type, to_map
from .model.cues import make_cue_index
from .model.masking import mask_inputs
from .operation import OPTIONS, Operation, Parameter

if TYPE_CHECKING:
    from memoradb.memql.exec.runtime.context import Context
    from memoradb.memql.session import QueryEngine

    from .distilling.worker import Distiller
    from .embed.embedder import Embedder
    from .embed.questions import Questions
    from .history.journal import Journal
    from .history.log_tail import LogTail
    from .provenance.staleness import Traced
    from .recall.kept import Kept
    from .recall.mentions import Entities
    from .recall.messages import Inferred
    from .recall.stand_in import StandIn
    from .search.similar_pairs import Searches

GUARDS_MAX: Final = 64
"""Sets of rights whose caches are kept."""

_fields_of = cache(msgspec.structs.fields)
"""Cached because it evaluates annotations, which every database would repeat for every operation."""


class MemoryLayer:
    """State that is shared between statements but never persisted."""

    def __init__(
        self,
        embedder: Embedder | Chosen | None = None,
        question_log: QuestionLog | None = None,
        engine: QueryEngine | None = None,
    ) -> None:
        self._question_log: Any = question_log
        self._engine = engine
        self.chosen = embedder if isinstance(embedder, Chosen) else None
        """The models that the store has chosen, unless an embedder was passed to ``memoradb.open``."""
        self._questions = None
        if embedder is not None and not isinstance(embedder, Chosen):
            from .embed.questions import Questions

            self._questions = Questions(embedder)
        self.ids = Ids()
        self.unedited: dict[str, int] = {}
        """For each group that the store syncs with, the log position that its last idle round has read."""
        self._spaces: Spaces | None = None
        self._whole, self._guarded = self, dict[Spaces, MemoryLayer]()
        self._start_caches()
        if engine is not None:
            engine.storage.purger.listeners.append(self.forget)

    def seen_by(self, spaces: Spaces | None) -> MemoryLayer:
        """Return the layer for callers with these rights. It has its own caches, so nothing hidden gets into them."""
        whole = self._whole
        if spaces is None:
            return whole
        if (found := whole._guarded.pop(spaces, None)) is None:
            found = copy(whole)
            found._spaces = spaces
            found._start_caches()
            if whole._question_log is not None and spaces.read != ALL:
                found._question_log = VisibleQuestions(whole._question_log, spaces.read)
        whole._guarded[spaces] = found
        for oldest in list(whole._guarded)[:-GUARDS_MAX]:
            whole._guarded.pop(oldest, None)
        return found

    def forget(self) -> None:
        """Drop the caches, which may hold what was erased."""
        self._guarded.clear()
        self._start_caches()

    def _start_caches(self) -> None:
        vars(self).pop("journal", None)
        self.stand_ins: dict[str, StandIn] = {}
        """The temporary indexes of the last state that was searched, by the name of the index that it lacks."""
        self.kept: dict[str, Kept] = {}
        """Arrays computed from properties, by purpose: a day per passage, under 256 vectors, and the memories' ids."""
        self.chances: dict[Hashable, tuple[Any, Any]] = {}
        """What ``recall.chance`` has measured, each with the state of the store that it holds for."""
        self.entities: dict[tuple[str, ...] | None, Entities] = {}
        """The names of entities, by the spaces that were searched."""
        self.inferred: tuple[object, dict[int, Inferred]] = None, {}
        """How old messages are read before their upgrade, by slot, with the state of the store that this holds for."""
        self.searches: Searches | None = None
        self.traced: Traced | None = None
        """The last large result of ``staleness``, with all that it depends on."""
        self.log_tails: dict[str, LogTail] = {}
        """What the last undo read from the log, by the graph's id. An undo takes it out while it runs."""
        self.conversations = Conversations()
        self.schema_seen: int | None = None
        """The last ``schema_version`` known to include all of the layer's indexes."""

    @property
    def question_log(self) -> QuestionLog | VisibleQuestions:
        """The record of what clients asked."""
        assert self._question_log is not None, "the layer belongs to a database"
        return self._question_log

    @property
    def engine(self) -> QueryEngine:
        """The engine of the database."""
        assert self._engine is not None, "the layer belongs to a database"
        return self._engine

    @property
    def may_migrate(self) -> bool:
        """Whether every member of a cluster understands what a migration leaves."""
        return self.engine.storage.is_finalized()

    def separate_spaces(self) -> None:
        """Run ``graph.separating`` in a transaction of its own, which a restricted caller could not do."""
        from .graph.separating import make_schema_of_spaces

        procedure, options = make_procedure("memory.separate", (), (), list, mode="WRITE"), Options()
        with self.engine.storage.begin(exclusive=True) as transaction:
            with self.engine.context_of(procedure, options, transaction) as context:
                make_schema_of_spaces(Call(context, self))
            transaction.commit()

    @cached_property
    def journal(self) -> Journal:
        """What recent transactions did to memories."""
        from .history.journal import Journal  # loads NumPy

        return Journal()

    @cached_property
    def distiller(self) -> Distiller:
        """The worker that asks the store's language model."""
        from .distilling.worker import Distiller

        return Distiller(self.engine, self) if self is self._whole else self._whole.distiller

    def questions(self) -> Questions | None:
        """Return what embeds questions, if there is an embedder."""
        active = self.chosen and self.chosen.upkeep(ACTIVE)
        return active.questions if active else self._questions

    def procedures(self) -> Iterator[Procedure]:
        """Return a procedure for every operation."""
        from .memory import OPERATIONS
        from .operations.capture import capture
        from .operations.embedding import embedder, reembed
        from .operations.entities import changeEntities, readEntities
        from .operations.off_record import kept_out, leave_out
        from .operations.remind import remind
        from .operations.transfer import (
            adopt,
            adopted,
            end_documents,
            enlist,
            erased_among,
            erased_beside,
            finish_source,
            match_sources,
            restore,
        )

        return map(
            self.procedure,
            (
                *OPERATIONS.values(),
                remind,
                embedder,
                reembed,
                adopt,
                adopted,
                capture,
                end_documents,
                enlist,
                erased_among,
                erased_beside,
                finish_source,
                match_sources,
                kept_out,
                leave_out,
                restore,
                readEntities,
                changeEntities,
            ),
        )

    def procedure(self, operation: Operation[Any, Any]) -> Procedure:
        """Wrap an operation as the procedure ``memory.NAME``."""

        def run(context: Context, *arguments: Value) -> list[dict[str, Value]]:
            given = dict(zip(operation.arguments, arguments, strict=False))
            options = given.pop(OPTIONS, None)
            inputs = _joined(given, options)
            call = Call(context, self) if operation.writes else Call(context, self).guarded
            secrets: list[int] = []
            reading = READING.set(call)
            try:
                checked = operation.checked(inputs)
            finally:
                READING.reset(reading)
            if operation.writes:
                secrets = [] if checked.get("keep_secrets") and not call.is_by_model else mask_inputs(checked)
                context.origin(tool=f"memory.{operation.name}", reason=checked.get("reason"))
            if operation.name == "remind" and checked["prompt"] and call.client and not call.is_by_window:
                turn = context.now_ns // 1_000, checked.get("session"), checked["prompt"], context.caller.spaces
                call.layer.question_log.begin_turn(*turn)
            answer = operation.function(call, **checked)
            if operation.writes:
                make_cue_index(call)
            if call.given is not None and (client := call.client) and not call.is_by_window:
                asked = Asked(context.now_ns // 1_000, client, operation.name, {**inputs, **call.recorded}, call.given)
                asked.why, asked.size_bytes = call.why, call.given_bytes
                call.layer.question_log.add(asked)
            if call.given is not None and not operation.postpones:  # a briefing says it in its text
                self._tell_if_outdated(context)
            results = answer if operation.is_list else [answer]
            if any(secrets) and "masked" in operation.fields:
                for result, count in zip(results, secrets if operation.is_list else [sum(secrets)], strict=True):
                    result.masked = count or None
            return [to_map(msgspec.structs.asdict(result)) for result in results]

        inputs = [(p.name, _argument_type(p)) for p in operation.parameters if not p.is_option]
        optional = sum(not p.is_required for p in operation.parameters if not p.is_option)
        if OPTIONS in operation.arguments:
            inputs.append((OPTIONS, "MAP?"))
            optional += 1
        fields = [field for field in _fields_of(operation.result) if field.name in operation.fields]
        return make_procedure(
            f"memory.{operation.name}",
            inputs,
            [(field.name, memql_type(field.type)) for field in fields],
            run,
            mode="WRITE" if operation.writes else "READ",
            description=operation.summary,
            wants_context=True,
            optional=optional,
            stages=operation.stages and partial(operation.stages, self),
            action=operation.action,
            catch_up=CatchUp.BRIEFLY if operation.postpones else CatchUp.ALWAYS,
        )

    def _tell_if_outdated(self, context: Context) -> None:
        if self.engine.arrivals is not None and (notice := self.engine.arrivals.notice()):
            context.notify(NotificationKind.CHANGES_MAY_WAIT, f"{notice.capitalize()}.")


def _joined(given: Mapping[str, Value], options: Mapping[str, Value] | None) -> dict[str, Value]:
    """Merge arguments and options. An argument overrides an option of the same name."""
    return {**(options or {}), **given}


def _argument_type(parameter: Parameter) -> str:
    """Return the signature type of an argument: nullable if optional, ``ANY`` if a string may stand for it."""
    name = memql_type(parameter.type).rstrip("?")
    (kind, *_) = get_args(parameter.type)
    if name in ("LIST", "DATETIME") and get_origin(kind) is not list and str in get_args(kind):
        name = "ANY"
    return name if parameter.is_required else f"{name}?"
