"""Transcripts of Claude Code, with the fields that versions 2.1.14 and 2.1.358 write."""

import json
from datetime import UTC, datetime, timedelta

REFUSED = (
    "The user doesn't want to proceed with this tool use. The tool use was rejected (eg. if it was a file edit, the "
    "new_string was NOT written to the file). To tell you how to proceed, the user said:\n"
)
REPORT = (
    "<task-notification>\n<task-id>b1</task-id>\n<output-file>/tmp/b1.output</output-file>\n</task-notification>\n"
    "Read the output file to retrieve the result: /tmp/b1.output"
)
START = datetime(2026, 1, 5, tzinfo=UTC)


class Transcript:
    """Each method appends records, and returns the id of the last."""

    def __init__(self, folder, name="11111111-1111-4111-8111-111111111111"):
        self.path, self.name, self.folder = folder / f"{name}.jsonl", name, str(folder)
        self.last, self.count, self.start = None, 0, START

    def append(self, record):
        self.count += 1
        at = (self.start + timedelta(seconds=self.count)).isoformat()
        with self.path.open("a") as file:
            file.write(json.dumps({"sessionId": self.name, "timestamp": at} | record) + "\n")

    def write(self, kind, content=None, **fields):
        record = {"type": kind, "uuid": f"u{self.count}", "parentUuid": self.last, "cwd": self.folder} | fields
        self.append(record if content is None else record | {"message": {"role": kind, "content": content}})
        self.last = record["uuid"]
        return self.last

    def prompt(self, text, **fields):
        return self.write("user", text, **fields)

    def reply(self, text):
        return self.write("assistant", [{"type": "text", "text": text}])

    def turn(self, prompt, reply, **fields):
        self.prompt(prompt, **fields)
        return self.reply(reply)

    def call(self, name, output="done", *, given=None, is_error=False, beside=None, **fields):
        id = f"toolu_{self.count}"
        self.write("assistant", [{"type": "tool_use", "id": id, "name": name, "input": given or {}}])
        parts = [{"type": "tool_result", "tool_use_id": id, "content": output, "is_error": is_error}]
        if beside:
            parts.append({"type": "text", "text": beside})
        return self.write("user", parts, **{"toolUseResult": f"Error: {output}" if is_error else {}} | fields)

    def edit(self, file, output="done", **options):
        return self.call("Edit", output, given={"file_path": f"{self.folder}/{file}"}, **options)

    def refuse(self, file, words, **fields):
        return self.edit(file, REFUSED + words, is_error=True, **fields)

    def form(self, answers, **result):
        options = [{"label": "Redis", "description": "In memory"}, {"label": "Disk", "description": "In files"}]
        questions = [{"question": question, "options": options} for question in answers]
        result |= {"questions": questions, "answers": answers}
        return self.call("AskUserQuestion", given={"questions": questions}, toolUseResult=result)

    def queue(self, operation, content=None, **fields):
        self.append(
            {"type": "queue-operation", "operation": operation} | fields | ({"content": content} if content else {})
        )

    def queued_command(self, text, **fields):
        attachment = {"type": "queued_command", "commandMode": "prompt", "prompt": text} | fields
        return self.write("attachment", attachment=attachment)

    def load_tool(self):
        return self.call("ToolSearch", [{"type": "tool_reference", "tool_name": "ring"}], beside="Tool loaded.")
