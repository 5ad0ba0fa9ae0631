"""Read and write calibrated costs as JSON, normally ``costs.json`` in the data directory.

{"format": 1, "unit": "ns", "costs": {"EXPAND_ROW_NS": 11.2, ...}, "python": "3.11.7", "machine": "x86_64"}
"""

from __future__ import annotations

import json
import platform
from collections.abc import Mapping
from typing import Any, Final

from memoradb.core.errors import ConfigurationError

from .constants import DEFAULT_COSTS

FILE: Final = "costs.json"
FORMAT: Final = 1
COST_MAX: Final = 1e9
"""The largest accepted cost, in nanoseconds."""


def to_json(costs: Mapping[str, float]) -> bytes:
    """Serialise ``costs`` together with the Python version and machine type."""
    table = {
        "format": FORMAT,
        "unit": "ns",
        "costs": {name: round(value, 2) for name, value in sorted(costs.items())},
        "python": platform.python_version(),
        "machine": platform.machine(),
    }
    return json.dumps(table, indent=1).encode() + b"\n"


def from_json(text: bytes, where: str) -> dict[str, float]:
    """Parse a cost table, ignoring names that this version does not know.

    Raises:
        ConfigurationError: the table is malformed, or a cost is not a number in the valid range.
    """
    try:
        table: Any = json.loads(text)
        costs: dict[Any, Any] = table["costs"]
        if table["format"] != FORMAT or not isinstance(costs, dict):
            raise ValueError(f"its format is {table['format']!r}")
    except (ValueError, KeyError, TypeError) as error:
        raise _refused(where, str(error)) from error
    for name, value in costs.items():
        if isinstance(value, bool) or not isinstance(value, (int, float)) or not 0 < value <= COST_MAX:
            raise _refused(where, f"{name} is {value!r}")
    known = DEFAULT_COSTS.by_name()
    return {name: float(value) for name, value in costs.items() if name in known}


def _refused(where: str, why: str) -> ConfigurationError:
    return ConfigurationError(
        f"{where} is no table of costs: {why}.", hint="Delete it, or re-create it with `memoradb calibrate`."
    )
