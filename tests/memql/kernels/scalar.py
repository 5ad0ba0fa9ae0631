"""The scalar semantics that kernels are compared with."""

from memoradb.core.columnar.columns import Column
from memoradb.memql.functions.registry import lookup
from memoradb.memql.kernels.compile import apply_scalar


def law(name: str, *columns: Column) -> list:
    definition = lookup(name)
    assert definition is not None
    return list(apply_scalar(definition, list(columns), len(columns[0]), None).values())  # pyright: ignore[reportArgumentType]
