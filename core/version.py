"""The MemoraDB version number, and the oldest release that may run beside it.

The hook loads this module, so it imports nothing.
"""

__version__ = "0.9.0"

OLDEST_PEER = (0, 8, 0)
"""The oldest release that this one uses as a holder or server. Older clients and stored data have no such limit."""

FORMAT_RELEASE = (0, 9, 0)
"""The first release that reads the latest format of a directory."""

NEO4J_VERSION = "5.26.0"
"""The version that the server claims over Bolt. Libraries choose their syntax by it."""


def is_older(version: str, release: tuple[int, int, int]) -> bool:
    """Return whether a version precedes a release. A pre-release counts as its release, and other text as not older.

    >>> is_older("0.9.1", (0, 10, 0)), is_older("0.10.0rc1", (0, 10, 0)), is_older("", (0, 10, 0))
    (True, False, False)
    """
    numbers: list[int] = []
    for part in version.split(".")[:3]:
        suffix = part.lstrip("0123456789")
        if suffix == part:
            return False
        numbers.append(int(part.removesuffix(suffix)))
    return tuple(numbers) < release[: len(numbers)]


def reads_latest_format(version: str) -> bool:
    """Return whether a process of some version can open a directory of the latest format."""
    return not is_older(version, FORMAT_RELEASE)


def peer_problem(version: str) -> str | None:
    """Say why a holder or server of some version cannot be used, or return None if it can."""
    if not is_older(version, OLDEST_PEER):
        return None
    oldest = ".".join(map(str, OLDEST_PEER))
    return f"it is MemoraDB {version}, but this one ({__version__}) needs {oldest} or later"
