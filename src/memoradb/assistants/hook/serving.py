"""The holder's side of the protocol ``hook``: one event in, one reply out, framed as ``sharing.knock`` says."""

from __future__ import annotations

import asyncio
from contextlib import closing, suppress
from socket import socket

from memoradb.core.errors import MemoraDBError
from memoradb.server.endpoint import Endpoint
from memoradb.server.mcp.calls import reminder
from memoradb.server.session import Session

from . import NOTHING_SAID, PRINT, SAID, WRITE
from .events import Event, parse
from .transcripts import messages, own_words


async def serve(endpoint: Endpoint, connection: socket, address: str) -> None:
    """Answer one event."""
    reader, writer = await asyncio.open_connection(sock=connection)
    with closing(writer), suppress(asyncio.IncompleteReadError, MemoraDBError):
        raw = await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
        session, text = Session(endpoint, "hook", address=address), ""
        event = await session.call(lambda: _with_prompt(parse(raw)))
        if event.is_prompt:
            session = Session(endpoint, "hook", name=f"{event.client} hook".strip(), address=address)
            text = await reminder(session, {"prompt": event.prompt, "session": event.session, "turn": event.turn})
        reply = WRITE if event.client == "goose" else PRINT
        reply += (SAID if event.has_said else NOTHING_SAID) + event.reply(text).encode()
        writer.write(len(reply).to_bytes(4) + reply)
        await reader.read()


def _with_prompt(event: Event) -> Event:
    """Set the prompt to the user's own words. Antigravity has them only in its transcript."""
    if event.client == "antigravity" and event.is_prompt:
        if prompts := [message.text for message in messages(event.transcript) if message.speaker == "user"]:
            return event._replace(prompt=prompts[-1], turn=str(len(prompts)))
    return event._replace(prompt=own_words(event.prompt))
