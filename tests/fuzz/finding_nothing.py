"""Run a query campaign that must have no finding."""

from collections.abc import Callable

import pytest

from memoradb.fuzz import campaign
from memoradb.fuzz.campaign import Report, Settings
from memoradb.fuzz.examine import Tally


def assert_finds_nothing(run: Callable[[Settings], Report], settings: Settings) -> Tally:
    """Fail at the first finding, with its shrunk script. Return the campaign's totals."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(campaign, "FINDINGS_MAX", 1)
        report = run(settings)
    assert not report.findings, report.text(coverage=False)
    return report.tally
