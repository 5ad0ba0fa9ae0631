"""Query fuzzing campaigns: ``quick`` uses Hypothesis, ``stress`` a seeded generator, ``regression`` saved scripts.

``tables`` is like ``stress``, with cases that are made for DuckDB or Spark to judge. ``imports`` compares a batch of
rows with the same rows one by one. ``paths`` is ``stress`` with only repeated patterns, on forests and cyclic graphs.
``sets`` is ``stress`` with only sets of neighbours, on graphs with hubs.
``guards`` puts values on which an expression fails outside the matches of its pattern and guards.
``loads`` checks that subqueries which write run in batches, with the effects of single rows.

A seed determines the cases and, apart from timings, the report. Each finding is announced and saved as a script at
once, and that script is replaced as the case shrinks.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ConfigurationError
from memoradb.core.extras import import_extra

from . import thresholds
from .examine import MODES, Tally, examine
from .oracles.agreement import Finding, Verdict
from .oracles.engine import Bench
from .oracles.loads import batched_load
from .oracles.on_tables import RAN
from .oracles.one_by_one import one_by_one
from .oracles.round_trip import encoded
from .script import Script, read_script, script_of
from .shrink import ATTEMPTS, Case, neighbours, shrink
from .strategies.drawing import Draw, RandomDraw
from .strategies.graphs import GraphSpec, generate_graph, generate_path_graph
from .strategies.guarded import generate_guarded_graph, generate_guarded_query
from .strategies.imports import generate_base, generate_import
from .strategies.loads import generate_load, generate_load_base
from .strategies.neighbour_sets import generate_hub_graph
from .strategies.queries import MIX, Generator, Query, generate_path_query, generate_query, generate_set_query
from .strategies.values import VALUES, generate_value

QUERIES_PER_GRAPH: Final = 20
REOPEN_EVERY: Final = 200
"""Number of cases between two runs of the ``reopen`` oracle, which costs as much as many queries."""

SETS_EVERY: Final = 9
"""In ``stress``, one graph of this many is for sets of neighbours. It is odd, so their other thresholds vary too."""

QUERIES_PER_EXPORT: Final = 60
ORDINARY_EVERY: Final = 8
"""In the ``tables`` campaign, one graph of this many comes with the ordinary mix of values and queries."""

GENERATED_PER_RUN_MAX: Final = 10
"""Ends a ``tables`` campaign in which nearly all queries are refused."""

FINDINGS_MAX: Final = 20
"""Number of findings after which a campaign stops, since further ones usually share a cause."""

NEVER_RAN_QUERIES_MIN: Final = 20
"""A brief summary of fewer queries does not list what never ran, which is nearly everything."""

_RARE: Final = frozenset({"reopen", "tables", "writes"})

REGRESSIONS: Final = Path(__file__).parent / "regressions"
"""The folder with scripts that reproduce past bugs."""


@dataclass(frozen=True)
class Settings:
    """The options of a campaign.

    ``smallest`` and ``largest`` bound the node count of a graph. ``timeout_seconds`` limits generating and shrinking.
    ``modes`` names the oracles to run. If ``save_dir`` is set, findings are saved there as scripts.
    ``engine`` is the address of a Spark Connect server, which the ``tables`` campaign then uses instead of DuckDB.
    ``interrupts`` gets the report so far before each case, and ends the campaign by returning True.
    ``announce`` gets a line when a finding is made, and another when it is shrunk.
    With ``varies_thresholds``, every second graph of ``stress`` and its variants has some tiny thresholds.
    """

    iterations: int = 200
    smallest: int = 2
    largest: int = 8
    timeout_seconds: float | None = None
    modes: Collection[str] = MODES
    save_dir: Path | None = None
    seed: int = 0
    engine: str | None = None
    interrupts: Callable[[Report], bool] = lambda _: False
    announce: Callable[[str], None] = lambda _: None
    varies_thresholds: bool = True

    def check(self) -> None:
        """Raise ConfigurationError if the size range is empty or a mode is unknown."""
        if not 0 <= self.smallest <= self.largest:
            raise ConfigurationError(f"Graphs of {self.smallest} to {self.largest} nodes: there are none.")
        unknown = set(self.modes) - set(MODES)
        if unknown:
            raise ConfigurationError(f"There is no mode `{min(unknown)}`.", hint=f"There are {', '.join(MODES)}.")


@dataclass
class Report:
    """The statistics and findings of a campaign."""

    name: str
    seed: int
    tally: Tally = field(default_factory=Tally)
    findings: list[tuple[Script, Finding]] = field(default_factory=list)
    saved: list[Path] = field(default_factory=list)
    seconds: float = 0.0
    started: float = field(default_factory=time.monotonic)

    def timed(self) -> Report:
        """Bring ``seconds`` up to date, and return the report."""
        self.seconds = time.monotonic() - self.started
        return self

    @property
    def rows_share(self) -> float:
        """The share of queries that return rows."""
        return self.tally.with_rows / max(self.tally.queries, 1)

    def text(self, coverage: bool = True) -> str:
        """Format the report for the terminal."""
        tally = self.tally
        parts = [f"{count} {verdict.value}" for verdict in Verdict if (count := tally.verdicts[verdict])]
        lines = [f"{self.name}, seed {self.seed}: {tally.queries} queries in {self.seconds:.0f} s"]
        if parts or not tally.on_tables:
            lines[0] += f", {tally.comparisons} comparisons; {100 * self.rows_share:.1f} % return rows, "
            lines[0] += f"{tally.errors} are errors, {tally.spilled} spilled"
            lines.append(f"Against the reference: {', '.join(parts) or 'nothing compared'}.")
        lines[0] += "."
        for title, counts in (
            ("On tables", tally.on_tables),
            ("Of those that ran", tally.of_those_run),
            ("Compiled at once", tally.compiled_runs),
        ):
            if counts:
                lines.append(f"{title}: {', '.join(f'{count} {what}' for what, count in counts.most_common())}.")
        if coverage and parts:
            lines.append(tally.coverage.text())
        if parts and (coverage or tally.queries >= NEVER_RAN_QUERIES_MIN):
            lines.append(tally.coverage.never_ran())
        for i, (script, finding) in enumerate(self.findings):
            where = f" (saved as {self.saved[i]})" if i < len(self.saved) else ""
            lines.append(f"\nFOUND by {finding.oracle}{where}:\n{script.text()}")
        lines.append(f"{len(self.findings)} findings." if self.findings else "Nothing found.")
        return "\n".join(lines)

    def add(self, script: Script, finding: Finding, save_dir: Path | None) -> None:
        """Record a finding, and save its script if ``save_dir`` is set."""
        self.findings.append((script, finding))
        if save_dir is not None:
            save_dir.mkdir(parents=True, exist_ok=True)
            path = save_dir / f"{finding.oracle}_{sha256(script.text().encode()).hexdigest()[:12]}.mql"
            path.write_text(script.text(), "utf-8")
            self.saved.append(path)

    def remove(self, position: int) -> None:
        """Forget a finding, and delete its script unless another finding has the same."""
        del self.findings[position]
        if self.saved and (path := self.saved.pop(position)) not in self.saved:
            path.unlink(missing_ok=True)

    def drop_duplicate(self) -> None:
        """Forget the last finding if an earlier one has the same script."""
        *earlier, last = (script.text() for script, _ in self.findings)
        if last in earlier:
            self.remove(-1)


def _must_stop(settings: Settings, report: Report) -> bool:
    """Return whether a campaign is interrupted or out of time."""
    is_late = settings.timeout_seconds is not None and report.timed().seconds > settings.timeout_seconds
    return settings.interrupts(report) or is_late


def is_over(settings: Settings, report: Report) -> bool:
    """Return whether a campaign takes no further case."""
    return _must_stop(settings, report) or len(report.findings) >= FINDINGS_MAX


class _Stopped(BaseException):
    """Ends generating or shrinking early. Hypothesis would take an ``Exception`` or ``SystemExit`` for a failure."""


# --- findings ----------------------------------------------------------------


def _announce(settings: Settings, report: Report, finding: Finding) -> None:
    settings.announce(f"{report.timed().seconds:.0f} s: FOUND by {finding.oracle}: {finding.what}")


def _record(settings: Settings, report: Report, graph: str, query: Query, finding: Finding) -> None:
    """Report a finding that cannot be shrunk."""
    _announce(settings, report, finding)
    report.add(script_of(graph, query, finding), finding, settings.save_dir)
    report.drop_duplicate()


def _record_and_shrink(
    settings: Settings, report: Report, case: Case, modes: Collection[str], finding: Finding
) -> None:
    """Report a finding, and then shrink it. No thresholds may be tiny at the call."""
    attempts = ATTEMPTS // 5 if finding.oracle == "tables" else ATTEMPTS  # each exports its graph
    reduction = _Reduction(settings, report, modes, case, finding, attempts)
    reduction.record()
    _announce(settings, report, finding)
    try:
        ending = "Shrunk" if reduction.run() else "Not shrunk, because it does not recur in a new database"
    except _Stopped:
        ending = "Shrinking was cut short"
    where = f"; saved as {report.saved[-1]}" if report.saved else ""
    settings.announce(f"{report.timed().seconds:.0f} s: {ending}{where}. The report follows at the end, or on Ctrl-C.")
    report.drop_duplicate()


@dataclass
class _Reduction:
    """The simplest failing case so far. It is also the report's last finding, so the campaign may end at any time."""

    settings: Settings
    report: Report
    modes: Collection[str]
    case: Case
    finding: Finding
    attempts_left: int

    def record(self) -> None:
        """Add the present case to the report."""
        script = script_of(self.case.graph.statement(), self.case.query, self.finding, self.case.tiny)
        self.report.add(script, self.finding, self.settings.save_dir)

    def run(self) -> bool:
        """Shrink the case, if possible to one that the shell can show. Return False if it does not fail again."""
        first = self.case
        if first.tiny:  # if statements were compiled at once, any oracle may have met a bug of the compiler
            self._try(replace(first, tiny=()), {*self.modes, "compiled"}, is_any_fault_kept=True)
        if not self._still_fails(self.case):
            return False
        shrink(self.case, self._still_fails)
        if (self.case.tiny or self.finding.steps is None) and "reference" in self.modes:
            # For a slightly different query, the planner may choose the faulty plan by itself.
            similar = neighbours(replace(self.case, graph=first.graph, tiny=()))
            if any(self._try(other, ("reference",), is_any_fault_kept=True) for other in similar):
                shrink(self.case, self._still_fails)
        return True

    def _still_fails(self, case: Case) -> bool:
        oracle = self.finding.oracle  # the others would only slow down each attempt
        return self._try(case, (oracle,) if oracle in MODES else self.modes)

    def _try(self, case: Case, modes: Collection[str], is_any_fault_kept: bool = False) -> bool:
        """Check a case in a new database. If it fails, let it replace the present one, and return True."""
        if not self.attempts_left or _must_stop(self.settings, self.report):
            raise _Stopped
        self.attempts_left -= 1
        graph = case.graph.statement()
        with thresholds.tiny(case.tiny), closing(Bench(graph, sql_engine=self.settings.engine)) as bench:
            finding = examine(bench, case.query, modes)
        if finding is None or not (is_any_fault_kept or _is_same_fault(self.finding, finding)):
            return False
        self.case, self.finding = case, finding
        self.record()
        self.report.remove(-2)
        return True


