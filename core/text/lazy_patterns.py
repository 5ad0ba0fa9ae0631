"""Regular expressions that are compiled on first use. A first recall spent a tenth of its time on unused ones."""

from __future__ import annotations

import re
from typing import Any, cast


class _LazyPattern:
    def __init__(self, pattern: str, flags: int) -> None:
        self.pattern, self._flags = pattern, flags

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):  # copying and pickling look for such names, also before ``__init__``
            raise AttributeError(name)
        found = getattr(re.compile(self.pattern, self._flags), name)
        setattr(self, name, found)  # later calls go straight to the compiled pattern
        return found


def lazy_pattern(pattern: str, flags: int = 0) -> re.Pattern[str]:
    """Return what ``re.compile`` does, for a module's constant. Call its methods; the functions of ``re`` refuse it.

    >>> lazy_pattern("b+", re.IGNORECASE).findall("aBba")
    ['Bb']
    """
    return cast("re.Pattern[str]", _LazyPattern(pattern, flags))
