"""``memoradb fuzz``: run fuzzing campaigns and replay their findings."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from memoradb.fuzz.campaign import Report, Settings


@click.group()
def fuzz() -> None:
    """Test the database with generated graphs and queries.

    Each result is compared with a simple reference interpreter, and with runs under options that must not change it.
    Exits with status 1 if there are findings.
    """


def _options(iterations: int | None, modes: bool = True) -> Any:
    """Return a decorator that adds the shared campaign options. None omits ``--iterations``."""
    options = [
        click.option("--seed", default=0, show_default=True, help="The same seed gives the same cases."),
        click.option(
            "--save-dir",
            type=click.Path(file_okay=False, path_type=Path),
            help="Findings are saved here as scripts, for replay.",
        ),
        click.option(
            "--mode",
            "modes",
            multiple=True,
            help="Run only this oracle; may be repeated: reference, batch, rules, kernels, index, partition, print, "
            "past, reopen, with, rename, spill, tables.",
        ),
        click.option("--timeout", type=click.FloatRange(min=0), metavar="SECONDS", help="Time limit for the campaign."),
        click.option(
            "--max-size", "largest", type=click.IntRange(min=0), default=8, show_default=True, help="Maximum nodes."
        ),
        click.option(
            "--min-size", "smallest", type=click.IntRange(min=0), default=2, show_default=True, help="Minimum nodes."
        ),
    ]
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


def _settings(modes: tuple[str, ...], timeout: float | None, **given: Any) -> Settings:
    from memoradb.fuzz.campaign import Settings
    from memoradb.fuzz.examine import MODES

    return Settings(modes=modes or MODES, timeout_seconds=timeout, **given)


def _end(report: Report, coverage: bool = True) -> None:
    click.echo(report.text(coverage))
    sys.exit(1 if report.findings else 0)


@fuzz.command()
@_options(200)
@click.option("--coverage", is_flag=True, help="Also count how often each clause, function and rule was used.")
def quick(coverage: bool, **given: Any) -> None:
    """Generate cases with Hypothesis and check each with every oracle."""
    from memoradb.fuzz.campaign import quick as campaign

    _end(campaign(_settings(**given)), coverage)


@fuzz.command()
@_options(10_000)
def stress(**given: Any) -> None:
    """Run many cases from a fast generator and report language coverage."""
    from memoradb.fuzz.campaign import stress as campaign

    _end(campaign(_settings(**given)))


@fuzz.command()
@_options(2_000, modes=False)
@click.option("--engine", metavar="sc://HOST:PORT", help="A Spark Connect server on this machine, instead of DuckDB.")
def tables(**given: Any) -> None:
    """Run cases as SQL on exported tables, and compare the answers.

    Most cases are made so that they are not refused, and only those that run count as iterations.
    """
    from memoradb.fuzz.campaign import tables as campaign

    _end(campaign(_settings((), **given)))


@fuzz.command()
@_options(None)
def regression(**given: Any) -> None:
    """Replay the scripts in --save-dir, or MemoraDB's own regression scripts."""
    from memoradb.fuzz.campaign import regression as campaign

    _end(campaign(_settings(**given)), coverage=False)


@fuzz.command()
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
def replay(file: Path) -> None:
    """Run one saved script through every oracle."""
    from memoradb.fuzz.campaign import replay as run

    script, finding = run(file)
    click.echo(script.text())
    click.echo("Nothing found." if finding is None else f"FOUND by {finding.oracle}: {finding.text()}")
    sys.exit(0 if finding is None else 1)


@fuzz.command()
@click.option("--seed", default=0, show_default=True, help="The first seed. Each seed is one reproducible run.")
@click.option("--seeds", type=click.IntRange(min=1), help="Number of runs; 100 unless --hours is given.")
@click.option("--hours", type=click.FloatRange(min=0), help="Stop starting new runs after this many hours.")
@click.option("--storage/--memory", default=None, help="Use real storage in all runs or none; by default in some.")
@click.option("--keep", metavar="NUMBERS", help="With one seed: inject only these faults, such as 3,7, or `none`.")
@click.option(
    "--save-dir",
    type=click.Path(file_okay=False, path_type=Path),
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
    import time

    from memoradb.fuzz.simulator.campaign import campaign, tell
    from memoradb.fuzz.simulator.scenario import scenario

    if seeds is None and hours is None:
        seeds = 1 if keep is not None else 100
    numbers = itertools.count(seed) if seeds is None else range(seed, seed + seeds)
    cases = (scenario(number, storage) for number in numbers)
    if keep is not None:
        kept = () if keep == "none" else tuple(map(int, keep.split(",")))
        cases = (case.keeping(kept) for case in cases)
    until = None if hours is None else time.monotonic() + hours * 3600
    told = time.monotonic()
    tally, failures = None, 0
    for tally in campaign(cases, lambda: until is not None and time.monotonic() >= until):
        for failure in tally.failures[failures:]:
            files = ", ".join(map(str, tell(failure, save_dir)))
            click.echo(f"FAILED {failure.error}\n  {failure.command}\n  {files}")
        failures = len(tally.failures)
        if time.monotonic() - told > 60:
            told = time.monotonic()
            click.echo(tally.text(), err=True)
    if tally is not None:
        click.echo(tally.text())
        if tally.missing:
            click.echo(f"never occurred: {', '.join(tally.missing)}")
    sys.exit(1 if failures else 0)
