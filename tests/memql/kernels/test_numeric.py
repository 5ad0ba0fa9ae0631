"""Which precisions the kernel of ``round`` takes."""

import pytest

from memoradb.core.columnar.columns import ConstantColumn, lift
from memoradb.memql.kernels.numeric import KERNELS
from tests.memql.work import calls


@pytest.mark.parametrize("precision", [lift([1]), *(ConstantColumn(value, 1) for value in (None, 1.0, -1, 23))])
def test_a_varying_or_unusual_precision_is_left_to_the_scalar_function(precision):
    assert KERNELS["round"](lift([1.26]), precision) is None


@pytest.mark.parametrize(("precision", "result"), [((), 1.0), ((ConstantColumn(1, 1),), 1.3)])
def test_the_usual_precisions_stay_in_the_kernel(precision, result):
    assert KERNELS["round"](lift([1.26]), *precision).values() == [result]


def test_halves_are_rounded_to_whole_numbers_without_a_call_for_each():
    halves = lift([2.5] * 100)
    assert calls(lambda: KERNELS["round"](halves)) < 100
