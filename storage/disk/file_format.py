"""Reporting of unsupported format versions. Every file records the version of its format."""

from __future__ import annotations

from typing import Any

from memoradb.core.errors import ForeignDirectory


def other_format(path: str, found: Any, known: int) -> ForeignDirectory:
    """Build the error for a file whose format version is ``found`` instead of ``known``."""
    return ForeignDirectory(
        f"{path} has format {found}; this version of MemoraDB reads {known}.",
        hint="Upgrade MemoraDB here, or open it with the version that wrote it.",
    )
