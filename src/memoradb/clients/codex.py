"""Codex. It cannot show MCP prompts, so a skill lets it learn rules."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from memoradb.core.host.own_store import OFF_VARIABLE

from .declaration import Additions, Assistant, Hooks, Kept, OwnFiles
from .folders import folder_in
from .reading.calls import CALL_TYPES, Answer, Call, form_answer
from .reading.loader import Loader, start_of
from .reading.prompt_tags import is_block, without_app_instructions
from .reading.reader import SWITCHED_OFF, Reader, Setting
from .reading.records import joined_text, json_object, list_at, mapping_of, text_at, text_of, value_at
from .setup import NAME, scripts
from .setup.client import SKILL_PATH, Client, Setup, Switch, settings
from .setup.entries import Default, Entry
from .setup.files import OwnFile

PROJECT_BYTES: Final = 32 << 10
"""The default of Codex's ``project_doc_max_bytes``."""
SUMMARY_BYTES: Final = 5_000
"""Codex cuts the middle out of a long summary of its memories, so only the start is certain."""

_MEMORY_ON: Final = re.compile(r"^\s*(?:features\.)?memories\s*=\s*true", re.MULTILINE)
_ACTIONS: Final = {"SubagentStart": "", "PostToolUse": "Bash|apply_patch"}
_NOTE: Final = "user_note: "
_PATCHED: Final = "Success. Updated the following files"
_CONTEXT: Final = re.compile(r"\s*# \w+[ -][^\n]*:\r?\n")
"""The heading with which its apps begin their context, such as ``# Context from my IDE setup:``."""
_REQUEST: Final = re.compile(r"^## My request( for Codex)?:", re.MULTILINE)
_SELECTION: Final = re.compile(r"^#+ (?:Active selection|Select)", re.MULTILINE)
_KINDS: Final = "payload.internal_chat_message_metadata_passthrough.content_item_kinds"
_TAG: Final = re.compile(r"\s*<[a-z][\w -]*>\s*")


def home() -> Path:
    """Return the folder of its settings."""
    return folder_in("CODEX_HOME", Path.home() / ".codex")


def _install(setup: Setup) -> Client:

    return Client(
        [setup.home, "codex"],
        [
            settings(
                setup.home / "config.toml",
                Entry(("mcp_servers", NAME), setup.stdio),
                Default(("mcp_servers", NAME, "env_vars"), [OFF_VARIABLE]),  # it passes on no others unasked
            ),
            settings(setup.home / "hooks.json", *setup.grouped(), *setup.acting(_ACTIONS)),
            OwnFile(Path.home() / ".agents" / SKILL_PATH, scripts.skill(setup.launch)),
        ],
        "Approve the hooks with /hooks.",
        settings(setup.home / "config.toml", Entry(("mcp_servers", NAME, "default_tools_approval_mode"), "approve")),
        switches=(
            Switch(setup.home / "config.toml", ("features", "hooks"), off=False),
            Switch(setup.home / "config.toml", ("features", "codex_hooks"), off=False),  # its earlier name
        ),
    )


def _loaded(loader: Loader) -> list[str]:
    names = ("AGENTS.override.md", "AGENTS.md")
    texts = [loader.first(home() / name for name in names)]
    texts.append(start_of(loader.first(loader.in_root(*names)), PROJECT_BYTES))
    if _MEMORY_ON.search(loader.read(home() / "config.toml")):
        texts.append(start_of(loader.read(home() / "memories/memory_summary.md"), SUMMARY_BYTES))
    return texts


def _kinds(record: Any) -> list[Any] | None:
    """Return the marks that tell who wrote each part of a message."""
    kinds = value_at(record, _KINDS) or value_at(record, "payload.content_item_kinds")
    return kinds if isinstance(kinds, list) else None


