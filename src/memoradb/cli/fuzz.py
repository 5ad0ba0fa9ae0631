"""``memoradb fuzz``: run fuzzing campaigns and replay their findings."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click
from click.core import ParameterSource

from memoradb.core.clock import monotonic

from .fuzz_watch import Status, Watch
from .options import LocalPath

if TYPE_CHECKING:
    from memoradb.fuzz.campaign import Report, Settings

QUICK_SECONDS: Final = 60.0
"""The default time limit of ``quick``. A count alone does not bound the time: one case can cost as much as thirty."""


@click.group()
def fuzz() -> None:
    """Test the database with generated graphs and queries.

    Each result is compared with a simple reference interpreter, and with runs under options that must not change it.
    Progress and new findings go to standard error. Ctrl-C or SIGTERM ends a campaign early, with its tally so far.

    Exits with status 1 if there are findings, and otherwise with 130 after Ctrl-C and 143 after SIGTERM.
    """


def _options(iterations: int | None, modes: bool = True, sizes: bool = True) -> Any:
    """Return a decorator that adds the shared campaign options. None omits ``--iterations``."""
    options = [
        click.option("--seed", default=0, show_default=True, help="The same seed gives the same cases."),
        click.option(
            "--save-dir",
            type=LocalPath(file_okay=False, path_type=Path),
            help="Findings are saved here as scripts, for replay.",
        ),
        click.option(
            "--mode",
            "modes",
            multiple=True,
            help="Run only this oracle; may be repeated: reference, batch, rules, drafts, kernels, index, partition, "
            "print, past, reopen, with, rename, spill, commit, writes, compiled, poison, tables.",
        ),
        click.option("--timeout", type=click.FloatRange(min=0), metavar="SECONDS", help="Time limit, with shrinking."),
        click.option(
            "--max-size", "largest", type=click.IntRange(min=0), default=8, show_default=True, help="Maximum nodes."
        ),
        click.option(
            "--min-size", "smallest", type=click.IntRange(min=0), default=2, show_default=True, help="Minimum nodes."
        ),
    ]
    if not sizes:
        del options[-2:]
    if not modes:
        del options[2]
    if iterations is not None:
        count = click.IntRange(min=1)
        options.append(
            click.option("--iterations", type=count, default=iterations, show_default=True, help="Number of queries.")
        )

    def decorate(command: Any) -> Any:
        for option in options:
            command = option(command)
        return command

    return decorate


def _run(
    campaign: Callable[[Settings], Report],
    timeout: float | None,
    modes: tuple[str, ...] = (),
    coverage: bool = True,
    **given: Any,
) -> None:
    """Run a campaign of queries with the options of its command."""
    from memoradb.fuzz.campaign import Report, Settings
    from memoradb.fuzz.examine import MODES
    from memoradb.fuzz.oracles.on_tables import RAN

    report = Report(campaign.__name__, given["seed"])
    total = f" of {given['iterations']}" if "iterations" in given else ""

    def interrupts(current: Report) -> bool:
        nonlocal report
        report = current
        return watch.is_interrupted

    def status() -> Status:
        done = report.tally.on_tables[RAN] if report.name == "tables" else report.tally.queries
        return Status(f"{done}{total} queries", report.timed().text(coverage), len(report.findings))

    watch = Watch(status)
    announce = partial(click.echo, err=True)
    settings = Settings(
        modes=modes or MODES, timeout_seconds=timeout, interrupts=interrupts, announce=announce, **given
    )
    watch.run(lambda: campaign(settings))


@fuzz.command()
@_options(200)
@click.option("--coverage", is_flag=True, help="Also count how often each clause, function and rule was used.")
def quick(**given: Any) -> None:
    """Generate cases with Hypothesis and check each with every oracle.

    Stops after a minute, unless you give --iterations or --timeout.
    """
    from memoradb.fuzz.campaign import quick as campaign

    has_default_count = click.get_current_context().get_parameter_source("iterations") is ParameterSource.DEFAULT
    if has_default_count and given["timeout"] is None:
        given["timeout"] = QUICK_SECONDS
    _run(campaign, **given)


@fuzz.command()
@_options(10_000)
def stress(**given: Any) -> None:
    """Run many cases from a fast generator and report language coverage."""
    from memoradb.fuzz.campaign import stress as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(2_000)
def paths(**given: Any) -> None:
    """Run variable-length patterns in all their spellings, on forests and on graphs with cycles."""
    from memoradb.fuzz.campaign import paths as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(2_000)
def sets(**given: Any) -> None:
    """Run intersections, unions and differences of neighbours in all their spellings, on graphs with hubs."""
    from memoradb.fuzz.campaign import sets as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(2_000, modes=False)
def guards(**given: Any) -> None:
    """Check that values outside a statement's matches cannot make it fail.

    Each statement has a pattern, guards and one expression that can fail. It runs again after all elements that these
    exclude got a value on which the expression fails: with and without indexes, compiled and not.
    """
    from memoradb.fuzz.campaign import guards as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(2_000, modes=False)
@click.option("--engine", metavar="sc://HOST:PORT", help="A Spark Connect server on this machine, instead of DuckDB.")
def tables(**given: Any) -> None:
    """Run cases as SQL on exported tables, and compare the answers.

    Most cases are made so that they are not refused, and only those that run count as iterations.
    """
    from memoradb.fuzz.campaign import tables as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(2_000, modes=False, sizes=False)
def cost(**given: Any) -> None:
    """Look for slow plans on a forum of 50,000 nodes, and check that their rows agree.

    Each statement is compared with its plan without each rule, its compiled form, and equivalent spellings. One that
    takes over ten times as long as another is reported, once for each cause, as a script with both plans. It judges by
    processor time, so run it on a quiet machine.

    Searches along chains and joins without an equality also run on a graph and on one four times as large. They are
    reported if their time or memory grows over twice as fast as their input, their result and their best spelling.
    """
    from memoradb.fuzz.cost.campaign import cost as campaign

    _run(campaign, **given)


@fuzz.command()
@_options(None)
def regression(**given: Any) -> None:
    """Replay the scripts in --save-dir, or MemoraDB's own regression scripts."""
    from memoradb.fuzz.campaign import regression as campaign

    _run(campaign, coverage=False, **given)


