"""How each assistant that captures writes its events and its transcript. The forms are stated apart from its module."""

from collections.abc import Callable
from typing import NamedTuple


def usual_event(name, session):
    names = {"hook_event_name": name, "session_id": session.id, "cwd": str(session.folder)}
    return names | {"transcript_path": str(session.path)}


def usual_prompt(session, text):
    return usual_event("UserPromptSubmit", session) | {"prompt": text}


def usual_stop(session, text):
    return usual_event("Stop", session) | {"last_assistant_message": text}


class Dialect(NamedTuple):
    record: Callable | None = None
    """Makes the records of a message from its speaker, text and id. None if there is no transcript."""
    prompt: Callable = usual_prompt
    stop: Callable = usual_stop
    wrappers: tuple[str, ...] = ()
    limit: dict | None = None
    """The record of a usage limit."""
    interrupt: dict | None = None
    feedback: dict | None = None
    """The record by which another hook makes the model go on after a Stop."""


def claude(who, text, id):
    message = {"role": who, "content": [{"type": "text", "text": text}], "stop_reason": "end_turn"}
    return [{"type": who, "uuid": id, "message": message}]


def codex(who, text, id):
    context = [{"type": "turn_context", "payload": {"turn_id": id}}] if who == "user" else []
    part = {"type": "input_text" if who == "user" else "output_text", "text": text}
    return [*context, {"type": "response_item", "payload": {"type": "message", "role": who, "content": [part]}}]


def cursor(who, text, _):
    return [{"role": who, "message": {"content": f"<user_query>{text}</user_query>" if who == "user" else text}}]


def antigravity(who, text, _):
    if who == "user":
        return [{"type": "USER_INPUT", "content": f"<USER_REQUEST>{text}</USER_REQUEST> The time is noon."}]
    return [{"type": "PLANNER_RESPONSE", "content": text}]


def antigravity_stop(session, _):
    return {"conversationId": session.id, "workspacePaths": [str(session.folder)], "transcriptPath": str(session.path)}


def goose(name, field):
    return lambda session, text: {
        "event": name,
        "session_id": session.id,
        "working_dir": str(session.folder),
        field: text,
    }


def windsurf(name, field):
    return lambda session, text: {"agent_action_name": name, "trajectory_id": session.id, "tool_info": {field: text}}


def plugin_prompt(session, text):
    return usual_prompt(session, text) | {"transcript_path": None, "transcript": [], "turn_id": session.turn}


def plugin_stop(session, text):
    records = [{"type": "user", "content": session.asked, "id": session.turn}, {"type": "assistant", "content": text}]
    return usual_event("Stop", session) | {"transcript_path": None, "transcript": records}


PLUGIN = Dialect(None, plugin_prompt, plugin_stop)
COPILOT = Dialect(lambda who, text, id: [{"type": f"{who}.message", "id": id, "data": {"content": text}}])
DIALECTS = {
    "antigravity": Dialect(
        antigravity, lambda *given: antigravity_stop(*given) | {"invocationNum": 0}, antigravity_stop
    ),
    "claude-code": Dialect(
        claude,
        wrappers=("<ide_opened_file>The user opened export.py</ide_opened_file>\n{}",),
        limit=claude("assistant", "You've hit your limit", "limit")[0] | {"isApiErrorMessage": True},
        interrupt=claude("user", "[Request interrupted by user]", "escape")[0],
        feedback=claude("user", "Stop hook feedback:\nRun the linter", "hook")[0] | {"isMeta": True},
    ),
    "cline": PLUGIN._replace(wrappers=('<user_input mode="act">{}</user_input>',)),
    "codex": Dialect(
        codex,
        wrappers=(
            "# Context from my IDE setup:\n\n## Active file: export.py\n\n## My request for Codex:\n{}",
            "# Files mentioned by the user:\n\n## export.py: export.py\n\n## My request:\n{}",
        ),
        limit={"type": "event_msg", "payload": {"type": "task_complete", "last_agent_message": None}},
        interrupt={"type": "event_msg", "payload": {"type": "turn_aborted", "reason": "interrupted"}},
        feedback=codex("user", '<hook_prompt hook_run_id="1">Run the linter</hook_prompt>', "")[1],
    ),
    "copilot": COPILOT._replace(
        prompt=lambda *given: usual_prompt(*given) | {"transcript_path": None},
        wrappers=("{}\n<system_reminder>No tables exist.</system_reminder>",),
        limit={"type": "session.error", "data": {"errorType": "rate_limit"}},
        interrupt={"type": "abort", "data": {"reason": "user initiated"}},
    ),
    "cursor": Dialect(
        cursor,
        lambda session, text: usual_event("beforeSubmitPrompt", session) | {"cursor_version": "3", "prompt": text},
        lambda session, _: usual_event("stop", session) | {"cursor_version": "3"},
    ),
    "gemini": Dialect(
        lambda who, text, id: [{"type": who.replace("assistant", "gemini"), "id": id, "content": [{"text": text}]}],
        lambda session, text: usual_event("BeforeAgent", session) | {"prompt": text},
        lambda session, text: usual_event("AfterAgent", session) | {"prompt_response": text},
        wrappers=("{}\n<hook_context>It is noon.</hook_context>",),
        limit={"type": "error", "id": "limit", "content": "Quota exceeded"},
        interrupt={"type": "info", "id": "escape", "content": "Request cancelled."},
    ),
    "goose": Dialect(None, goose("UserPromptSubmit", "message"), goose("Stop", "last_assistant_message")),
    "hermes": PLUGIN._replace(wrappers=('[Replying to: "I have moved to Leeds"]\n\n{}',)),
    "openclaw": PLUGIN._replace(wrappers=("[media attached: guest.txt (text/plain)]\n{}",)),
    "opencode": PLUGIN,
    "vscode": COPILOT,
    "windsurf": Dialect(
        None, windsurf("pre_user_prompt", "user_prompt"), windsurf("post_cascade_response", "response")
    ),
}
