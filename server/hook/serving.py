"""The holder's side of the protocol ``hook``: one event in, one reply out, framed as ``sharing.knock`` says."""

from __future__ import annotations

import asyncio
import os
from contextlib import closing, suppress
from socket import socket
from time import monotonic, time_ns
from typing import Any, Final

from memoradb.core.errors import ArgumentError, DeadlineExceeded, MemoraDBError
from memoradb.core.repository import Place, place_of
from memoradb.exchange.transcripts import read_turns
from memoradb.exchange.typed_text import prompt_words
from memoradb.memory.ids import first_id_at
from memoradb.memory.operation import Operation
from memoradb.memory.operations.remind import REMINDER_MS, REQUEST_BYTES, briefing, remind
from memoradb.memory.reminding.prompts import failures
from memoradb.memory.text.off_record import PRIVATE_MARK

from ..endpoint import Endpoint
from ..following import follow
from ..options import restricted
from ..request import Request
from ..session import Session
from . import DELIVERY_MS, NOTHING_SAID, PRINT, PROBE, SAID
from .events import Event, parse
from .left_out import left_out_line
from .notes import open_turn

_NEW_NS: Final = 86_400 * 10**9
_NEW_RULES: Final = """\
UNWIND [id IN $ids WHERE id >= $since] AS id MATCH (m:Memory {id: id}) WHERE m:Preference|Decision RETURN count(m)"""


async def serve(endpoint: Endpoint, connection: socket, address: str) -> None:
    """Answer one event."""
    reader, writer = await asyncio.open_connection(sock=connection)
    with closing(writer), suppress(asyncio.IncompleteReadError, MemoraDBError):
        raw = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
        event, setting = await Session(endpoint, "hook", address=address).call(lambda: _located(_noted(parse(raw))))
        name, options = f"{event.client} hook".strip(), restricted(None, event.spaces)
        session = Session(endpoint, "hook", name=name, address=address, options=options)
        given: list[str] = []
        text = await _text(session, event, setting, given)
        has_said = not (event.is_prompt and event.store) and event.has_said  # such a prompt is noted already
        if event.is_start:
            shown = await _summary(session, event, given) if text else ""
        else:  # the end of a turn reads a file
            shown = await session.call(lambda: left_out_line(event)) if has_said else left_out_line(event)
        reply = event.delivery + (SAID if has_said else NOTHING_SAID) + event.answer(text, shown).encode()
        if event.name == PROBE:
            reply = PRINT + NOTHING_SAID + PROBE.encode()
        writer.write(len(reply).to_bytes(4) + reply)
        await reader.read()


def _left_ms(event: Event) -> int:
    """Return the time that can be spent, so that the reply still arrives before the hook's deadline."""
    return round((event.deadline - monotonic()) * 1_000) - DELIVERY_MS if event.deadline else REMINDER_MS


async def _text(session: Session, event: Event, setting: dict[str, Any], given: list[str]) -> str:
    """Return what the model is told, and add the ids of the memories in it to ``given``."""
    hint, place = "", Place(tuple(setting["current_project"]), setting["branch"])
    if (event.is_start or event.is_prompt) and event.reaches_model and not (event.remote or event.agent):
        hint = await follow(session, place, event.session)
    left_ms = _left_ms(event)
    is_awaited = event.reaches_model and left_ms > 0

    async def ask(operation: Operation[..., Any], inputs: dict[str, Any], limit_ms: int) -> str | None:
        """Return None if the time runs out, and nothing after another failure: a client would show each error."""
        try:
            if event.remote:
                text, ids = await asyncio.to_thread(_from_server, event, operation, inputs, limit_ms)
            else:
                parameters = operation.statement_parameters(inputs)
                request = Request(operation.statement, parameters, None, limit_ms, read_only=True)
                text, ids = await session.run(request, lambda found: [column[0] for column in found.values[:2]])
        except DeadlineExceeded:
            return None
        except MemoraDBError:
            return ""
        given.extend(ids)
        return text

    async def remind_now_or_next(inputs: dict[str, Any]) -> str:
        if place.has_unnamed_branch and not event.remote:
            inputs = inputs | {"worktree": event.folder}
        text = await ask(remind, inputs, left_ms) if is_awaited else None
        if text is None:
            await ask(remind, inputs | {"late": True}, REMINDER_MS)
        return text or ""

    if event.is_start and is_awaited:
        text = await ask(briefing, setting | _room(event, hint) | {"compacted": event.loses_context}, left_ms)
        return "\n".join(filter(None, (text, hint)))
    if event.loses_context:
        await ask(briefing, setting | {"compacted": True, "budget": 0}, REMINDER_MS)
    if event.is_prompt and event.reaches_model:
        asked = {"prompt": event.prompt, "turn": event.turn, "brief": True} | _room(event, hint)
        return "\n".join(filter(None, (await remind_now_or_next(setting | asked), hint)))
    if event.tool_call and event.reaches_model:
        command, paths, output = event.tool_call
        # The folders above the project are no part of what a rule names.
        root = next(iter(setting["current_project"][-1:]), event.folder)
        paths = [os.path.join(event.folder, path) for path in paths] if root.startswith(event.folder) else paths
        files = [path.removeprefix(root).replace("\\", "/").lstrip("/") for path in paths]
        acted = {"prompt": "", "command": command, "files": files, "output": "\n".join(failures(output))}
        return await remind_now_or_next(setting | acted)
    return ""


