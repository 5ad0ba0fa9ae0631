"""Compares each statement with its other spellings, its plans without each rule, its draft and its compiled form.

Between these statements, it runs others on graphs of several sizes, and judges their growth.

Times are noisy, so a suspect is measured again and counts with its least time. A seed determines the statements, but
not the findings.
"""

from __future__ import annotations

import gc
import itertools
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final, NamedTuple

import memoradb

from ..campaign import Report, Settings, is_over
from ..oracles.agreement import Finding
from ..oracles.steps import Steps
from ..script import Script
from ..strategies.drawing import RandomDraw
from ..strategies.queries import Query
from . import forum, history
from .conditions import PLAIN, WHOLE_SET, Sample
from .costly_names import costly_name_spellings
from .growth import SIZES, STEP, Cost, GrowthTrial
from .loads import SETUP, load_spellings
from .questions import COLLECTED, Question
from .stopwatch import FLOOR_MS, Stopwatch, Timing, Way

CLIFF: Final = 10
"""The ratio of two times from which the slower is reported. Identical runs differ by up to 2.6 times."""

MATCHES_MAX: Final = 100_000
"""A question whose anchor leads to more matches is not ordinary."""

SPELLINGS_EVERY, LOADS_EVERY = 4, 40
"""Planning some 25 spellings takes most of the time, so only some statements get them, and fewer still are loads."""

COSTLY_NAMES_EVERY: Final = 19
"""One statement of this many has a costly name behind a subquery. A prime, so that it rarely displaces the others."""

GROWTH_EVERY: Final = 20
"""After this many statements, one is judged by its growth."""

ACCEPTED: Final = (WHOLE_SET, COLLECTED)
"""The spellings that the manual's page on tuning lists as slow. Their cliffs are counted, but are no findings."""

COMPILED: Final = "compiled"
DRAFT: Final = "as a draft"
RESTARTED: Final = "after a stopped draft"


class Cliff(NamedTuple):
    """The names of two ways to run a statement, and the ratio of their times."""

    slow: str
    quick: str
    ratio: float

    @property
    def cause(self) -> str:
        """The way that differs from the plain one."""
        return f"slower than {self.quick}" if self.slow == PLAIN else self.slow


@dataclass
class CostReport(Report):
    """The findings of the campaign, which has one for each cause, and the number of its cliffs."""

    worst: list[float] = field(default_factory=list)
    """For each statement that ran in all spellings, the ratio of its worst to its best, without accepted ones."""
    cliffs: list[Cliff] = field(default_factory=list)
    accepted: Counter[str] = field(default_factory=Counter)
    grown: int = 0
    """The number of statements that were judged by their growth."""
    too_steep: Counter[str] = field(default_factory=Counter)
    """How often each cause made time or memory grow too fast."""

    def text(self, coverage: bool = True) -> str:
        """Format the report for the terminal."""
        tally, over = self.tally, sum(ratio > CLIFF for ratio in self.worst)
        lines = [
            f"{self.name}, seed {self.seed}: {tally.queries} queries in {self.seconds:.0f} s, "
            f"{tally.comparisons} comparisons.",
            f"{len(self.worst)} of them ran in all their spellings, and {over} had one that took over {CLIFF} times "
            f"as long as the best. The greatest ratio is {max(self.worst, default=1):.1f}.",
            f"{self.grown} more ran on a graph and on one {STEP} times as large.",
        ]
        causes = Counter(cliff.cause for cliff in self.cliffs)
        for title, counts in (
            ("Cliffs", causes),
            ("Known, and listed in the manual's page on tuning", self.accepted),
            ("Growing too fast", self.too_steep),
        ):
            if counts:
                lines.append(f"{title}: {'; '.join(f'{count} {cause}' for cause, count in counts.most_common())}.")
        for number, (script, finding) in enumerate(self.findings):
            shown = f"{finding.what} Saved as {self.saved[number]}." if self.saved else f"\n{script.text()}"
            lines.append(f"\nFOUND by {finding.oracle}: {shown}")
        lines.append(f"{len(self.findings)} findings." if self.findings else "Nothing found.")
        return "\n".join(lines)


