"""Say it once, and change it by saying so: what an assistant that calls no tool is told over three sessions.

The program runs `memoradb install` in a temporary home folder, so your own assistants and memories stay as they are.
It then acts as Claude Code does: it writes a transcript, and runs the installed hook at each event. The user's lines
and the replies are scripted; the capture and what the assistant is told are real.

python examples/three_sessions.py
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

PROMPT = "Plan a cake for Ines"
QUOTE = re.compile(r'^(?:- |[- ] user: )(".*")', re.MULTILINE)
"""A memory or a message of the user, in the hook's text."""
INHERITED = ("PATH", "PYTHONPATH", "LD_LIBRARY_PATH", "LANG", "LC_ALL", "SYSTEMROOT", "TMPDIR", "TEMP", "TMP")
"""The environment variables that are passed on. Others may name your own store, or an assistant's settings."""
CAPTURE_SECONDS_MAX = 60


class Home:
    """A home folder, and the commands that run with it."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.environment = {name: os.environ[name] for name in INHERITED if name in os.environ}
        self.environment |= {"HOME": str(path), "USERPROFILE": str(path)}

    def run(self, command: Sequence[str], given: str = "") -> str:
        """Run a command, and return its output."""
        ran = subprocess.run(
            command, input=given, env=self.environment, cwd=self.path, capture_output=True, encoding="utf-8"
        )
        if ran.returncode:
            raise RuntimeError(f"`{' '.join(command)}` failed:\n{ran.stdout}{ran.stderr}")
        return ran.stdout

    def memoradb(self, *arguments: str) -> str:
        """Run the command `memoradb`."""
        return self.run([sys.executable, "-m", "memoradb", *arguments])

    def hook(self, event: str) -> list[str]:
        """Return the command that Claude Code's settings have for an event."""
        settings = json.loads((self.path / ".claude/settings.json").read_text("utf-8"))
        handler = settings["hooks"][event][0]["hooks"][0]
        return [handler["command"], *handler["args"]]

    def wait_for_capture(self, prompt: str) -> None:
        """Wait until a prompt is stored. The hook does not wait for that."""
        deadline = time.monotonic() + CAPTURE_SECONDS_MAX
        while prompt not in self.memoradb("query", "--format", "csv", "MATCH (m:Memory) RETURN m.content"):
            if time.monotonic() > deadline:
                raise TimeoutError(f"{prompt!r} was not captured.")


@contextmanager
def temporary_home() -> Iterator[Home]:
    """Make an empty home folder. Afterwards, end its background process and delete it."""
    with tempfile.TemporaryDirectory() as folder:
        home = Home(Path(folder).resolve())
        try:
            yield home
        finally:
            home.memoradb("stop")  # ends only the processes that have this home folder


class Session:
    """Claude Code's side of a session."""

    def __init__(self, home: Home, folder: Path) -> None:
        self._home = home
        self._folder = folder
        self._id = str(uuid.uuid4())
        self._transcript = home.path / f"{self._id}.jsonl"
        self._transcript.touch()

    def start(self) -> str:
        """Return the briefing."""
        return self._send("SessionStart", source="startup")

    def turn(self, prompt: str, reply: str) -> str:
        """Play a prompt and its reply. Return what the assistant is told with the prompt."""
        told = self._send("UserPromptSubmit", prompt=prompt)
        self._write("user", prompt)
        self._write("assistant", reply)
        self._send("Stop", last_assistant_message=reply)
        return told

    def _send(self, name: str, **fields: str) -> str:
        """Run the hook, and return the text that it adds to the model's context."""
        event = {
            "hook_event_name": name,
            "session_id": self._id,
            "cwd": str(self._folder),
            "transcript_path": str(self._transcript),
            **fields,
        }
        output = self._home.run(self._home.hook(name), json.dumps(event))
        return json.loads(output or "{}").get("hookSpecificOutput", {}).get("additionalContext", "")

    def _write(self, role: str, text: str) -> None:
        record = {
            "type": role,
            "uuid": str(uuid.uuid4()),
            "cwd": str(self._folder),
            "timestamp": datetime.now(UTC).isoformat(),
            "message": {"role": role, "content": [{"type": "text", "text": text}]},
        }
        with self._transcript.open("a", encoding="utf-8") as file:
            print(json.dumps(record), file=file)


def play(home: Home, title: str, *turns: tuple[str, str]) -> None:
    """Play a session in the home folder, and print the user's statements that the assistant is told."""
    print(title)
    session = Session(home, home.path)
    session.start()
    for prompt, reply in turns:
        print(f"  You: {prompt}")
        for quote in QUOTE.findall(session.turn(prompt, reply)):
            if quote not in (f'"{prompt}"', '"..."'):  # an earlier request like this one, or a text that it already has
                print(f"    The assistant is told: {quote}")
        home.wait_for_capture(prompt)


def main() -> None:
    """Install the hook with capture, and play three sessions."""
    with temporary_home() as home:
        home.memoradb("install", "claude-code", "--yes", "--capture")
        play(home, "First session: you mention it", ("Ines is allergic to walnuts and hazelnuts.", "Understood."))
        play(
            home,
            "Second session: it comes back, and you mention a change",
            (PROMPT, "How about a lemon cake?"),
            ("Ines is no longer allergic to hazelnuts.", "Good to know."),
        )
        play(home, "Third session: both come back", (PROMPT, "How about a praline cake?"))


if __name__ == "__main__":
    main()
