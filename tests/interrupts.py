"""Send Ctrl-C at a chosen point of some work.

CPython runs a signal's handler when a function starts and after a C function returns. These are the points.
"""

import gc
import signal
import sys
from itertools import count


def is_opportunity(event, function):
    """Return whether a handler can run at an event of ``sys.setprofile``."""
    # Newer versions also report the call with which ``with`` begins, but run no handler between it and the block.
    return event == "call" or (event == "c_return" and function.__name__ != "__enter__")


def interrupted(work, point):
    """Run ``work`` with a signal at its ``point``-th opportunity. Return False if it has fewer."""
    passed, ignored, hook = count(), [], sys.unraisablehook

    def watch(frame, event, function):
        if is_opportunity(event, function) and next(passed) == point:
            signal.raise_signal(signal.SIGINT)

    sys.unraisablehook = lambda raised: ignored.append(raised.exc_type)  # Python ignores what a destructor raises
    collects = gc.isenabled()
    gc.disable()  # the finalizers of earlier garbage would shift the points
    try:
        sys.setprofile(watch)
        try:
            work()
        finally:
            sys.setprofile(None)
    except KeyboardInterrupt:
        return True
    finally:
        sys.unraisablehook = hook
        if collects:
            gc.enable()
    assert KeyboardInterrupt in ignored or next(passed) <= point, "the signal was lost"
    return KeyboardInterrupt in ignored