class _Trial:
    """The ways of one statement, and their times."""

    def __init__(self, spellings: Mapping[str, Query], stopwatch: Stopwatch) -> None:
        self._stopwatch, self._spellings = stopwatch, list(spellings)
        self.ways = {name: Way(query) for name, query in spellings.items()}
        self.timings = {name: stopwatch.measure(way) for name, way in self.ways.items()}
        plain, self._switched = spellings[PLAIN], list[str]()
        if not plain.writes:
            rules = self.timings[PLAIN].plan.rules if self.timings[PLAIN].ms > FLOOR_MS else ()
            self._switched = [self._add(f"without {rule}", Way(plain, (rule,))) for rule in dict.fromkeys(rules)]
            self._add(COMPILED, Way(plain, is_compiled=True))
            for name, way in ((DRAFT, Way(plain, draft="whole")), (RESTARTED, Way(plain, draft="stopped"))):
                if (timing := stopwatch.measure_draft(way)) is not None:
                    self.ways[name], self.timings[name] = way, timing
        for name in dict.fromkeys(name for cliff in self.cliffs() for name in (cliff.slow, cliff.quick)):
            way = self.ways[name]
            again = (stopwatch.measure_draft(way) if way.draft else stopwatch.measure(way)) or self.timings[name]
            self.timings[name] = min(self.timings[name], again, key=lambda timing: timing.ms)

    def _add(self, name: str, way: Way) -> str:
        self.ways[name], self.timings[name] = way, self._stopwatch.measure(way)
        return name

    def _compared(self, slow: str, quick: str) -> Cliff:
        return Cliff(slow, quick, self.timings[slow].ms / max(FLOOR_MS, self.timings[quick].ms))

    def spellings(self) -> list[Cliff]:
        """Compare each spelling with the best."""
        best = min(self._spellings, key=lambda name: self.timings[name].ms)
        return [self._compared(name, best) for name in self._spellings]

    def cliffs(self) -> list[Cliff]:
        """Return the comparisons in which a way loses badly. If the plain spelling does, the others add nothing."""
        spellings = self.spellings()
        pairs = spellings[:1] if spellings[0].ratio > CLIFF else spellings
        pairs += [self._compared(PLAIN, name) for name in self._switched]
        pairs += [self._compared(name, PLAIN) for name in (COMPILED, DRAFT, RESTARTED) if name in self.ways]
        return [pair for pair in pairs if pair.ratio > CLIFF]


def _disagreeing(timings: Mapping[str, Timing]) -> tuple[str, str] | None:
    """Return two ways that have finished with different answers, if there are any."""
    finished = [name for name, timing in timings.items() if timing.answer is not None]
    return next(((name, finished[0]) for name in finished if timings[name].answer != timings[finished[0]].answer), None)


def cost(settings: Settings, scale: float = 1.0, clock: Callable[[], float] = time.thread_time) -> CostReport:
    """Run the campaign on a forum of 50,000 nodes, or on ``scale`` times as many."""
    report = CostReport("cost", settings.seed)
    histories = [history.statements(forum.scaled(size, scale)) for size in SIZES]
    with _built(forum.statements(scale)) as database, ExitStack() as stack:
        stopwatch = Stopwatch(database, clock)
        stopwatches = [Stopwatch(stack.enter_context(_built(graph)), clock) for graph in histories]
        for spellings in itertools.islice(_statements(database, settings.seed, scale), settings.iterations):
            if is_over(settings, report):
                break
            _judge(_Trial(spellings, stopwatch), settings, report, scale)
            if report.tally.queries % GROWTH_EVERY == 0:
                read = history.draw_read(RandomDraw(f"growth/{settings.seed}/{report.grown}"))
                trial = GrowthTrial(read.spellings(), stopwatches)
                _judge_growth(trial, settings, report, histories[trial.larger])
    report.timed()
    return report


@contextmanager
def _built(statements: Sequence[str]) -> Iterator[memoradb.Database]:
    with memoradb.open(None) as database:
        for statement in statements:
            database.execute(statement)
        database.storage.maintenance.settle()
        gc.collect()  # or a collection of what the load has left would be charged to a statement
        yield database


def _sampler(database: memoradb.Database, scale: float) -> Sample:
    @cache
    def sample(label: str, percent: int) -> Mapping[str, Any]:
        number = int(forum.scaled(forum.LABELS[label].nodes, scale) ** (percent / 100)) - 1
        return database.execute(f"MATCH (n:{label} {{id: $id}}) RETURN properties(n)", {"id": number}).rows[0][0]

    return sample


