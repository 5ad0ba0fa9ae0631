"""A real git repository for tests."""

import os
import subprocess
from itertools import count

from tests.assistants.claude_sessions import Client, home  # noqa: F401 - a fixture


class Repository:
    def __init__(self, path):
        self.path, self.git, self._seconds = path, path / ".git", count(1_700_000_000, 60)
        path.mkdir()
        self.run("init", "-q", "-b", "main")
        self.commit("Begin")

    def run(self, *words, author="Ada"):
        who = {f"GIT_{role}_{part}": value for role in ("AUTHOR", "COMMITTER") for part, value in _who(author)}
        settings = {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_AUTHOR_DATE": f"{next(self._seconds)} +0000"}
        subprocess.run(["git", *words], cwd=self.path, env=os.environ | who | settings, check=True, capture_output=True)

    def commit(self, message, *options, file="billing.py", author="Ada"):
        (self.path / file).write_text(str(next(self._seconds)))
        self.run("add", ".")
        self.run("commit", "-q", "-m", message, *options, author=author)


def _who(author):
    return ("NAME", author), ("EMAIL", "someone@example.org")
