"""Run `memoradb install` in a test's home folder, and see which files it leaves there."""

import shutil
from pathlib import Path
from unittest.mock import patch

import click

from memoradb.clients.setup import files
from memoradb.clients.setup.entries import Entry, Hook
from memoradb.clients.setup.launch import Launch, shell_line, this_program
from tests.cli.command import memoradb as cli

LAUNCH, NODE = Launch(["/bin/memoradb"], [], ["--capture"]), shutil.which("node")


def install(*arguments, status=0):
    ran = cli("install", *arguments)
    assert ran.exit_code == status, ran.output
    return ran.output


def answering(*arguments, status=0, **answers):
    """Run the command, and press Enter at each question without a word of ``answers``. Return questions and output."""
    asked = []

    def confirm(question, default=False, abort=False):
        asked.append(question)
        answer = next((answers[word] for word in answers if word in question), default)
        if abort and not answer:
            raise click.Abort
        return answer

    with patch.object(click, "confirm", confirm):
        return asked, install(*arguments, status=status)


def put(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode(errors="surrogateescape"))
    return path


def snapshot():
    paths = (path for path in Path.home().rglob("*") if path.is_file() and path.parent != files.backups())
    return {path: (path.read_bytes(), path.stat().st_mode, path.is_symlink()) for path in paths}


def install_first_release(home):
    """Write the entries of release 0.1 for Claude Code, with its backups."""
    tool = {"type": "mcp_tool", "server": "memoradb", "tool": "remind", "input": {"prompt": "${prompt}"}}
    end = {"type": "command", "command": f"{shell_line(this_program(), 'sh')} memory hook --capture", "timeout": 3}
    program, *arguments = this_program()
    server = Entry(("mcpServers", "memoradb"), {"type": "stdio", "command": program, "args": [*arguments, "mcp"]})
    hooks = [Hook(("hooks", name), {"hooks": [one]}) for name, one in (("UserPromptSubmit", tool), ("SessionEnd", end))]
    files.apply(files.SharedFile(home / ".claude.json", [server]), False)
    files.apply(files.SharedFile(home / ".claude/settings.json", hooks), False)
