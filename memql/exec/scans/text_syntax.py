"""The notification about Lucene's operators that a full-text search takes as text."""

from __future__ import annotations

from memoradb.storage.view import IndexDefinition, TextQuery

from ...notifications import NotificationKind
from ..runtime.context import Context


def explain_syntax(context: Context, index: IndexDefinition, query: TextQuery) -> None:
    """Notify the caller of what a query does not read as an operator, once for each index in a statement."""
    if query.mode == "plain" or query.text.isalnum():
        return
    reading = context.view.text_reader(index.name).reading(query)
    if reading.remark is not None:
        context.notify(NotificationKind.OPERATOR_READ_AS_TEXT, reading.remark, index.name, reading.is_likely_mistake)
