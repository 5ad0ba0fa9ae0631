"""Name a source, and fingerprint its files, so that an import can recognise them."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from fastcrc import crc64

from memoradb.core.encoding.codec import digest
from memoradb.core.encoding.serde import encode
from memoradb.core.errors import ArgumentError

from .text_blocks import READ_ERRORS, open_file, size_of
from .urls import is_url, without_password

_FRAME: Final = "a data frame"
_PIECE_BYTES: Final = 1 << 18
_SAMPLES: Final = 64
_SAMPLE_BYTES: Final = 1 << 14


def file_identity(path: str) -> list[object]:
    """Return a file's name, its size and a hash of 64 evenly spaced samples, including both ends.

    The modification time is excluded, so a copy has the same identity.

    Raises:
        ArgumentError: the file cannot be read.
    """
    samples: list[bytes] = []
    try:
        with open_file(path) as file:
            size = size_of(path)
            last = max(0, size - _SAMPLE_BYTES)
            for place in sorted({last * i // (_SAMPLES - 1) for i in range(_SAMPLES)}):
                file.seek(place)
                samples.append(file.read(_SAMPLE_BYTES))
    except READ_ERRORS as error:
        raise ArgumentError(f"{path} cannot be read: {error}.") from error
    return [os.path.basename(path), size, digest(*samples).hex()]


def content_hash(path: str) -> str:
    """Return a checksum of all of a file, or raise ``ArgumentError``. SHA-256 would add 4 % to an import of Parquet."""
    checksum = size = 0
    try:
        with open_file(path) as file:
            while piece := file.read(_PIECE_BYTES):
                checksum, size = crc64.xz(piece, checksum), size + len(piece)
        return f"{size}:{checksum:x}"
    except READ_ERRORS as error:
        raise ArgumentError(f"{path} cannot be read: {error}.") from error


def hash_of(tree: object) -> str:
    """Hash some nested lists and tuples of plain values."""

    def plain(tree: Any) -> Any:
        return [plain(item) for item in tree] if isinstance(tree, list | tuple) else tree

    return digest(encode(plain(tree))).hex()


def source_name(arguments: Mapping[str, Any]) -> str:
    """Return the name of the source that the arguments of an import method give, or nothing if they are no source.

    >>> source_name({"nodes": {"P": "postgresql://ada:secret@host/shop"}})
    'P=postgresql://ada@host/shop'
    >>> source_name({"table": object(), "label": "P"}), source_name({"table": object(), "label": "P", "update": True})
    ('', 'P=a data frame')
    """
    if (given := arguments.get("name")) is not None:
        return given
    names = arguments.get("label") or arguments.get("type") or ""
    inputs = [arguments.get(name) for name in ("path", "table", "directory", "nodes", "relationships")]
    label = names if isinstance(names, str) else ":".join(names)
    parts = sorted(set(_named(inputs, label))) or [(label, _FRAME)]  # columns have no argument among these
    if any(place == _FRAME for _, place in parts) and not arguments.get("update"):
        return ""
    name = ", ".join(f"{label}={place}" if label else place for label, place in parts)
    ends = [_end_label(arguments.get(side)) for side in ("source", "target")]
    return f"{name} from {ends[0] or 'any'} to {ends[1] or 'any'}" if name.endswith(_FRAME) and any(ends) else name


def _end_label(end: object) -> str:
    """Return the label in ``COLUMN:LABEL`` or (label, key, column). Frames of one type differ in nothing else."""
    match end:
        case str() if ":" in end:
            return end.rpartition(":")[2]
        case (str(label), _, _):
            return label
        case _:
            return ""


def _named(given: Any, label: str) -> Iterator[tuple[str, str]]:
    """Yield the label and the place of each input."""
    if isinstance(given, str | os.PathLike):
        path = os.fspath(given)
        yield label, without_password(path) if is_url(path) else portable_path(path)
    elif isinstance(given, Mapping):
        for name, group in given.items():
            yield from _named(group, name)
    elif isinstance(given, Sequence):
        for item in given:
            yield from _named(item, label)
    elif given is not None:
        yield label, _FRAME


def portable_path(path: str) -> str:
    """Return a name for a file that means the same in another process, which ``/dev/stdin`` does not."""
    name = os.path.abspath(path)
    return os.path.realpath(name) if name.startswith(("/dev/", "/proc/")) else name