def _is_same_fault(first: Finding, now: Finding) -> bool:
    """Return whether a smaller case may stand for a finding."""
    if now.oracle != first.oracle or (now.steps is None and first.steps is not None):
        return False
    if now.oracle == "crash":  # it must keep its exception's type
        return now.found.split("(")[0] == first.found.split("(")[0]
    return now.oracle != "tables" or now.what == first.what


# --- stress ------------------------------------------------------------------


class _Family(NamedTuple):
    """A kind of graph, the generators of its queries, and the thresholds that are always tiny for it."""

    new_graph: Callable[[Draw, int, int], GraphSpec]
    generators: Sequence[Generator]
    tiny: Sequence[str] = ()


_GENERAL: Final = _Family(generate_graph, MIX)
_PATHS: Final = _Family(generate_path_graph, (generate_path_query,))
_SETS: Final = _Family(generate_hub_graph, (generate_set_query,), thresholds.FOR_SETS)
_GUARDS: Final = _Family(generate_guarded_graph, (generate_guarded_query,))


def stress(settings: Settings) -> Report:
    """Run cases from a seeded generator, which is much faster than Hypothesis."""
    return _seeded("stress", settings, [_GENERAL] * (SETS_EVERY - 1) + [_SETS])


def paths(settings: Settings) -> Report:
    """Run the spellings of repeated patterns on forests and on graphs with cycles."""
    return _seeded("paths", settings, [_PATHS])


