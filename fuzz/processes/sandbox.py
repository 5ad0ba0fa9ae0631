"""Private network, mount and process namespaces, so that faults touch nothing else and no process outlives a run."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Final

from memoradb.core.errors import ConfigurationError

_UNSHARE: Final = ("unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc")
_OUTSIDE: Final = "FUZZ_OUTER_NAMESPACES"
"""The environment variable that names the namespaces of the process that called ``run_isolated``."""
_CLIENT_HOST: Final = "127.0.0.100"
"""The source address of unbound sockets. It is no member's, so clients reach both sides of a partition."""


def obstacle() -> str | None:
    """Return why this machine cannot run a sandbox, or None if it can."""
    missing = [program for program in ("unshare", "nft", "ip", "mount") if shutil.which(program) is None]
    if missing:
        return f"not installed: {', '.join(missing)}"
    tried = subprocess.run([*_UNSHARE, "nft", "list", "tables"], capture_output=True, text=True, check=False)
    return f"no private packet filter: {tried.stderr.strip()}" if tried.returncode else None


def run_isolated(*command: str) -> bytes:
    """Run a command in new namespaces, where it may create a ``Sandbox``, and return its output."""
    environment = {**os.environ, _OUTSIDE: " ".join(_namespaces())}
    return subprocess.run([*_UNSHARE, *command], env=environment, stdout=subprocess.PIPE, check=True).stdout


def group_of(host: str) -> int:
    """Return the id of the group whose unbound sockets count as those of a host."""
    return 40_000 + int(host.rpartition(".")[2])


def _namespaces() -> set[str]:
    return {os.readlink(f"/proc/self/ns/{kind}") for kind in ("net", "mnt")}


def _run(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


class Sandbox:
    """The packet filter and the mounts of a process that ``run_isolated`` started."""

    def __init__(self) -> None:
        """Bring up the loopback interface.

        Raises:
            ConfigurationError: the namespaces are not new, so other programs may be using them.
        """
        outside = set(os.environ.get(_OUTSIDE, "").split())
        if not outside or outside & _namespaces() or _run("ip", "link", "show", "up"):
            raise ConfigurationError("Faults are injected only in new namespaces.", hint="Use `run_isolated`.")
        _run("ip", "link", "set", "lo", "up")
        _run("ip", "route", "replace", "local", "127.0.0.0/8", "dev", "lo", "src", _CLIENT_HOST, "table", "local")
        self._tables = count()

    @contextmanager
    def dropping(self, links: Iterable[tuple[str, str]], percent: int = 100) -> Generator[None]:
        """Drop a share of the packets on each link, given as (source address, destination address)."""
        table = f"table ip fault{next(self._tables)}"
        chance = f"numgen random mod 100 < {percent}" if percent < 100 else ""
        links = list(links)
        bound = "".join(f"ip saddr {source} ip daddr {to} {chance} drop; " for source, to in links)
        unbound = "".join(
            f"meta skgid {group_of(source)} ip saddr {_CLIENT_HOST} ip daddr {to} {chance} drop; "
            for source, to in links
        )
        for hook, rules in (("input", bound), ("output", unbound)):
            _run("nft", f"{table} {{ chain {hook} {{ type filter hook {hook} priority 0; {rules}}}; }}")
        try:
            yield
        finally:
            _run("nft", f"delete {table}")

    @contextmanager
    def hiding(self, path: Path) -> Generator[None]:
        """Cover a directory with an empty file system that takes no writes."""
        path.mkdir(parents=True, exist_ok=True)
        _run("mount", "-t", "tmpfs", "-o", "ro", "tmpfs", str(path))
        try:
            yield
        finally:
            _run("umount", "--lazy", str(path))

    def mount_disk(self, path: Path, size_bytes: int) -> None:
        """Create a directory that has a file system of its own."""
        path.mkdir(parents=True)
        _run("mount", "-t", "tmpfs", "-o", f"size={size_bytes}", "tmpfs", str(path))
