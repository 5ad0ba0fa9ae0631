"""A prompt as Claude Code sends it to the hook, its transcript, and what was captured of it."""

import json

FACT, ASKED = "Ada likes tea.", "Who likes tea?"
CLAUDE = {"hook_event_name": "UserPromptSubmit", "session_id": "s", "transcript_path": "t", "prompt": ASKED}


def transcript(folder, *records):
    (folder / "t.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records) + '{"type": "us')
    return str(folder / "t.jsonl")


def captured(database):
    return sorted(memory.content for memory in database.memory.concepts("captured"))
