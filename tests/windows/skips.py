"""Marks for tests that cannot run on Windows or under Wine, and a plugin that makes each skip name one of the two."""

import ctypes
import sys

import pytest

IS_WINDOWS = sys.platform == "win32"
IS_WINE = IS_WINDOWS and hasattr(ctypes.CDLL("ntdll"), "wine_get_version")


def not_on_windows(reason: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(IS_WINDOWS, reason=f"Windows: {reason}")


def not_under_wine(reason: str) -> pytest.MarkDecorator:
    return pytest.mark.skipif(IS_WINE, reason=f"Wine: {reason}")


def skip_under_wine(reason: str) -> None:
    if IS_WINE:
        pytest.skip(f"Wine: {reason}")


needs_symlinks = not_under_wine("it makes no symbolic links")


def _explained(report):
    if report.skipped and not hasattr(report, "wasxfail"):
        path, line, reason = report.longrepr
        if reason.startswith("Skipped: could not import"):
            report.longrepr = (path, line, f"Wine: not installed there; {reason.removeprefix('Skipped: ')}")
        elif "Windows" not in reason and "Wine" not in reason:
            report.outcome, report.longrepr = "failed", f"{reason}. Say whether Windows or Wine is the reason."
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _explained((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return _explained((yield))
