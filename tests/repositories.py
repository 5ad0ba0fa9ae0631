"""Real git repositories for tests of projects."""

import subprocess

from tests.windows.skips import skip_under_wine


def git(folder, *arguments):
    skip_under_wine("Git for Windows is not installed there")
    settings = ("-c", "user.name=Ada", "-c", "user.email=ada@example.org", "-c", "commit.gpgsign=false")
    subprocess.run(["git", *settings, *map(str, arguments)], cwd=folder, check=True, capture_output=True)


def a_repository(folder, remote=None):
    folder.mkdir(parents=True, exist_ok=True)
    git(folder, "init", "-b", "main")
    if remote:
        git(folder, "remote", "add", "origin", remote)
    return folder.resolve()