@fuzz.command()
@click.argument("file", type=LocalPath(exists=True, dir_okay=False, path_type=Path))
def replay(file: Path) -> None:
    """Run one saved script through every oracle."""
    from memoradb.fuzz.campaign import replay as run
    from memoradb.fuzz.examine import Tally

    tally = Tally()
    outcome: Status | None = None

    def check() -> None:
        nonlocal outcome
        script, finding = run(file, tally=tally)
        verdict = "Nothing found." if finding is None else f"FOUND by {finding.oracle}: {finding.what}"
        outcome = Status("finished", f"{script.text()}\n{verdict}", int(finding is not None))

    def status() -> Status:
        progress = f"{tally.comparisons} comparisons"
        return outcome or Status(progress, f"Nothing found in the first {progress}.", 0)

    Watch(status).run(check)


@fuzz.command()
@click.option("--seed", default=0, show_default=True, help="The first seed. Each seed is one reproducible run.")
@click.option("--seeds", type=click.IntRange(min=1), help="Number of runs; 100 unless --hours is given.")
@click.option("--hours", type=click.FloatRange(min=0), help="Stop starting new runs after this many hours.")
@click.option("--storage/--memory", default=None, help="Use real storage in all runs or none; by default in some.")
@click.option("--keep", metavar="NUMBERS", help="With one seed: inject only these faults, such as 3,7, or `none`.")
@click.option(
    "--save-dir",
    type=LocalPath(file_okay=False, path_type=Path),
    default=Path("cluster-failures"),
    show_default=True,
    help="Directory for failure reports and diagrams.",
)
def cluster(
    seed: int, seeds: int | None, hours: float | None, storage: bool | None, keep: str | None, save_dir: Path
) -> None:
    """Simulate clusters under partitions, crashes, disk faults, clock errors and membership changes.

    Consensus invariants are checked after every event, and client histories at the end. A failing run is minimised, and
    the command that reproduces it is printed.
    """
    import itertools

    from memoradb.fuzz.simulator.campaign import Tally, campaign, tell
    from memoradb.fuzz.simulator.scenario import scenario

    if seeds is None and hours is None:
        seeds = 1 if keep is not None else 100
    numbers = itertools.count(seed) if seeds is None else range(seed, seed + seeds)
    cases = (scenario(number, storage) for number in numbers)
    if keep is not None:
        kept = () if keep == "none" else tuple(map(int, keep.split(",")))
        cases = (case.keeping(kept) for case in cases)
    until = None if hours is None else monotonic() + hours * 3600
    total = "" if seeds is None else f" of {seeds}"
    tally = Tally()
    printed = 0

    def must_stop() -> bool:
        return watch.is_interrupted or (until is not None and monotonic() >= until)

    def simulate() -> None:
        nonlocal printed
        for _ in campaign(cases, must_stop, tally):
            for failure in tally.failures[printed:]:
                files = ", ".join(map(str, tell(failure, save_dir)))
                click.echo(f"{failure.text()}\n  {files}")
                printed += 1

    def status() -> Status:
        lines = [failure.text() for failure in tally.failures[printed:]]
        lines.append(tally.text())
        if tally.seeds and tally.missing:
            lines.append(f"never occurred: {', '.join(tally.missing)}")
        return Status(f"{tally.seeds}{total} seeds", "\n".join(lines), len(tally.failures))

    watch = Watch(status)
    watch.run(simulate)
