"""Counts the work of a function, for tests of cost that must not depend on timing."""

import gc
import sys
import tracemalloc


def calls(run):
    total = 0

    def count(frame, event, result):
        nonlocal total
        total += event in ("call", "c_call")

    before, collects = sys.getprofile(), gc.isenabled()
    gc.disable()  # the finalizers of other tests' garbage would count
    sys.setprofile(count)
    try:
        run()
    finally:
        sys.setprofile(before)
        if collects:
            gc.enable()
    return total


def peak_bytes(run):
    tracemalloc.start()
    try:
        run()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def calls_and_bytes(run):
    """Count the calls, and add up the allocated bytes. Unlike the peak, their sum shows a copy made at each step."""
    count = 0
    allocated = 0
    held = 0

    def note(frame, event, result):
        nonlocal count, allocated, held
        count += event in ("call", "c_call")
        now, peak = tracemalloc.get_traced_memory()
        tracemalloc.reset_peak()
        if peak - held > 1_000:  # smaller amounts are frames and integers, which the calls stand for
            allocated += peak - held
        held = now

    before = sys.getprofile()
    tracemalloc.start()
    sys.setprofile(note)
    try:
        run()
    finally:
        sys.setprofile(before)
        tracemalloc.stop()
    return count, allocated
