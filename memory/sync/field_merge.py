"""Merge concurrent values of a memory's metadata, so that the latest change of each field counts.

Metadata travels as one cell, since 0.9.0 would make a property of any other. So an edit also leaves *stamps*: for each
member that it adds or removes, for each field that it removes, and for its whole value, the time of the edit. This is a
last-writer-wins set of members. Stamps are kept under hashes among the counts of ``versions``. Those merge by their
maximum, pass through 0.9.0, and are erased with their memory.

A value without a stamp was written by 0.9.0, or never edited. It gets the stamped changes that its author had not seen.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final, NamedTuple
from zlib import crc32

from memoradb.core.encoding.serde import decode

from ..graph.metadata import fields_of
from .records import METADATA, Entry, Record, entries
from .versions import Replaced, fingerprint, latest

# Added to a hash of 32 bits, these keep the kinds of stamps apart from each other and from the counts.
_OF_MEMBER: Final = 2 << 32
_OF_VALUE: Final = 3 << 32
_OF_FIELD: Final = 4 << 32


class _Change(NamedTuple):
    """The last change of a member. It is stored as twice its time, plus one for a removal."""

    time_us: int
    is_removal: bool


def members_in(value: object) -> frozenset[str]:
    """Return the members of the property ``metadata``, which plain MemQL may have set to anything."""
    return frozenset(member for member in value if isinstance(member, str)) if isinstance(value, list) else frozenset()


def with_changes(stamps: Replaced, before: Collection[str], after: Collection[str], time_us: int) -> Replaced:
    """Stamp the members that an edit has added or removed."""
    time_us = _after_all(stamps, time_us)
    removed = {*map(_key_of_field, before)} - {*map(_key_of_field, after)}
    new = dict.fromkeys(sorted(removed), 2 * time_us + 1)
    for member in sorted({*before, *after}):
        last = _last_change(stamps, member)
        if member not in after:
            new[_key(member)] = 2 * time_us + 1
        elif member not in before or (last and last.is_removal):  # 0.9.0 has brought it back
            new[_key(member)] = 2 * time_us
    return _with(stamps, new)


def after_edit(stamps: Replaced, old: Record, new: Record, time_us: int) -> Replaced:
    """Stamp an edit of a memory's record."""
    replaced, written = entries(old, METADATA), entries(new, METADATA)
    if replaced == written:
        return stamps
    return with_value(with_changes(stamps, _members_of(replaced[-1:]), _members_of(written), time_us), new)


def with_value(stamps: Replaced, record: Record) -> Replaced:
    """Stamp the value that this store has just written to a record, once its changes are stamped. It may have none."""
    if not (changed_us := _latest_change(stamps)):
        return stamps
    return _with(stamps, {_key_of_value(entry): max(entry.time_us, changed_us) for entry in entries(record, METADATA)})


def merged(record: Record, stamps: Replaced) -> list[str] | None:
    """Return the members that a record's values merge to, or None if they are those of the value that counts."""
    values = entries(record, METADATA)
    unstamped = [entry for entry in values if stamps.get(_key_of_value(entry), -1) < entry.time_us]
    if len(unstamped) == len(values):
        return None
    seen_us = _last_replaced_without_stamp(stamps) if unstamped else -1
    common = frozenset.intersection(*(_members_of([entry]) for entry in values))
    candidates: list[tuple[int, str]] = []
    for entry in values:
        for member in _members_of([entry]):
            change = _last_change(stamps, member)
            if change and change.time_us > seen_us:
                if not change.is_removal:
                    candidates.append((change.time_us, member))
            elif member in common or not unstamped:  # it is older than any change
                candidates.append((-1, member))
            elif entry in unstamped:
                candidates.append((entry.time_us, member))
    by_name = {_name_of(member): member for _, member in sorted(candidates)}
    members = sorted(by_name.values())
    return None if set(members) == _members_of(values[-1:]) else members


def after_merge(stamps: Replaced, old: Record, new: Record, time_us: int) -> Replaced:
    """Stamp a merged value. What it keeps is no change, and so cannot beat an edit that is yet to arrive."""
    kept = _members_of(entries(new, METADATA))
    lost = {member for member in _members_of(entries(old, METADATA)) - kept if not _is_removed(stamps, member)}
    return with_value(with_changes(stamps, kept | lost, kept, time_us), new)


def _last_replaced_without_stamp(stamps: Replaced) -> int:
    """Return the time of the latest stamped value that 0.9.0 has edited, and so has seen."""
    times = (time_us for key, time_us in stamps.items() if _is_kind(key, _OF_VALUE) and key - _OF_VALUE in stamps)
    return max(times, default=-1)


def _with(stamps: Replaced, new: Replaced) -> Replaced:
    """Put new stamps last, since the first are dropped when there are too many."""
    return latest([*((key, value) for key, value in stamps.items() if key not in new), *new.items()])


def _after_all(stamps: Replaced, time_us: int) -> int:
    """Return a time that is later than all known changes, even those of a machine with a faster clock."""
    return max(time_us, _latest_change(stamps) + 1)


def _latest_change(stamps: Replaced) -> int:
    return max((stamp // 2 for key, stamp in stamps.items() if _is_kind(key, _OF_MEMBER)), default=0)


def _last_change(stamps: Replaced, member: str) -> _Change | None:
    stamp = max(stamps.get(_key(member), -1), stamps.get(_key_of_field(member), -1))
    return None if stamp < 0 else _Change(stamp // 2, bool(stamp % 2))


def _is_removed(stamps: Replaced, member: str) -> bool:
    change = _last_change(stamps, member)
    return change is not None and change.is_removal


def _members_of(values: Iterable[Entry]) -> frozenset[str]:
    return frozenset[str]().union(*(members_in(decode(entry.value)) for entry in values))


def _name_of(member: str) -> str:
    """Return the name of a member's field. A text that plain MemQL has put there is a field of its own."""
    return next(iter(fields_of([member])), member)


def _is_kind(key: int, kind: int) -> bool:
    return key >> 32 == kind >> 32


def _key(member: str) -> int:
    return _OF_MEMBER + crc32(member.encode(errors="replace"))


def _key_of_field(member: str) -> int:
    return _OF_FIELD + crc32(_name_of(member).encode(errors="replace"))


def _key_of_value(entry: Entry) -> int:
    return _OF_VALUE + fingerprint(METADATA, entry.value)
