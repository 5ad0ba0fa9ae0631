"""The operator for LOAD CSV."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import Column, ListColumn
from memoradb.core.errors import TypeMismatch
from memoradb.core.semantics import type_name

from ...kernels.compile import compile_expression
from ...plan.expr import Expr
from ...plan.printer import show, show_variable
from ..runtime.context import Context
from ..runtime.operator import Frame, Operator
from ..runtime.traversal import unweighted
from .csv_rows import CsvRows
from .import_directory import open_source


class LoadCsv(Operator):
    """Extend each input row with every row of the file that ``source`` names."""

    input: Operator
    source: Expr
    variable: str
    headers: bool
    terminator: str | None
    place: str | None = None

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        source = compile_expression(self.source)
        for batch in unweighted(context.batches(self.input, frame), context):
            for i in range(batch.length):
                url = source(batch.slice(i, i + 1), context).item(0)
                if not isinstance(url, str):
                    raise TypeMismatch(f"LOAD CSV takes the name of a file, not {type_name(url)}.")
                with open_source(context, url) as file:
                    for rows, lines in CsvRows(url, self.headers, self.terminator).blocks(file):
                        for start in range(0, len(rows), context.rows_max):
                            end = start + context.rows_max
                            made: dict[str, Column] = {self.variable: ListColumn(some := rows[start:end])}
                            if self.place is not None:
                                made[self.place] = ListColumn([[url, line] for line in lines[start:end]])
                            yield batch.take(np.full(len(some), i, np.int64)).with_columns(made)

    def describe(self) -> str:
        return f"{show(self.source)} AS {show_variable(self.variable)}"