class _Reader(Reader):
    """Reads ``{type: response_item, payload: {role, content}}``. A refusal ends the turn, and a prompt follows."""

    contents = ("payload.content",)
    bookkeeping = "session_meta|turn_context|event_msg|compacted"
    not_said = (*Reader.not_said, "metadata.compaction_output")

    def recognises(self, record: Any) -> bool:
        return "payload" in record

    def role(self, record: Any) -> str:
        kind = text_at(record, "type")
        return text_at(record, "payload.role") if kind in ("", "message", "response_item") else kind

    def is_bookkeeping(self, record: Any) -> bool:
        is_step = re.search("reasoning|_call|_output|compaction", text_at(record, "payload.type"))
        return bool(is_step) or self.role(record) in ("developer", "system") or super().is_bookkeeping(record)

    def typed(self, record: Any, texts: list[str]) -> list[str]:
        if (kinds := _kinds(record)) is None:
            return texts
        return [text for text, kind in zip(texts, kinds, strict=False) if kind == "user.text"]

    def looks_added(self, record: Any, text: str) -> bool:
        # Earlier versions have no marks, but each of their additions is a part of its own.
        return _kinds(record) is None and bool(_TAG.fullmatch(text) or is_block(text))

    def counts_without_words(self, parts: list[Any]) -> bool:
        return any(value_at(part, "type") == "input_image" for part in parts)

    def is_final(self, record: Any) -> bool:
        return value_at(record, "payload.phase") == "final_answer"

    def resumes(self, record: Any, parts: list[Any]) -> bool:
        return self.role(record) == "user" and is_block(joined_text(parts), "hook_prompt")

    def is_switched_off(self, record: Any, parts: list[Any]) -> bool:
        return text_at(record, "payload.role") == "developer" and SWITCHED_OFF in map(str.strip, map(text_of, parts))

    def setting(self, record: Any) -> Setting:
        payload = record.get("payload")
        return Setting(
            session=text_at(payload, "id") if record.get("type") == "session_meta" else "",
            parent=text_at(payload, "forked_from_id"),
            folder=text_at(payload, "cwd"),
            branch=text_at(payload, "git.branch"),
            remote=text_at(payload, "git.repository_url"),
            next_turn=text_at(payload, "turn_id"),
        )

    def calls(self, record: Any, parts: list[Any]) -> list[Any]:
        return super().calls(record, [*parts, record.get("payload")])

    def results(self, record: Any, parts: list[Any]) -> Iterator[tuple[str, Any]]:
        result = value_at(record, "payload.item") or record.get("payload")
        if text_at(result, "type") not in CALL_TYPES:
            yield text_at(result, "call_id id"), result

    def answers(self, call: Call, result: Any, record: Any) -> Iterator[Answer]:
        kind = text_at(result, "type")
        if kind in ("patch_apply_end", "FileChange"):
            call.has_failed = result.get("success") is False or result.get("status") in ("failed", "declined")
        if not kind.endswith("_call_output"):
            return
        output = joined_text(result.get("output"))
        # A patch that is rejected or does not fit has no event, only this output. That of a script is what it prints.
        if call.name != "exec" and call.paths and _PATCHED not in output:
            call.has_failed = True
        if call.name != "request_user_input" or text_at(call.fields, "namespace").startswith("mcp"):
            return
        answers = mapping_of(json_object(output).get("answers"))
        for number, question in enumerate(list_at(json_object(text_at(call.fields, "arguments")), "questions")):
            chosen = list_at(answers.get(text_at(question, "id")), "answers")
            yield form_answer(call, number, question, [text_of(text).removeprefix(_NOTE) for text in chosen])


def _without_context(prompt: str) -> str:
    """Return what follows the request's heading, if context precedes it. Otherwise the user has typed the heading."""
    prompt = without_app_instructions(prompt)
    headings = list(_REQUEST.finditer(prompt)) if prompt.lstrip().startswith(("#", "<")) else []
    if not headings:
        return prompt
    context, names_codex = prompt[: headings[0].start()], headings[0][1]
    if not (_CONTEXT.match(context) or is_block(context) or (names_codex and context.strip())):
        return prompt
    # A selected text may have the heading too, and must not pass for the user's.
    return prompt[headings[-1 if _SELECTION.search(context) else 0].end() :]


ASSISTANT: Final = Assistant(
    name="codex",
    title="Codex",
    home=home,
    install=_install,
    features="briefing, reminders, rules and capture",
    tested="0.177.3",
    hooks=Hooks(
        briefing_bytes=9_000,  # it moves a text of over 2,500 tokens, of four bytes each, to a file
        break_marks=('"type": "turn_aborted"', '"type": "task_complete"', '"payload": {"type": "error"'),
        actions=_ACTIONS,
        editors=("apply_patch",),
        shows_lines=True,
        needs_transcript=True,
    ),
    additions=Additions(
        without_context=_without_context,
        pasted=r"^<stdin>\n(.*?)(?:\n</stdin>\n?)?\Z",
        blocks="environment_context|user_instructions|turn_aborted",
        notices=r"# AGENTS\.md instructions[^\n]*\s+<INSTRUCTIONS>.*",
    ),
    reader=_Reader,
    own_files=OwnFiles(
        "CODEX_HOME",
        personal=("AGENTS.md", "AGENTS.override.md", "memories/memory_summary.md"),
        history=("sessions", "archived_sessions"),
        sessions="sessions/**/*.jsonl",
        kept=lambda home: [Kept(home / "memories", "**/*.md", "searched")],
    ),
    loaded=_loaded,
    variables=("CODEX_SANDBOX", "CODEX_THREAD_ID"),
    session_variable="CODEX_THREAD_ID",
    program="codex",
    as_model=("exec",),
)
