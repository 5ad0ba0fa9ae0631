"""Expressions for the values of each kind, at the borders of their encodings."""

EXPRESSIONS = [
    *("null", "true", "false", "0", "-16", "-17", "127", "128", "-128", "-129", "32768", "-32769", "2147483648"),
    *("9223372036854775807", "-9223372036854775808", "0.5", "-1.0 / 0", "1e308", "5e-324"),
    *("''", "'é😀\\u0000'", *(f"reduce(s = '', i IN range(1, {size}) | s + 'x')" for size in (15, 16, 256))),
    *("[]", "{}", "[1, [null, 'a', {`a b`: [1.5]}]]", "range(1, 300)", "[i IN range(1, 40) | i / 3.0]"),
    *(
        "date('0001-01-01')",
        "date('9999-12-31')",
        "localtime('23:59:59.999999999')",
        "time('00:00:00.000000001-18:00')",
    ),
    *(
        "localdatetime('1969-12-31T23:59:59.5')",
        "datetime('1969-12-31T23:59:59.5+05:30')",
        "datetime('2020-01-01T00:00Z')",
    ),
    *(f"datetime('2021-10-31T02:30+0{hours}:00[Europe/Berlin]')" for hours in (1, 2)),
    *("duration('P1Y-2DT-0.000000001S')", "duration('PT0S')"),
    *("point({x: 1, y: 2})", "point({x: 1, y: 2, z: -3.5})", "point({longitude: -179.5, latitude: 2})"),
]


def comparison(expression):
    """Return a statement that says whether the parameters ``a`` and ``b`` have the value of an expression."""
    return (
        f"WITH {expression} AS v RETURN all(x IN [$a, $b] WHERE valueType(x) = valueType(v) AND coalesce(x = v, true))"
    )
