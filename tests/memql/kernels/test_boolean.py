"""Lenient evaluation of a predicate."""

from memoradb.memql.kernels.boolean import kept_or_failing
from memoradb.memql.kernels.compile import compile_predicate
from memoradb.memql.plan.expr import Variable
from tests.memql.exec.simple_graph import a_context, a_frame


def test_the_rows_that_fail_are_kept_with_those_that_pass():
    rows = a_frame(x=[False, "no boolean", None, True]).argument
    kept, has_failed = kept_or_failing(compile_predicate(Variable("x")), rows, a_context(None))
    assert kept.tolist() == [1, 3] and has_failed
