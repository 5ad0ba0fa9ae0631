"""Run a query campaign one graph at a time, every second one with tiny thresholds."""

from collections.abc import Callable
from dataclasses import replace

from memoradb.fuzz import thresholds
from memoradb.fuzz.campaign import QUERIES_PER_GRAPH, Report, Settings
from memoradb.fuzz.examine import Tally


def assert_finds_nothing(campaign: Callable[[Settings], Report], settings: Settings) -> Tally:
    """Fail at the first graph with a finding. Return the counts of queries, rows, errors and spills."""
    total = Tally()
    for number, first in enumerate(range(0, settings.iterations, QUERIES_PER_GRAPH)):
        part = replace(settings, first=first, iterations=min(QUERIES_PER_GRAPH, settings.iterations - first))
        with thresholds.for_seed(settings.seed + number):
            report = campaign(part)
            assert not report.findings, report.text(coverage=False)
        total.queries += report.tally.queries
        total.with_rows += report.tally.with_rows
        total.errors += report.tally.errors
        total.spilled += report.tally.spilled
    return total
