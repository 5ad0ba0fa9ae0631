"""Blanking of the entries that a replicated log has cut. They stay in its files, with ids that no erasure can name."""

from __future__ import annotations

from bisect import bisect_right
from operator import itemgetter

from memoradb.core.encoding.payloads import contents

from ..disk.vfs import Vfs
from .place import place_before
from .reader import LogReader
from .record import Record
from .rewrite import Change


def blanking_cut(vfs: Vfs, directory: str, database: str, committed: int, change: Change) -> Change:
    """Extend ``change`` to empty the changesets that can never commit, given that the entry ``committed`` has.

    A CUT record does not prove that: a later leader may send the same entry again (figure 8 of the Raft paper).
    """
    start = place_before(vfs, directory, 0)
    terms: list[tuple[int, int]] = []
    for record in LogReader(vfs, directory, database, start=start).records(upto=committed):
        if not terms or record.term != terms[-1][1]:
            terms.append((record.index, record.term))

    def blanked(record: Record) -> bytes | None:
        at = bisect_right(terms, record.index, key=itemgetter(0))
        if at and terms[at - 1][1] != record.term and (record.index <= committed or record.term < terms[-1][1]):
            return b"" if contents(record.payload) else None
        return change(record)

    return blanked
