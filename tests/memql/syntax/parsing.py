"""Parse a standalone expression, for the syntax tests."""

from memoradb.core.errors import MemQLSyntaxError
from memoradb.core.spans import Span
from memoradb.memql.syntax import ast
from memoradb.memql.syntax.ast_expr import Expression
from memoradb.memql.syntax.parser import parse


def parse_expression(text: str) -> Expression:
    """Parse ``text`` as the only item of a RETURN clause."""
    statement = parse(f"RETURN {text}")
    body = statement.body
    if isinstance(body, ast.SingleQuery) and len(body.clauses) == 1 and isinstance(body.clauses[0], ast.Return):
        projection = body.clauses[0].projection
        if len(projection.items) == 1 and not (projection.star or projection.distinct or projection.order_by):
            return projection.items[0].expression
    raise MemQLSyntaxError("This is more than one expression.", span=Span(0, len(text)))
