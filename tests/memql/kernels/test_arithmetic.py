"""Which operands the arithmetic kernels take, and the types of their results."""

from math import inf

import pytest

from memoradb.core.columnar.columns import lift
from memoradb.memql.kernels.arithmetic import arithmetic_kernel


@pytest.mark.parametrize(
    ("x", "name", "y", "result"),
    [(7, "/", 2, 3), (7.0, "/", 2, 3.5), (7, "/", 2.0, 3.5), (2, "^", 3, 8.0), (1.0, "/", 0.0, inf)],
)
def test_only_two_integers_give_an_integer_and_a_power_never_does(x, name, y, result):
    found = arithmetic_kernel(name)(lift([x]), lift([y]))
    assert (found.kind, found.values()) == (lift([result]).kind, [result])
