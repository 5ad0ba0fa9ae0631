"""The counts of SKIP and LIMIT."""

import pytest

from memoradb.core.errors import MemQLSyntaxError
from memoradb.memql.exec.runtime.operator import Frame
from memoradb.memql.exec.runtime.row_count import row_count
from memoradb.memql.plan.expr import Literal
from tests.memql.exec.simple_graph import a_context


@pytest.mark.parametrize(("count", "message"), [(1.0, "a whole number"), (True, "a whole number"), (-1, "0 or more")])
def test_a_count_must_be_a_natural_number(count, message):
    with pytest.raises(MemQLSyntaxError, match=f"LIMIT takes {message}"):
        row_count(Literal(count), Frame.top(), a_context(None), "LIMIT")
