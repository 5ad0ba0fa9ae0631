"""What a person types at a terminal is theirs. What an assistant or a script stores is not."""

import os
import shlex
import subprocess
import sys

import pytest

import memoradb
from memoradb.cli import memory_origin
from memoradb.cli.memory_origin import with_origin
from memoradb.clients.registry import ASSISTANT_VARIABLES

TEXT = {"content": "I take the ferry"}


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no pseudo-terminals")
def test_only_a_command_of_an_interactive_shell_is_the_persons(tmp_path):
    store = f"{shlex.quote(sys.executable)} -m memoradb memory store --data {shlex.quote(str(tmp_path / 'store'))}"
    (tmp_path / "script.sh").write_text(f"{store} 'From a script'\ntrue\n")
    lines = [
        f"{store} 'Typed by hand'",
        f"CLAUDECODE=1 {store} 'Run by an assistant'",
        f"echo 'Piped in' | {store}",
        "sh script.sh",
    ]
    ours, theirs = os.openpty()
    # With -m, a shell controls jobs as an interactive one does. It needs the terminal as its own for that.
    login = "import os, sys; os.login_tty(0); os.execvp('sh', ['sh', '-mc', sys.argv[1]])"
    environment = {name: value for name, value in os.environ.items() if name not in ASSISTANT_VARIABLES}
    try:
        for commands in ("\n".join([*lines, "true"]), f"exec {store} 'Alone in a terminal'"):
            command = [sys.executable, "-c", login, commands]
            subprocess.run(command, stdin=theirs, env=environment, cwd=tmp_path, check=True)
    finally:
        os.close(ours)
        os.close(theirs)

    with memoradb.open(tmp_path / "store") as db:
        origins = {memory.content: (memory.source, memory.trust) for memory in db.memory.browse().memories}
        asked = {case.memories[0].content for case in db.memory.review().cases}
    assert origins.pop("Typed by hand") == ("human_curation", 5)
    assert list(origins.values()) == [(None, 3)] * 4
    assert asked == origins.keys()


@pytest.mark.parametrize("given", [{"source": "external_tool"}, {"speaker": "Bo"}, {"proposed": True}])
def test_a_command_that_names_another_origin_keeps_it(given, monkeypatch):
    monkeypatch.setattr(memory_origin, "_is_typed", lambda: True)
    assert with_origin(TEXT)["source"] == "human_curation"
    assert with_origin(TEXT | given) == TEXT | given
