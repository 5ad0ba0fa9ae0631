"""Every vectorised kernel either declines its input or agrees with scalar evaluation on every row."""

import math

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from memoradb.core.columnar.columns import Column, ConstantColumn, lift
from memoradb.core.errors import ArithmeticOverflow, MemQLError
from memoradb.core.temporal.datetimes import Date
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN
from memoradb.memql.functions.registry import lookup
from memoradb.memql.kernels import compare, numeric, strings
from memoradb.memql.kernels.arithmetic import arithmetic_kernel
from memoradb.memql.kernels.compile import apply_scalar
from tests.memql.kernels.strategies import coded, columns

pairs = st.integers(1, 6).flatmap(lambda n: st.tuples(columns(n), columns(n)))


def same(a, b) -> bool:
    if isinstance(a, float) and isinstance(b, float) and math.isnan(a):
        return math.isnan(b)
    return type(a) is type(b) and a == b


def assert_is_law(name: str, kernel, *operands: Column) -> None:
    definition = lookup(name)
    assert definition is not None
    try:
        expected = apply_scalar(definition, list(operands), len(operands[0]), None).values()  # pyright: ignore[reportArgumentType]
    except MemQLError:
        try:
            found = kernel(*operands)
        except MemQLError:
            return
        assert found is None, f"{name} is an error, and the kernel gives {found}"
        return
    found = kernel(*operands)
    if found is not None:
        assert len(found) == len(operands[0])
        assert all(map(same, found.values(), expected)), f"{name}{operands} is {expected}, not {found.values()}"


BINARY = {name: k for name, k in {**compare.KERNELS, **strings.KERNELS}.items() if name not in ("NOT",)}
UNARY = {"NOT": compare.KERNELS["NOT"], **{n: k for n, k in strings.KERNELS.items() if n.islower()}}
for unary in UNARY:
    BINARY.pop(unary, None)


@pytest.mark.parametrize("name", sorted(BINARY))
@given(pairs)
def test_a_binary_kernel_says_what_the_law_says(name, operands):
    assert_is_law(name, BINARY[name], *operands)


@pytest.mark.parametrize("name", sorted(UNARY))
@given(st.integers(1, 6).flatmap(columns))
def test_a_unary_kernel_says_what_the_law_says(name, operand):
    assert_is_law(name, UNARY[name], operand)


@pytest.mark.parametrize("name", sorted(numeric.KERNELS))
@given(st.integers(1, 6).flatmap(columns))
@example(lift([-0.0, -0.5, 0.5, -1.5, 2.5, None]))
@example(lift([INTEGER_MIN, 1]))
def test_a_numeric_kernel_says_what_the_law_says_even_of_signed_zeros(name, operand):
    assert_is_law(name, numeric.KERNELS[name], operand)
    definition = lookup(name)
    if definition and (found := numeric.KERNELS[name](operand)) is not None:
        law = apply_scalar(definition, [operand], len(operand), None)  # pyright: ignore[reportArgumentType]
        assert repr(found.values()) == repr(law.values())
    assert numeric.KERNELS[name](lift([1, None])) is not None and numeric.KERNELS[name](lift([1.5])) is not None


@pytest.mark.parametrize("name", ["+", "-", "*", "/", "%", "^"])
@given(pairs)
@example((lift([-0.0, 0.0, -8.0, -1e308]), lift([-1.0, -1.0, 0.5, 3.0])))
@example((lift([-2]), lift([INTEGER_MAX])))
@example((lift([-7, 7, -7, None]), lift([2, -2, -2, 0])))
@example((lift([-7, 7, 0]), lift([3, 0, None])))
@example((lift([-7.5, 0.0, math.inf, 1.0]), lift([2, 0, 1, 0])))
@example((lift([INTEGER_MAX, 1]), lift([1, 1])))
@example((lift([INTEGER_MIN, None]), ConstantColumn(-1, 2)))
@example((lift([1 << 32]), lift([1 << 31])))
def test_an_arithmetic_kernel_says_what_the_law_says_and_leaves_overflow_to_it(name, operands):
    assert_is_law(name, arithmetic_kernel(name), *operands)