def sets(settings: Settings) -> Report:
    """Run the spellings of sets of neighbours on graphs with hubs, by the operators over bitmaps."""
    return _seeded("sets", settings, [_SETS])


def guards(settings: Settings) -> Report:
    """Run statements with one fallible expression behind guards, before and after poisoning what they do not match."""
    return _seeded("guards", replace(settings, modes=("reference", "poison")), [_GUARDS])


def _seeded(name: str, settings: Settings, families: Sequence[_Family]) -> Report:
    """Run a campaign in which the families take turns, with one graph each."""
    settings.check()
    report = Report(name, settings.seed)
    for number, first in enumerate(range(0, settings.iterations, QUERIES_PER_GRAPH)):
        if is_over(settings, report):
            break
        draw = RandomDraw(f"graph {settings.seed} {number}")
        family = families[number % len(families)]
        graph = family.new_graph(draw, settings.smallest, settings.largest)
        for kind in VALUES:
            if (finding := encoded(generate_value(draw, kind))) is not None:
                _record(settings, report, "", Query("RETURN 1"), finding)
        varied = thresholds.subset(settings.seed + number) if settings.varies_thresholds else []
        tiny = sorted({*varied, *family.tiny})
        waiting = iter(range(first, min(first + QUERIES_PER_GRAPH, settings.iterations)))
        while failure := _next_failure(settings, report, graph, tiny, family.generators, waiting):
            _record_and_shrink(settings, report, *failure)
    return report.timed()


