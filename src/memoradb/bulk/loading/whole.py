"""Make an import whole: it is loaded once and completely, or it is taken back, or it can be continued."""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from typing import Final

from msgspec.structs import replace

from memoradb.core.errors import ConfigurationError, MemoraDBError, WriteConflict
from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.view import Element

from ..hints import Use
from ..values.recorded_types import RecordedType
from .ledger import Attempt, Ledger, Record
from .old_notes import old_file, old_import
from .ownership import owners
from .refusals import doubling, is_refusal
from .versions import Version

DELETED_AT_ONCE: Final = 1_000_000
"""Elements that one transaction takes back, as many as the largest part has."""
UNFINISHED: Final = "The import is unfinished. Run it again to continue."


def is_loaded(ledger: Ledger, version: Version, read_checksum: Callable[[], str]) -> bool:
    """Return whether the graph has all that this version of a source gives, and False if it has nothing of the source.

    ``read_checksum`` reads a whole database, and returns the hash of its rows.

    Raises:
        ConfigurationError: the graph has some of it, or an earlier version.
    """
    graph = ledger.graph
    for record in (ledger.record, *ledger.others):
        is_same = record.fingerprint == version.fingerprint
        if not (is_same or record is ledger.record or version.marks.intersection(record.marks)):
            continue
        existing, made = record.owned.count(graph)
        if existing == made > 0 and is_same and (not record.checksum or record.checksum == read_checksum()):
            return True
        if existing and record is not ledger.record:
            error = doubling(f"Some of these files were imported before, as the source {record.name}")
            error.hint = f"{error.hint} An update also needs {Use('name', record.name)}."
            raise error
        if existing:
            cause = "some of its elements were deleted" if existing < made else "it or its plan has changed"
            raise doubling(f"{record.name} was imported before, and {cause} since")
    if (old := old_import(ledger.notes, version)) is not None and not old.is_finished:
        return False
    if old is not None and 0 < old.nodes <= graph.node_count() and not old.progress.checksum:
        return True
    if (file := old_file(ledger.notes, version)) and graph.node_count():
        raise doubling(f"An earlier release has imported {file}")
    return False


def attempt_to_continue(ledger: Ledger, version: Version, may_continue: bool, has_old_order: bool) -> Attempt:
    """Return the unfinished import of this version of a source. Otherwise take back any other, and return a new one.

    ``has_old_order`` says that the source gives its parts in the order that 0.9.0 did.

    Raises:
        ConfigurationError: what is unfinished can neither be continued nor taken back.
    """
    record = ledger.record
    if record.is_updating:
        raise ConfigurationError(f"An update of {record.name} is unfinished.", hint=f"Add {Use('update', True)}.")
    if record.attempt and record.attempt.fingerprint == version.fingerprint and may_continue:
        return record.attempt
    take_back(ledger)
    # An update may have finished what the earlier release began.
    if record.owned.groups or (old := old_import(ledger.notes, version)) is None or old.is_finished:
        return Attempt(version.fingerprint)
    if not (may_continue and has_old_order):
        hint = f"Finish it with that release, or with {Use('update', True)}."
        raise ConfigurationError("This release cannot continue an import that an earlier release began.", hint=hint)
    attempt = Attempt(version.fingerprint, progress=old.progress)
    ledger.outdated = old.notes
    ledger.save(replace(record, attempt=attempt, is_partial=True))
    return attempt


def take_back(ledger: Ledger) -> None:
    """Delete what an unfinished import has made, if there is one.

    Raises:
        ConfigurationError: somebody has changed or linked some of it, or may have.
    """
    graph, record = ledger.graph, ledger.record
    if (attempt := record.attempt) is None:
        return
    if cause := _why_it_stays(ledger, attempt):
        hint = f"Run it with {Use('update', True)}, which keeps what others have added."
        raise ConfigurationError(f"An unfinished import cannot be taken back, since {cause}.", hint=hint)
    ending = replace(record, attempt=replace(attempt, fingerprint=""))
    for element in (Element.RELATIONSHIP, Element.NODE):
        ids = attempt.made.ids(element)
        for start in range(0, len(ids), DELETED_AT_ONCE):
            with graph.begin(ledger.origin) as writer:
                writer.delete(element, ids[start : start + DELETED_AT_ONCE])
                ledger.commit(writer, ending)
    ledger.save(replace(record, attempt=None))


def _why_it_stays(ledger: Ledger, attempt: Attempt) -> str | None:
    graph, made = ledger.graph, attempt.made
    if ledger.record.is_partial and not ledger.record.owned.groups:
        return "an earlier release began it"
    if attempt.since is None:
        return None
    if (owners(made.of(Element.RELATIONSHIP), graph.attached(made.ids(Element.NODE))) < 0).any():
        return "some of its nodes have been linked since"
    if (edits := graph.edits(attempt.since, ledger.record.name)) is None:
        return "the history no longer tells whether its elements were changed"
    if any(is_in(edit.ids, made.ids(edit.element)).any() for edit in edits):
        return "some of its elements have been changed since"
    return None


@contextmanager
def all_or_nothing(ledger: Ledger, takes_back: bool = True) -> Generator[None]:
    """Take back what a block has loaded if its source is refused. After any other error, say that it is unfinished.

    An update ``takes_back`` nothing, and is unfinished only if it has needed several transactions.
    """
    try:
        yield
    except BaseException as error:
        record = ledger.record
        if not (record.attempt if takes_back else record.is_updating):
            raise
        outcome = UNFINISHED
        if takes_back and is_refusal(error):
            try:
                take_back(ledger)
                outcome = "Nothing was imported."
            except MemoraDBError as failure:
                outcome = f"{failure.message} {failure.hint or UNFINISHED}"
        if not isinstance(error, MemoraDBError):
            error.add_note(outcome)
        elif not isinstance(error, WriteConflict):
            error.hint = f"{error.hint}\n{outcome}" if error.hint else outcome
        raise


def finished(ledger: Ledger, version: Version, checksum: str, types: Mapping[str, RecordedType]) -> Record:
    """Return the record after an import that has added all rows. It forgets earlier ones of which nothing is left."""
    record = ledger.record
    if record.owned.groups and not record.owned.count(ledger.graph)[0]:
        record = Record(record.name, attempt=record.attempt)
    if record.attempt is None or not (record.attempt.made.groups or record.is_partial):
        return replace(record, attempt=None)
    return replace(
        record,
        owned=record.made,
        fingerprint=version.fingerprint,
        checksum=checksum,
        marks=tuple(sorted(version.recorded_marks.union(record.marks))),
        types={**record.types, **types},
        since=record.attempt.since if record.since is None else record.since,
        attempt=None,
    )
