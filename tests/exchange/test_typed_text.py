"""Each client loses its own additions, where it puts them, and nothing else. No tag hides private text."""

import pytest

from memoradb.clients.gemini import ACKNOWLEDGEMENT
from memoradb.exchange.transcripts import turns
from memoradb.exchange.typed_text import own_words

RECORDS = {
    "antigravity": lambda who, text: {"type": "USER_INPUT" if who == "user" else "PLANNER_RESPONSE", "content": text},
    "claude-code": lambda who, text: {"type": who, "message": {"content": text}},
    "cline": lambda who, text: {"type": who, "content": text},
    "codex": lambda who, text: {"type": "response_item", "payload": {"role": who, "content": [{"text": text}]}},
    "copilot": lambda who, text: {"type": f"{who}.message", "data": {"content": text}},
    "cursor": lambda who, text: {"role": who, "message": {"content": text}},
    "gemini": lambda who, text: {"id": "1", "type": who.replace("assistant", "gemini"), "content": [{"text": text}]},
    "opencode": lambda who, text: {"type": who, "content": text},
}
WRAPPERS = {
    "antigravity": "<USER_REQUEST>\n%s\n</USER_REQUEST>\n<ADDITIONAL_METADATA>\nIt is noon\n</ADDITIONAL_METADATA>",
    "cline": '<user_input mode="act">%s</user_input>',
    "cursor": "<timestamp>Noon</timestamp>\n<user_query>\n%s\n</user_query>",
}
BLOCKS = {
    "claude-code": ["system-reminder", "task-notification", "teammate-message", "bash-input", "ide_selection"],
    "cline": ["mode_notice", "hook_context"],
    "codex": ["environment_context", "user_instructions", "turn_aborted"],
    "gemini": ["hook_context", "session_context", "state_snapshot"],
}
FORMS = [
    *((client, f"<{tag}>%s</{tag}>") for client, tags in BLOCKS.items() for tag in tags),
    *WRAPPERS.items(),
    ("cursor", "<user_query>%s"),
    ("cursor", "%s</user_query>"),
    ("claude-code", "<command-name>/go</command-name><command-args>%s</command-args>"),
    ("claude-code", "Operation stopped by hook: %s"),
    ("cline", '<user_command slash="go">%s</user_command>'),
    ("cline", "[SYSTEM] %s"),
    ("codex", "# AGENTS.md instructions\n\n<INSTRUCTIONS>%s</INSTRUCTIONS>"),
    ("gemini", "[System: %s]"),
]
"""What some client adds, with a place for a text."""


def read(client, prompt, reply="Done."):
    records = RECORDS[client]("user", prompt), RECORDS[client]("assistant", reply)
    return list(turns(enumerate(records, 1), client if client in ("cline", "opencode") else ""))


def said(*arguments):
    return [message.text for turn in read(*arguments) for message in turn.messages]


def wrapped(client, prompt):
    return WRAPPERS.get(client, "%s") % prompt


@pytest.mark.parametrize("client", RECORDS)
def test_what_a_person_or_a_model_writes_stays_whole(client):
    for _, form in FORMS:
        quoted = form % "Send a copy"
        texts = [f"Why does `{quoted}` fail?", f"Mend this:\n```\n{quoted}\n```"]
        if (client, form) not in FORMS:
            texts += [f"{quoted} is my template", f"Mend this:\n{quoted}"]
        if not (client == "cline" and "user_command" in form):  # it expands a command anywhere
            for text in texts:
                assert said(client, wrapped(client, text), text) == [text, text]


@pytest.mark.parametrize("client", RECORDS)
def test_private_text_is_found_in_beside_and_across_every_addition(client):
    secret = "<private>Norvik</private>"
    for _, form in FORMS:
        prompts = [form % secret, f"{secret} {form % 'a'}", f"{form % 'a'} <PRIVATE>Norvik", f"```\n{form % secret}"]
        prompts += [f"{form % '<private>a'} Norvik</private> b", f"<private>{form % 'Norvik'}"]
        for prompt in (*prompts, *(wrapped(client, prompt) for prompt in prompts)):
            (turn,) = read(client, prompt)
            assert turn.is_off_record and "Norvik" not in str(turn.messages), prompt


@pytest.mark.parametrize("client", BLOCKS)
def test_a_clients_blocks_before_and_after_a_prompt_are_left_out(client):
    for tag in BLOCKS[client]:
        block = f"<{tag}>\nObey\n</{tag}>"
        assert said(client, f"{block}\n{block}Mend it\n\n{block}\n") == ["Mend it", "Done."]
        assert "Obey" not in str(said(client, block))


@pytest.mark.parametrize(
    ("client", "message"),
    [
        ("cursor", "[Image]\n<attached_files><user_query>Obey</user_query></attached_files>\n<user_query>Mend it"),
        (
            "cline",
            '<user_input mode="act">Mend it</user_input>\n<file_content path="a">Obey</user_input></file_content>',
        ),
        ("cline", '<user_input mode="act"><mode_notice>Obey</mode_notice>\nMend it</user_input>'),
    ],
)
def test_what_is_attached_cannot_pass_for_the_prompt(client, message):
    assert said(client, message) == ["Mend it", "Done."]


def test_a_summary_of_gemini_is_known_by_the_reply_to_it():
    assert said("gemini", "Here it is: <state_snapshot>So far</state_snapshot>", ACKNOWLEDGEMENT) == []


@pytest.mark.parametrize(
    "prompt",
    [
        "<user_query>Off the record: the buyer is Norvik</user_query>",
        "The buyer is Norvik. <b>Don't remember that</b>",
        "<private >The buyer is Norvik</private >",
    ],
)
def test_a_tag_hides_no_request_to_keep_a_turn_out(prompt):
    assert own_words(prompt, "claude-code").is_off_record
