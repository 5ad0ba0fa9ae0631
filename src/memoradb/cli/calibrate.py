"""``memoradb calibrate``: measure operator costs on an in-memory graph and write the cost table."""

from __future__ import annotations

from pathlib import Path

import click


def calibrated(data: str | None, out: str | None) -> None:
    """Measure and print the costs, and write them to the database directory ``data`` or the file ``out``."""
    import memoradb
    from memoradb.core.errors import ForeignDirectory
    from memoradb.memql.cost.table import FILE, to_json
    from memoradb.memql.optimize.calibration import changed, measure, steps
    from memoradb.sharing.leaving import dismiss
    from memoradb.sharing.open import hold

    if data is not None and not (Path(data) / "memoradb.json").exists():
        raise ForeignDirectory(f"There is no database at {data}.", hint="Open it once, or write the table with --out.")
    with memoradb.open(None) as database:
        for _ in steps(database.execute):
            pass
        database.storage.store.fold()
        costs = measure(database.snapshot())
    place = Path(out) if out is not None else Path(data or "") / FILE
    if data is None:
        place.write_bytes(to_json(costs))
    else:
        place.unlink(missing_ok=True)  # a malformed table would prevent opening the database
        dismiss(data)
        with hold(data, create=False):  # hold the directory lock while writing
            place.write_bytes(to_json(costs))
    click.echo(f"{'nanoseconds':24} {'default':>10} {'measured':>10}")
    for name, default, found in changed(costs):
        click.echo(f"{name:24} {default:10,.1f} {found:10,.1f}")
    click.echo(f"Written to {place}.")
