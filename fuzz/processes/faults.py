"""The faults that are injected into real members. Each is a context manager that lasts for its block."""

from __future__ import annotations

import errno
import os
import shutil
import signal
import sys
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import Final, TypeAlias

from memoradb.cluster.local import LocalMember

from . import interposer
from .sandbox import Sandbox

Fault: TypeAlias = Callable[[Sandbox, Sequence[LocalMember]], AbstractContextManager[None]]
"""A fault receives the three members, starting with its victim."""


def host_of(number: int) -> str:
    """Return the address from which a member speaks."""
    return f"127.0.0.{number}"


def _dropping(links: Iterable[tuple[int, ...]], percent: int = 100) -> Fault:
    """Return a fault that drops packets. Links are (sender, receiver), with 0 for the victim."""
    return lambda sandbox, members: sandbox.dropping(
        [(host_of(members[sender].number), host_of(members[to].number)) for sender, to in links], percent
    )


def _engine(member: LocalMember) -> list[int]:
    return [member.pid] if member.is_running else []


def _voter(member: LocalMember) -> list[int]:
    """Return the engine's children. Without readers that is its voter, unless that is just being restarted."""
    found: list[int] = []
    for status in Path("/proc").glob("[0-9]*/status"):
        with suppress(OSError):
            if f"\nPPid:\t{member.pid}\n" in status.read_text("utf-8"):
                found.append(int(status.parent.name))
    return found


def _both(member: LocalMember) -> list[int]:
    return _engine(member) + _voter(member)


def _send(pids: list[int], number: int) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


@contextmanager
def _paused(select: Callable[[LocalMember], list[int]], _: Sandbox, members: Sequence[LocalMember]) -> Generator[None]:
    pids = select(members[0])
    _send(pids, signal.SIGSTOP)
    yield
    _send(pids, signal.SIGCONT)


@contextmanager
def _killed(
    select: Callable[[LocalMember], list[int]], _: Sandbox, members: Sequence[LocalMember], count: int = 1
) -> Generator[None]:
    _send([pid for member in members[:count] for pid in select(member)], signal.SIGKILL)
    yield


@contextmanager
def _full_disk(_: Sandbox, members: Sequence[LocalMember]) -> Generator[None]:
    disk = members[0].data.parent
    assert disk.is_mount(), "only a disk of the sandbox may be filled"
    ballast = disk / "ballast"
    with ballast.open("ab", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
    yield
    ballast.unlink(missing_ok=True)


def interpose(root: Path) -> dict[str, str]:
    """Return the environment in which the members of a cluster below ``root`` obey ``interposed``."""
    (folder := root / "interposer").mkdir(exist_ok=True)
    shutil.copy(interposer.__file__, folder / "sitecustomize.py")
    return {"PYTHONPATH": os.pathsep.join([str(folder), *sys.path])}


@contextmanager
def interposed(fault: str, member: LocalMember) -> Generator[None]:
    """Give both processes of a member a fault of ``interposer``: ``hang``, ``fast`` or ``slow``."""
    switch = member.data.parent.parent / "interposer" / f"{fault}-{member.pid}"
    switch.touch()
    yield
    switch.unlink(missing_ok=True)


_ALL_LINKS: Final = tuple(permutations(range(3), 2))

KINDS: Final[dict[str, Fault]] = {
    "isolation": _dropping([(0, 1), (0, 2), (1, 0), (2, 0)]),
    "deafness": _dropping([(1, 0), (2, 0)]),
    "muteness": _dropping([(0, 1), (0, 2)]),
    "bridge": _dropping([(0, 1), (1, 0)]),
    "one-way link": _dropping([(0, 1)]),
    "ring": _dropping([(0, 1), (1, 2), (2, 0)]),
    "no network": _dropping(_ALL_LINKS),
    "light packet loss": _dropping(_ALL_LINKS, 5),
    "heavy packet loss": _dropping(_ALL_LINKS, 30),
    "paused engine": partial(_paused, _engine),
    "paused voter": partial(_paused, _voter),
    "paused member": partial(_paused, _both),
    "killed engine": partial(_killed, _engine),
    "killed voter": partial(_killed, _voter),
    "killed member": partial(_killed, _both),
    "killed cluster": partial(_killed, _both, count=3),
    "full disk": _full_disk,
    "hanging sync": lambda _, members: interposed("hang", members[0]),
    "fast clock": lambda _, members: interposed("fast", members[0]),
    "slow clock": lambda _, members: interposed("slow", members[0]),
}