@pytest.mark.parametrize(("name", "a", "b"), [("+", INTEGER_MAX, 1), ("-", INTEGER_MIN, 1), ("*", 1 << 62, 2)])
def test_an_overflow_in_one_row_of_many_is_an_error(name, a, b):
    rows = [1] * 99
    definition = lookup(name)
    assert definition is not None
    kernel = arithmetic_kernel(name)
    assert kernel is not None
    operands = [lift([*rows, a]), lift([*rows, b])]
    assert kernel(*operands) is None
    with pytest.raises(ArithmeticOverflow):
        apply_scalar(definition, operands, 100, None)  # pyright: ignore[reportArgumentType]


def test_kernels_do_serve_what_they_are_for():
    """Declining is always correct, so check that kernels accept the inputs that matter for speed."""
    numbers, more, names = lift([1, 2, None]), lift([1.5, 2.0, 3.0]), coded(["a", None, "b"])
    three = ConstantColumn(3, 3)
    for name in ("=", "<>", "<", "<=", ">", ">="):
        assert compare.KERNELS[name](numbers, three) is not None
        assert compare.KERNELS[name](numbers, more) is not None
        assert compare.KERNELS[name](names, ConstantColumn("a", 3)) is not None
    for name in ("STARTS WITH", "ENDS WITH", "CONTAINS", "=~"):
        assert strings.KERNELS[name](names, ConstantColumn("a", 3)) is not None
    for name in ("+", "-", "*", "/", "%"):
        kernel = arithmetic_kernel(name)
        assert kernel is not None and kernel(numbers, three) is not None
    days = lift([Date(1), None, Date(2)])
    for name in ("=", "<>", "<", "<=", ">", ">="):
        assert compare.KERNELS[name](days, ConstantColumn(Date(1), 3)) is not None
    assert compare.KERNELS["IN"](days, ConstantColumn([Date(1)], 3)) is not None
    assert compare.KERNELS["IN"](numbers, ConstantColumn([1, 2], 3)) is not None
    assert compare.KERNELS["IN"](names, ConstantColumn(["a"], 3)) is not None
    assert strings.KERNELS["tolower"](names) is not None


def test_an_infinite_power_has_the_sign_that_the_law_gives_it():
    assert_is_law("^", arithmetic_kernel("^"), lift([-0.0, 0.0, 2.0]), ConstantColumn(-1, 3))


@pytest.mark.parametrize("exponent", [2, -3, 0.5, 1.7])
def test_powers_stay_in_the_kernel_and_agree_to_the_last_bit(exponent):
    for bases in ([i / 7 for i in range(1, 2_000)], list(range(1, 2_000))):
        found = arithmetic_kernel("^")(lift(bases), ConstantColumn(exponent, len(bases)))
        assert found.values() == [math.pow(base, exponent) for base in bases]


@pytest.mark.parametrize("decimals", [0, 1, 2, 6, 15, 22])
def test_rounding_to_decimals_stays_in_the_kernel_and_agrees_around_ties(decimals):
    ties = [float(f"{i**5}5e-{decimals + 1}") for i in range(-200, 200)]
    near = [math.nextafter(tie, side) for tie in ties for side in (-math.inf, math.inf)]
    others = [i / 7 for i in range(-200, 200)] + [1.005, 2.675, -1e-30, 1e308, math.inf, math.nan, None]
    column = lift(ties + near + others)
    operands = [column, ConstantColumn(decimals, len(column))]
    law = apply_scalar(lookup("round"), operands, len(column), None)
    assert list(map(repr, numeric.KERNELS["round"](*operands).values())) == list(map(repr, law.values()))
    assert numeric.KERNELS["round"](*operands, ConstantColumn("UP", len(column))) is None