def _room(event: Event, hint: str) -> dict[str, Any]:
    """Return the input that asks for as long a briefing as the client passes on."""
    room_bytes = event.briefing_bytes
    return {"budget": room_bytes - REQUEST_BYTES - len(hint.encode())} if room_bytes else {}


async def _summary(session: Session, event: Event, given: list[str]) -> str:
    """Return the line by which the user sees, when a session starts, that the memory works."""
    if not (given and event.is_start and event.shows_lines) or event.is_quiet or event.agent or event.loses_context:
        return ""
    new = 0
    if not event.remote and (left_ms := _left_ms(event)) > 0:
        request = Request(_NEW_RULES, {"ids": given, "since": first_id_at(time_ns() - _NEW_NS)}, None, left_ms)
        with suppress(MemoraDBError):  # the briefing matters more than this count
            new = await session.run(request, lambda found: found.values[0][0])
    count = "1 memory" if len(given) == 1 else f"{len(given)} memories"
    learned = f", with {'a new rule' if new == 1 else f'{new} new rules'} since yesterday" if new else ""
    return f"MemoraDB gave this session {count}{learned}. `memoradb window` shows them."


def _from_server(event: Event, operation: Operation[..., Any], inputs: dict[str, Any], limit_ms: int) -> Any:
    """Return the text and the ids of an operation on the hook's server."""
    from ..client.assistant import Remote

    agent = f"{event.client} hook".strip()
    with Remote(*event.remote).connect(event.token, agent, limit_ms / 1e3) as database:

        def run(inputs: dict[str, Any]) -> Any:
            parameters = operation.statement_parameters(inputs)
            return database.execute(operation.statement, parameters, timeout_ms=limit_ms).rows[0][:2]

        if operation is remind and "budget" in inputs:
            with suppress(ArgumentError):  # a server of release 0.4.0 refuses this input
                return run(inputs)
            inputs = {name: value for name, value in inputs.items() if name != "budget"}
        return run(inputs)


def _noted(event: Event) -> Event:
    """Note a prompt before its hook returns, so that the turn's end cannot overtake it."""
    if event.is_prompt and event.store:
        with suppress(OSError):  # a full disk must not cost the reminder too
            open_turn(event, event.store)
    return event


def _located(event: Event) -> tuple[Event, dict[str, Any]]:
    """Reduce the prompt to the user's own words, and return the inputs that say where the session is."""
    if event.hooks.omits_prompt and event.is_prompt:
        prompts: list[str] = []
        for turn in read_turns(event.transcript):
            mark = PRIVATE_MARK if turn.is_off_record else ""
            typed = [message.text for message in turn.messages if message.speaker == "user"]
            prompts += [text + mark for text in typed or [""] if text or mark]  # all of a prompt may be private
        if prompts:
            event = event._replace(prompt=prompts[-1], turn=str(len(prompts)))
    place = place_of(event.folder)
    if event.tool_call and not place.is_repository:  # the session may have begun above the repository that it works in
        folders = (os.path.join(event.folder, folder) for folder in event.tool_call.folders)
        place = next((inner for inner in map(place_of, folders) if inner.is_repository), place)
    setting = {"session": event.session, "current_project": list(place.projects), "branch": place.branch}
    if event.agent:  # a server of an earlier release refuses this input
        setting["agent"] = event.agent
    return event._replace(prompt=prompt_words(event.prompt, event.adder)), setting