def _statements(database: memoradb.Database, seed: int, scale: float) -> Iterator[dict[str, Query]]:
    """Yield the spellings of each statement. Most have only the plain one."""
    sample = _sampler(database, scale)
    for number in itertools.count(1):
        draw = RandomDraw(f"cost/{seed}/{number}")
        if number % LOADS_EVERY == 0:
            yield load_spellings(draw, scale)
            continue
        if number % COSTLY_NAMES_EVERY == 0:
            yield costly_name_spellings(draw, sample)
            continue
        question = Question(draw, sample)
        size = question.size(MATCHES_MAX)
        if 0 < database.execute(size.text, size.parameters).rows[0][0] < MATCHES_MAX:
            spellings = question.spellings()
            yield spellings if number % SPELLINGS_EVERY == 1 else {PLAIN: spellings[PLAIN]}


def _is_accepted(cliff: Cliff) -> bool:
    return cliff.slow.endswith(ACCEPTED)


def _judge(trial: _Trial, settings: Settings, report: CostReport, scale: float) -> None:
    def found(oracle: str, what: str, slow: str, quick: str) -> None:
        finding = Finding(oracle, what, _described(quick, trial.timings[quick]), _described(slow, trial.timings[slow]))
        graph = SETUP if trial.ways[slow].query.writes else forum.statements(scale)
        _add(_script(trial.ways[slow], trial.ways[quick], finding, graph), finding, settings, report)

    report.tally.queries += 1
    report.tally.comparisons += len(trial.ways) - 1
    if len(spellings := trial.spellings()) > 1:
        report.worst.append(max(1.0, *(pair.ratio for pair in spellings if not _is_accepted(pair))))
    if names := _disagreeing(trial.timings):
        found("rows", f"`{names[0]}` has another answer than `{names[1]}`.", *names)
    for cliff in trial.cliffs():
        if _is_accepted(cliff):
            report.accepted[cliff.cause] += 1
            continue
        if all(earlier.cause != cliff.cause for earlier in report.cliffs):
            what = f"`{cliff.slow}` takes {cliff.ratio:.0f} times as long as `{cliff.quick}`."
            found("cost", what, cliff.slow, cliff.quick)
        report.cliffs.append(cliff)


def _judge_growth(trial: GrowthTrial, settings: Settings, report: CostReport, graph: Sequence[str]) -> None:
    def described(name: str) -> str:
        costs = f"{_cost_text(trial.small[name])}, then {_cost_text(trial.large[name])}"
        return f"{name}: {costs}\n{trial.large[name].timing.plan_text}"

    def found(oracle: str, what: str, slow: str, quick: str) -> None:
        finding = Finding(oracle, what, described(quick), described(slow))
        _add(_script(trial.ways[slow], trial.ways[quick], finding, graph), finding, settings, report)

    report.grown += 1
    if names := _disagreeing({name: cost.timing for name, cost in trial.large.items()}):
        found("rows", f"`{names[0]}` has another answer than `{names[1]}`.", *names)
    for excess in trial.excesses():
        cause = f"{excess.resource} of {excess.name}"
        if cause not in report.too_steep:
            what = (
                f"`{excess.name}` takes {excess.growth:.0f} times the {excess.resource} on a graph {STEP} times as "
                f"large, where {excess.allowed:.0f} times would do."
            )
            found("growth", what, excess.name, excess.best)
        report.too_steep[cause] += 1


def _add(script: Script, finding: Finding, settings: Settings, report: CostReport) -> None:
    settings.announce(f"{report.timed().seconds:.0f} s: FOUND by {finding.oracle}: {finding.what}")
    report.add(script, finding, settings.save_dir)


def _cost_text(cost: Cost) -> str:
    return f"{cost.timing.ms:.1f} ms and {cost.peak_bytes / 1e6:.1f} MB"


def _described(name: str, timing: Timing) -> str:
    return f"{name}: {timing.ms:.1f} ms\n{timing.plan_text}"


def _script(slow: Way, quick: Way, finding: Finding, graph: Sequence[str]) -> Script:
    """Return a script that builds the graph and runs both statements, with their plans as comments."""
    query = Query(slow.query.text, quick.query.parameters | slow.query.parameters, slow.query.writes)
    steps = Steps(
        before_graph=tuple(graph),
        after=() if query.writes or quick.query.text == query.text else (quick.query.text,),
    )
    comments = {
        "oracle": f"{finding.oracle}: {finding.what}",
        "expected": f"{quick.query.text}\n{finding.expected}",
        "found": finding.found,
        "to see it": "memoradb shell --data NEW_DIRECTORY < FILE",
    }
    return Script("", query, comments, steps)
