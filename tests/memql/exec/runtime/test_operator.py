"""The columns that operators declare to read and bind."""

from memoradb.memql.exec.paths.intersect import Intersect, Leg
from memoradb.memql.exec.rows.project import Project
from memoradb.memql.exec.runtime.operator import ColumnUse
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from memoradb.memql.plan.expr import Variable
from memoradb.storage.view import Direction


def test_a_column_that_is_left_out_is_neither_read_nor_bound():
    assert ColumnUse.of(("a", None), (None, "b")) == ColumnUse.of(("a",), ("b",))


def test_a_projection_does_not_bind_a_column_that_it_passes_on():
    assert Project(ArgumentScan(), (("a", Variable("a")), ("b", Variable("a")))).column_use.binds == {"b"}


def test_an_intersection_binds_only_the_relationships_that_it_shows():
    legs = Leg("a", "r", (), Direction.OUT, shown=True), Leg("b", "q", (), Direction.OUT)
    assert Intersect(ArgumentScan(), "c", legs).column_use.binds == {"c", "r"}
