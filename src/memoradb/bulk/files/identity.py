"""Fingerprint input files, so that a resumed import can recognise them.

An import is identified by its parsing options, and by the names, sizes and samples of its files.
"""

from __future__ import annotations

import os
from typing import Final

from memoradb.core.codec import digest
from memoradb.core.errors import ArgumentError

from .blocks import READ_ERRORS, open_file, size_of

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
