"""The examples of the manual's page on Neo4j's clients. Each needs its client, so that client's test runs it."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs" / "database" / "neo4j-clients.md"


def example(heading: str, url: str) -> str:
    """Return the first block under a heading, with the address of ``url`` in place of the default."""
    section = PAGE.read_text("utf-8").partition(f"\n## {heading}\n")[2]
    return section.split("```")[1].partition("\n")[2].replace("localhost:7687", url.partition("//")[2])


def run_example(heading: str, url: str, *command: str, cwd: Path | None = None, **environment: str) -> None:
    """Run an example, by default with Python. It must print what the comments at the ends of its lines say."""
    code, command = example(heading, url), command or (sys.executable,)
    done = subprocess.run(command, input=code, cwd=cwd, env=os.environ | environment, capture_output=True, text=True)
    assert not done.returncode, done.stderr
    assert done.stdout.splitlines() == re.findall(r" (?:#|//) (.*)", code)


def example_command(heading: str, url: str) -> tuple[str, list[str]]:
    """Return the program and the arguments of an example that is one command of this environment."""
    program, *arguments = shlex.split(example(heading, url))
    return str(Path(sys.executable).with_name(program)), arguments
