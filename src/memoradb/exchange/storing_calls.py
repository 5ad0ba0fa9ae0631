"""Read what a tool call has stored in the memory, or removed as wrong.

Any tool can print an id, and some clients record no results. So the texts come from the call, which the assistant
wrote, and the ids of its result only choose among the memories that have those texts.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from memoradb.clients.reading.records import json_object, list_at, text_at
from memoradb.memory.model.conversation import Storing
from memoradb.memory.text.off_record import commands_in, fields_of, inputs_in, is_call_of, kept_out_by

_TOOL: Final = re.compile(r"(?:store_memory|store_memories|update_memory)$")
_FORGETTING_TOOL: Final = re.compile(r"forget_memory$")
_ID: Final = re.compile(r"\b0[0-9a-z]{15}\b")
_IN_SHELL: Final = re.compile(r"""\bmemoradb(?:\.exe)? memory store (["'])(.+?)(?<!\\)\1""", re.DOTALL)
_IN_SCRIPT: Final = re.compile(r"""(?:store|update)_memory\s*\([^()]*?\bcontent"?\s*[:=]\s*("(?:[^"\\]|\\.)*")""")
_OUTCOME: Final = re.compile(r"""\bid[\\"': ]+(0[0-9a-z]{15})[\\"',\sn]+status[\\"': ]+(\w+)""")
"""Matches a result however often its client has wrapped and escaped it. A similar memory has no status."""


def stored_by(tool: str, arguments: Any, result: Any, has_failed: bool) -> list[Storing]:
    """Return the texts that a call has stored, each with its outcome if the result tells that.

    >>> stored_by("memoradb-store_memory", {"content": "Tea"}, '{"id":"0123456789abcdef","status":"created"}', False)
    [{'text': 'Tea', 'id': '0123456789abcdef', 'status': 'created'}]
    """
    fields = fields_of(arguments)
    if is_call_of(_FORGETTING_TOOL, tool, fields):
        is_untrue = not has_failed and kept_out_by(tool, fields) is None
        ids = _ID.findall(str(inputs_in(fields).get("ids"))) if is_untrue else []
        return [Storing(text="", id=id, status="retracted") for id in ids]
    texts = list(filter(None, _texts(tool, fields)))
    outcomes = list(dict.fromkeys(_OUTCOME.findall(str(result)))) if texts else []
    if len(outcomes) == len(texts):
        return [Storing(text=text, id=id, status=status) for text, (id, status) in zip(texts, outcomes, strict=True)]
    return [] if has_failed else [Storing(text=text, id=None, status=None) for text in texts]


def _texts(tool: str, fields: Any) -> Iterator[str]:
    if is_call_of(_TOOL, tool, fields):
        inputs = inputs_in(fields)
        if isinstance(items := inputs.get("items"), str):  # the server takes a list as JSON text too
            inputs = json_object(f'{{"items": {items}}}')
        yield from (text_at(item, "content") for item in (inputs, *list_at(inputs, "items")))
    for command in commands_in(fields):
        yield from (text.replace('\\"', '"') for _, text in _IN_SHELL.findall(command))
        yield from (text_at(json_object(f'{{"text": {text}}}'), "text") for text in _IN_SCRIPT.findall(command))
