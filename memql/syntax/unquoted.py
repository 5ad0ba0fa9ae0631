"""Recognise a stored name that a statement spells without the backticks that it needs, as in ``o.Order Date``."""

from __future__ import annotations

import re
from collections.abc import Iterable

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.spans import Span

from .print_expressions import print_map_key
from .quoting import NAME_MAX, shown_name


def backticks_hint(text: str, span: Span, names: Iterable[str]) -> str | None:
    """Return a hint if one of ``names`` stands unquoted at ``span``, or directly before it.

    >>> backticks_hint("RETURN o.Order Date", Span(15, 19), ["Order", "Order Date"])
    'Write the stored name with backticks: `Order Date`.'
    """
    offset = max(0, span.start - NAME_MAX)
    nearby = text[offset : span.start + NAME_MAX]
    folded = nearby.lower()
    spelt: list[str] = []
    for name in names:
        check_cancelled()
        if not name.strip() or name.isidentifier() or name.lower() not in folded:
            continue
        # A key follows a dot, or begins an entry of a map. A label or type follows a colon or a bar.
        quoted = rf"""['"]?{re.escape(name)}(?!\w)['"]?"""
        pattern = rf"(?:\.{quoted}|[{{,]\s*{quoted}(?=\s*:)|[:|]{quoted})\s*"
        for found in re.finditer(pattern, nearby, re.IGNORECASE):
            if offset + found.start() < span.end and span.start <= offset + found.end():
                spelt.append(name)
    if not spelt:
        return None
    return f"Write the stored name with backticks: {shown_name(print_map_key(max(spelt, key=len)))}."
