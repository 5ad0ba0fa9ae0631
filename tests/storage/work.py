"""Counts calls, for tests of cost that must not depend on timing."""

import sys


def calls_to(function, run, *arguments):
    """Count how often ``run(*arguments)`` calls a Python function, or a built-in method like ``np.ndarray.take``."""
    code, total = getattr(function, "__code__", None), 0

    def count(frame, event, callee):
        nonlocal total
        if code is None:
            total += event == "c_call" and callee.__qualname__ == function.__qualname__
        else:
            total += event == "call" and frame.f_code is code

    before = sys.getprofile()
    sys.setprofile(count)
    try:
        run(*arguments)
    finally:
        sys.setprofile(before)
    return total
