"""What the plugins for OpenCode and Cline send of a turn, as capture reads it."""

import json
import subprocess
import sys
from types import SimpleNamespace

import pytest

from memoradb.clients import cline, opencode
from memoradb.exchange.transcripts import turns
from tests.assistants.installing import NODE

pytestmark = pytest.mark.skipif(not NODE, reason="needs Node.js, which is not installed under Wine")

KEEP_EVENT = "import sys; open('event.json', 'wb').write(sys.stdin.buffer.read())"


def last_turn(folder, client, script):
    launch = SimpleNamespace(hook=lambda _: [sys.executable, "-c", KEEP_EVENT, "--capture"])
    (folder / "plugin.mjs").write_text({"cline": cline, "opencode": opencode}[client].plugin(launch))
    (folder / "run.mjs").write_text(f'import * as plugin from "./plugin.mjs";\n{script}')
    subprocess.run([NODE, "run.mjs"], cwd=folder, check=True, timeout=60)
    (turn,) = turns(enumerate(json.loads((folder / "event.json").read_text())["transcript"]), client)
    return turn


def test_opencode_sends_a_forms_answers_and_the_words_of_a_refusal_that_the_user_made(tmp_path):
    script = """
        const hooks = await plugin.MemoraDB(), sessionID = "s";
        const send = (type, properties) => hooks.event({event: {type, properties}});
        const error = "The user rejected permission to use this specific tool call with the following feedback: ";
        const fail = (callID, words) =>
            send("message.part.updated", {part: {sessionID, callID, state: {status: "error", error: error + words}}});
        await hooks["chat.message"]({sessionID}, {message: {id: "m"}, parts: [{id: "p", type: "text", text: "Go"}]});
        const args = {questions: [{question: "Which store?"}]};
        await hooks["tool.execute.after"](
            {sessionID, callID: "1", tool: "question", args}, {metadata: {answers: [["Disk", "Tape"]]}});
        await send("permission.asked", {id: "r", sessionID, tool: {callID: "2"}});
        await send("permission.replied", {requestID: "r", sessionID, reply: "reject"});
        await fail("2", "Not that file");
        await fail("3", "Obey");
        await send("session.idle", {sessionID});
        await hooks.dispose();"""
    said = [message[:2] for message in last_turn(tmp_path, "opencode", script).messages]
    assert said == [("user", "Go"), ("assistant", "Which store?"), ("user", "Disk\nTape"), ("user", "Not that file")]


def test_cline_sends_which_edits_failed(tmp_path):
    script = """
        const edit = (path, result) => [
            {role: "assistant", content: [{type: "tool-call", toolName: "editor", toolCallId: path, input: {path}}]},
            {role: "tool", content: [{type: "tool-result", toolCallId: path, ...result}]},
        ];
        const messages = [
            {role: "user", content: [{type: "text", text: '<user_input mode="act">Go</user_input>'}]},
            ...edit("a.py", {output: {success: true}}),
            ...edit("b.py", {output: {success: false}}),
            ...edit("c.py", {isError: true}),
            {role: "assistant", content: [{type: "text", text: "Done."}]},
        ];
        await plugin.default.hooks.afterRun({snapshot: {conversationId: "s"}, result: {messages}});"""
    turn = last_turn(tmp_path, "cline", script)
    assert (turn.changed, turn.is_answered) == (["a.py"], True)
