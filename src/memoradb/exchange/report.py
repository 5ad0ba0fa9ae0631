"""What an import stored, skipped on purpose, and failed to read."""

from __future__ import annotations

from collections import Counter
from typing import Any, Final

import msgspec
from msgspec import Struct

from .advice import Advice
from .previewing import Summary

EXAMPLES_MAX: Final = 5
"""Number of examples kept for each remark."""


_UNCHANGED: Final = ("known", "forgotten")
"""The outcomes that leave a memory as it was."""


class Remark(Struct):
    """How often something happened, with the first examples."""

    count: int = 0
    examples: list[str] = []
    advice: Advice | None = None


class Remarks(dict[str, Remark]):
    """Remarks by their wording."""

    def total(self) -> int:
        """Return the number of all occurrences."""
        return sum(remark.count for remark in self.values())

    def add(self, what: str, example: str | None = None, count: int = 1, advice: Advice | None = None) -> None:
        """Count occurrences. The first advice stays."""
        if count:
            remark = self.setdefault(what, Remark())
            remark.count += count
            remark.advice = remark.advice or advice
            if example and example not in remark.examples and len(remark.examples) < EXAMPLES_MAX:
                remark.examples.append(example)


class Report:
    """The outcome of one import."""

    def __init__(self) -> None:
        self.read = Counter[str]()
        """Records by format."""
        self.memories = Counter[str](added=0, known=0, forgotten=0, ended=0)
        self.sources: list[str] = []
        """The ids of the sources that have memories."""
        self.skipped = Remarks()
        self.warnings = Remarks()
        self.failed = Remarks()
        self.hints = Remarks()
        """What is as it should be, but may surprise."""
        self.preview: Summary | None = None
        """How the input was read, if this is a dry run. All else is then what the import would report."""

    @property
    def has_changes(self) -> bool:
        """Whether any memory was stored or changed."""
        return self.preview is None and any(count for name, count in self.memories.items() if name not in _UNCHANGED)

    def to_builtins(self) -> dict[str, Any]:
        """Return the report as JSON values."""
        fields = {name: value for name, value in vars(self).items() if value is not None}
        return msgspec.to_builtins(fields)

    @property
    def exit_status(self) -> int:
        """0 if everything was read, 3 if a part was, and 1 if nothing was. Usage errors have 2."""
        return 0 if not self.failed else 3 if self.memories.total() else 1
