"""Searching files for what should have left them."""

from contextlib import suppress
from pathlib import Path

from memoradb.core.encoding.codec import zstd

FRAME = b"\x28\xb5\x2f\xfd"


def readings(data):
    """Yield the bytes themselves, and what every zstd frame among them holds, however deeply nested."""
    yield data
    at = data.find(FRAME)
    while at >= 0:
        with suppress(zstd.ZstdError):
            yield from readings(zstd.ZstdDecompressor().decompress(data[at:]))
        at = data.find(FRAME, at + 1)


def files_of(place):
    """Return the contents of all files by path, of a folder or of a disk in memory."""
    if not isinstance(place, str | Path):
        return place.files()
    while True:
        with suppress(FileNotFoundError):  # an open store has renamed a file, so list again to find its new name
            return {str(file): file.read_bytes() for file in Path(place).rglob("*") if file.is_file()}


def traces(place, markers):
    """Return the files that hold one of the markers, which are text in any case, or bytes."""
    texts = [marker.lower().encode() for marker in markers if isinstance(marker, str)]
    exact = [marker for marker in markers if isinstance(marker, bytes)]

    def holds(data):
        lower = data.lower()
        return any(text in lower for text in texts) or any(raw in data for raw in exact)

    return sorted(path for path, data in files_of(place).items() if any(map(holds, readings(data))))
