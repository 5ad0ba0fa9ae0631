"""Recognise the row of totals that a spreadsheet has below its table. A shop may be named Total too."""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Iterable
from typing import Any, Final

from memoradb.core.text.csv_records import Dialect, Record, records

from ...files.text_blocks import Block
from ..table import Batch
from .layout import decoded

_TOTAL: Final = re.compile(rb'[\s,;|"]*\**(?:grand )?(?:totals?|summ?[ae]?|gesamt)[*": ]*[,;\t|]', re.IGNORECASE)
_PARTS_MIN: Final = 2
"""One row that equals the next is no sign of a sum."""


def named_total(block: Block, dialect: Dialect) -> Record | None:
    """Return the last line of a block, if it is a whole row that is named like a total."""
    end = len(block.data)
    while block.data[end - 1 : end].isspace():
        end -= 1
    start = block.data.rfind(b"\n", 0, end) + 1
    if not _TOTAL.match(block.data, start) or (
        dialect.quote and block.data.count(dialect.quote.encode(), 0, start) % 2
    ):
        return None
    record = next(records(decoded(block.data[start:end]), dialect, block.line + block.data.count(b"\n", 0, start)))
    return None if record.error else record


def ends_with_sums(batches: Iterable[Batch]) -> bool:
    """Return whether the last value of each column is the sum of the others, and not all of them are zero."""
    sums: dict[int, Any] = defaultdict(int)
    last: dict[int, Any] = {}
    rows = 0
    for batch in (batch for batch in batches if batch.count):
        rows += batch.count
        for place, column in batch.values.items():
            values: list[Any] = column.values()
            sums[place] += sum(filter(None, values))
            last[place] = values[-1] or 0
    are_equal = (
        sums[place] == 2 * total if type(total) is int else math.isclose(sums[place], 2 * total)
        for place, total in last.items()
    )
    return rows > _PARTS_MIN and any(last.values()) and all(are_equal)