def _next_failure(
    settings: Settings,
    report: Report,
    graph: GraphSpec,
    tiny: Sequence[str],
    generators: Sequence[Generator],
    waiting: Iterator[int],
) -> tuple[Case, Collection[str], Finding] | None:
    """Run the cases with the ``waiting`` numbers in a new database, up to the first that fails."""
    with thresholds.tiny(tiny), closing(Bench(graph.statement())) as bench:
        for i in waiting:
            if is_over(settings, report):
                break
            generate, draw = generators[i % len(generators)], RandomDraw(f"query {settings.seed} {i}")
            query = generate(draw)
            modes = _modes(settings.modes, i, query)
            if (finding := examine(bench, query, modes, report.tally)) is not None:
                return Case(graph, generate, draw.decisions, tiny), modes, finding
    return None


def _modes(wanted: Collection[str], i: int, query: Query) -> list[str]:
    """Return the oracles for case ``i``: all cheap ones, the expensive ones in rotation, and those that suit it."""
    turn = ("batch", "rules", "kernels", "index", "past", "with", "rename", "spill", "commit", "compiled")
    modes = [m for m in wanted if m not in (*turn, "drafts") and m not in _RARE]
    if turn[i % len(turn)] in wanted:
        modes.append(turn[i % len(turn)])
    elif list(wanted) in (["compiled"], ["writes"]):
        modes += wanted
    if "drafts" in wanted and ("rules" in modes or len(wanted) == 1):
        modes.append("drafts")
    for mode, clause in (("spill", "ORDER BY"), ("rename", "GROUP BY"), ("rename", "WITH DISTINCT")):
        if mode in wanted and mode not in modes and clause in query.text:
            modes.append(mode)
    if query.made_for in wanted and query.made_for not in modes:
        modes.append(query.made_for)
    if "reopen" in wanted and i % REOPEN_EVERY == 0:
        modes.append("reopen")
    if "tables" in wanted and (len(wanted) == 1 or i // QUERIES_PER_GRAPH % 5 == 4):  # one export serves a graph
        modes.append("tables")
    return modes


# --- tables ------------------------------------------------------------------


def tables(settings: Settings) -> Report:
    """Generate cases until ``iterations`` queries have run as SQL. Only the oracle ``tables`` judges them.

    Raises:
        MissingExtra: the extra ``tables`` or ``spark`` is not installed.
    """
    settings.check()
    for module in ("pyarrow", "sqlglot", "pyspark" if settings.engine else "duckdb"):
        import_extra(module, "spark" if module == "pyspark" else "tables", "Fuzzing on tables")
    report = Report("tables", settings.seed)
    tally, modes = report.tally, ("tables",)

    def is_done() -> bool:
        return (
            tally.on_tables[RAN] >= settings.iterations
            or tally.queries >= GENERATED_PER_RUN_MAX * settings.iterations
            or is_over(settings, report)
        )

    for number in itertools.takewhile(lambda _: not is_done(), itertools.count(1)):
        lowerable = number % ORDINARY_EVERY != 0
        new_query = partial(generate_query, lowerable=lowerable)
        draw = RandomDraw(f"tables {settings.seed} {number}")
        graph = generate_graph(draw, settings.smallest, settings.largest, lowerable)
        with closing(Bench(graph.statement(), sql_engine=settings.engine)) as bench:
            for i in itertools.takewhile(lambda _: not is_done(), range(QUERIES_PER_EXPORT)):
                draw = RandomDraw(f"tables {settings.seed} {number} {i}")
                query = new_query(draw)
                if not query.writes and (finding := examine(bench, query, modes, tally)) is not None:
                    _record_and_shrink(settings, report, Case(graph, new_query, draw.decisions), modes, finding)
    return report.timed()


# --- imports -----------------------------------------------------------------


def imports(settings: Settings) -> Report:
    """Run statements that write for each of many rows, at once and one by one."""
    report = Report("imports", settings.seed)
    for number in range(settings.iterations):
        if is_over(settings, report):
            break
        draw = RandomDraw(f"import {settings.seed + number}")
        graph, schema = generate_base(draw)
        query = generate_import(draw)
        report.tally.queries += 1
        if (finding := one_by_one(graph, schema, query)) is not None:
            _record(settings, report, graph, query, finding)
    return report.timed()


def loads(settings: Settings) -> Report:
    """Run loads that are wrapped in CALL or FOREACH, in batches and row by row."""
    report = Report("loads", settings.seed)
    for number in range(settings.iterations):
        if is_over(settings, report):
            break
        draw = RandomDraw(f"load {settings.seed + number}")
        is_hostile = draw.chance(40)
        graph, schema = generate_load_base(draw)
        query = generate_load(draw, is_hostile)
        report.tally.queries += 1
        if (finding := batched_load(graph, schema, query, is_hostile)) is not None:
            _record(settings, report, graph, query, finding)
    return report.timed()


# --- quick -------------------------------------------------------------------


def quick(settings: Settings) -> Report:
    """Run cases from Hypothesis up to the first finding. All oracles but those of ``_RARE`` check every case.

    Raises:
        MissingExtra: Hypothesis is not installed.
    """
    settings.check()
    import_extra("hypothesis", "fuzz", "Fuzzing")
    from hypothesis import HealthCheck, Phase, given
    from hypothesis import seed as with_seed
    from hypothesis import settings as hypothesis_settings

    from .strategies.given import graphs, queries, values

    report = Report("quick", settings.seed)

    @with_seed(settings.seed)
    @hypothesis_settings(
        max_examples=settings.iterations,
        deadline=None,
        database=None,
        suppress_health_check=_all(HealthCheck),
        phases=(Phase.generate,),
        print_blob=False,
    )
    @given(graphs(settings.smallest, settings.largest), queries(), values())
    def campaign(graph: GraphSpec, query: tuple[Generator, list[int]], value: Any) -> None:
        if _must_stop(settings, report):
            raise _Stopped
        if (finding := encoded(value)) is not None:
            _record(settings, report, "", Query("RETURN 1"), finding)
            raise _Stopped
        case = Case(graph, *query)
        modes = set(settings.modes) - _RARE | set(_modes(settings.modes, report.tally.queries, case.query))
        with closing(Bench(graph.statement())) as bench:
            finding = examine(bench, case.query, modes, report.tally)
        if finding is not None:
            _record_and_shrink(settings, report, case, modes, finding)
            raise _Stopped

    with suppress(_Stopped):
        campaign()
    return report.timed()


def _all(checks: Any) -> list[Any]:
    """List the members of an enum that type checkers do not recognise as iterable."""
    return list(checks)


# --- scripts -----------------------------------------------------------------


def scripts_in(directory: Path) -> Iterator[Path]:
    """Yield the scripts in a directory, sorted by name."""
    yield from sorted(directory.glob("*.mql"))


def replay(path: Path, modes: Collection[str] = MODES, tally: Tally | None = None) -> tuple[Script, Finding | None]:
    """Run one script through the oracles. With a finding, return the script that shows it."""
    script = read_script(path)
    with thresholds.tiny(script.tiny), closing(Bench(script.graph)) as bench:
        finding = examine(bench, script.query, modes, tally)
    return script if finding is None else script_of(script.graph, script.query, finding, script.tiny), finding


def regression(settings: Settings) -> Report:
    """Replay every script in ``save_dir``, or the bundled regressions if it is not set."""
    settings.check()
    report = Report("regression", settings.seed)
    for path in scripts_in(settings.save_dir or REGRESSIONS):
        if _must_stop(settings, report):
            break
        script, finding = replay(path, settings.modes, report.tally)
        if finding is not None:
            _announce(settings, report, finding)
            report.add(script, finding, None)
            report.saved.append(path)
    return report.timed()
