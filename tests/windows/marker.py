"""A word that tests store, and the search for it in files."""

from pathlib import Path

try:
    from compression import zstd
except ImportError:
    from backports import zstd

from memoradb.core.codec import ZSTD_MAGIC

MARKER = "quokkazebra"


def files_with_marker(folder: Path) -> list[Path]:
    """Return the files that have the marker, plain or compressed."""
    return [file for file in folder.rglob("*") if file.is_file() and _has_marker(file.read_bytes())]


def _has_marker(data: bytes) -> bool:
    if MARKER.encode() in data:
        return True
    start = -1
    while (start := data.find(ZSTD_MAGIC, start + 1)) >= 0:
        try:
            if _has_marker(zstd.ZstdDecompressor().decompress(data[start:])):
                return True
        except zstd.ZstdError:
            continue
    return False
