"""Find the time limit of a large request before its parameters are decoded."""

from __future__ import annotations

import re
from contextlib import suppress
from itertools import islice
from typing import Any, Final

import msgspec

from .decoding import MALFORMED, WINDOW_BYTES

_TIMEOUT: Final = re.compile(rb'[{,]\s*("timeout_ms"\s*:\s*(\d{1,19}))(?=\s*[,}])')
_PARAMETERS: Final = re.compile(rb'[{,]\s*"parameters"\s*:\s*\{')

BRACES_MAX: Final = 32
"""Maximum closing braces at the end of a request that are tried as the end of its parameters."""

TRIES_MAX: Final = 8
"""Maximum occurrences of the name that are examined at each end of a request."""


def without_parameters(data: bytes) -> Any:
    """Decode JSON as if its first object named ``parameters`` were empty. Return None unless the rest is short.

    >>> without_parameters(b'{"a": {"parameters": {"m": {}}, "b": {}}, "id": 1}')
    {'a': {'parameters': {}, 'b': {}}, 'id': 1}
    """
    if start := _PARAMETERS.search(data, 0, WINDOW_BYTES):
        ends = data[max(start.end(), len(data) - WINDOW_BYTES) :].rsplit(b"}", BRACES_MAX)
        for first in range(1, len(ends)):
            with suppress(*MALFORMED):
                return msgspec.json.decode(b"}".join([data[: start.end()], *ends[first:]]))
    return None


def json_timeout(data: bytes) -> Any:
    """Return the top-level ``timeout_ms`` of a JSON object, if it is within a window of either end.

    >>> json_timeout(b'{"p": {"timeout_ms": 1}, "timeout_ms": 2}'), json_timeout(b'{"p": {"timeout_ms": 1}}')
    (2, None)
    """
    head, tail = data[:WINDOW_BYTES], data[-WINDOW_BYTES:]
    # One more brace completes the text only if the field is at the top level.
    texts = [b"{" + tail[found.start(1) :] for found in list(_TIMEOUT.finditer(tail))[-TRIES_MAX:]]
    texts += [head[: found.end()] + b"}" for found in islice(_TIMEOUT.finditer(head), TRIES_MAX)]
    for text in texts:
        with suppress(*MALFORMED):
            return msgspec.json.decode(text).get("timeout_ms")
    return None
