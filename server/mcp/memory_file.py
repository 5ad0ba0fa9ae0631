"""Import the file in which MCP's reference memory server kept a user's graph. The file is only read."""

from __future__ import annotations

from pathlib import Path

from memoradb.exchange.formats.documents import Reading
from memoradb.exchange.importing import Import

from ..session import Access


def import_file(name: str, access: Access) -> str:
    """Add what the store has never held, and describe what could not be read.

    As for the reference server, a missing or empty file is an empty graph.
    """
    path, reading = Path(name), Reading()
    if not path.is_absolute():
        return f"{name} is relative to the reference server's own folder, so give its full path"
    try:
        if path.exists() and path.read_bytes().strip():
            Import(access, reading, lambda *_: None).run(path)
    except OSError as error:
        return f"{name}: {error.strerror}"
    return "; ".join(f"{what} ({', '.join(remark.examples)})" for what, remark in reading.report.failed.items())
