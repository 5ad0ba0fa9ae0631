"""Decides what a backup lacks of a data directory, and whether the directory may write to it.

The first backup sends all retained history, and a member's ``past/`` follows once it is complete. Later ones also send
a checkpoint when ``keep`` needs one to drop older segments. A member always records the latest storage format.

A directory continues a stretch if its log has the stretch's last record, whose checksum chains all earlier ones. A new
stretch begins if the log was removed before it was sent, by retention or because a member adopted a checkpoint. Members
that share a target each have a stretch of their own.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from msgspec import Struct

from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import BackupError, HistoryUnavailable
from memoradb.storage.checkpoint.beginning import PAST
from memoradb.storage.checkpoint.manifest import PACKED, Manifest
from memoradb.storage.log.boundaries import Boundary
from memoradb.storage.log.segment import segment_name

from .catalog import Catalog, File, Mark, Stretch, timeline_prefix
from .keep import Keep
from .source import Source, checkpoint_mark

SPACING_BYTES: Final = 16 << 20
SPACING_TRANSACTIONS: Final = 50_000
"""The log between copied checkpoints. Replaying less than this is cheaper than sending a checkpoint."""
COST_FACTOR: Final = 3
SPACING_BYTES_MIN: Final = 8 << 10
"""A small database's checkpoint is sent sooner, so that its latest state does not depend on every old piece: after this
much log, if the files that the backup lacks are at most ``COST_FACTOR`` times as large as that log. With its
indexes, the checkpoint of forty short memories is 2.6 times as large as the log of thirty."""


class Part(Struct, frozen=True):
    """A file that is to be sent from ``offset`` on."""

    data: memoryview
    offset: int = 0
    mark: Mark | None = None


class Plan:
    """The parts to send, and the change to commit once their pieces are added to it."""

    def __init__(self, source: Source, catalog: Catalog, keep: Keep | None, location: str, *, is_home: bool) -> None:
        """Plan a round. ``is_home`` says that the target is where the database lives, and not a backup of it."""
        self._source, self._catalog, self._keep, self._location = source, catalog, keep, location
        self.parts: dict[str, Part] = {}
        self.change = Catalog()
        self.base = catalog
        """The catalog to change: the target's, or an empty one if what was sent must go."""
        if catalog.database not in ("", source.database):
            raise BackupError(
                f"{location} holds the backup of another database ({catalog.database}).",
                hint="Give each database a target of its own.",
            )
        # A single database that has only an older stretch is an old copy, with a history of its own from there on.
        ours = [stretch for stretch in catalog.stretches.values() if source.is_member or stretch is catalog.newest]
        known = next((stretch for stretch in reversed(ours) if source.has(stretch.end)), None)
        self._shared = known = known or next((stretch for stretch in reversed(ours) if source.find(stretch.end)), None)
        """The stretch whose last record the source has, even if a purge has moved it."""
        if catalog.timeline not in ("", source.timeline) and self._shared != catalog.newest:
            if not source.timeline.startswith(timeline_prefix(catalog.newest.end)):
                raise diverged(self._location)
        unseen = [source.rewritten] if source.rewritten not in ("", *catalog.rewritten) else []
        last_purge = source.last_purge if is_home else None
        if source.purged > catalog.purged or unseen or last_purge not in (None, catalog.last_purge):
            known, rewritten = None, catalog.rewritten + unseen
            self.base = Catalog(
                begun_ns=catalog.begun_ns, purged=source.purged, last_purge=last_purge, rewritten=rewritten
            )
        stretch = (known and self._extend(known)) or self._begin()
        self.segment = stretch and stretch.end.segment
        if stretch is None:
            self.base = catalog
            return
        if source.purged < catalog.purged:
            raise BackupError(
                f"The backup at {location} has followed erasure {catalog.purged}, which this database has not purged.",
                hint="Let the database run until `db.awaitErasures` no longer waits for it, and back up again.",
            )
        self.change.has_tokens = source.has_tokens and not self.base.has_tokens
        self._mirror(stretch.number, "questions", source.questions())
        self._mirror(stretch.number, "keys", source.keys())
        if not self.base.names(stretch.number, PAST):
            past = source.past(stretch.first.position)
            self.parts |= {f"{stretch.number}/{path}": Part(data) for path, data in past.items()}
        if stretch != known:
            self.change.stretches[stretch.number] = stretch
            if self.base.timeline != source.timeline:
                self.change.database, self.change.timeline = source.database, source.timeline
                self.change.zone = source.zone

    def _extend(self, known: Stretch) -> Stretch | None:
        """Continue a stretch, or return None if the log has a gap after it."""
        source = self._source
        source.hold_log(known.end.segment)
        if known.end.segment not in source.headers:
            return None
        last = next(reversed(self._catalog.marks(known.number, "metadata").values()), known.first)
        manifests = source.checkpoints(last.checkpoint)
        source.trust(max([known.end.position, *(manifest.position for manifest in manifests)]))
        is_redacted = not source.has(known.end)
        resumed = source.find(known.end) if is_redacted else known.end
        assert resumed is not None
        end = source.end(resumed.segment, resumed.start)
        if source.restarted:
            return None
        if is_redacted:
            # The backup keeps its original records, and gets redacted ones after them. Offsets in that segment then
            # differ from the source's, and so do the states before the purge.
            if end.segment == resumed.segment:
                return known
            manifests = [manifest for manifest in manifests[-1:] if manifest.place.segment > resumed.segment]
        stretch = Stretch(known.number, known.first, end)
        if end != known.end:
            self._add_log(stretch, resumed, known.end.offset)
        for manifest in manifests:
            if _covers(end, manifest) and self._is_due(last, manifest, end):
                with suppress(HistoryUnavailable):
                    self._add_checkpoint(known.number, manifest)
                    last = checkpoint_mark(manifest)
        return stretch

    def _is_due(self, last: Mark, manifest: Manifest, end: Boundary) -> bool:
        mark = checkpoint_mark(manifest)
        lacking = sum(file.size for file in manifest.files if not self._is_copied(file.path))
        if mark.log_bytes - last.log_bytes >= min(SPACING_BYTES, max(SPACING_BYTES_MIN, lacking // COST_FACTOR)):
            return True
        if mark.transaction - last.transaction >= SPACING_TRANSACTIONS:
            return True
        # Old segments can only be dropped up to a checkpoint.
        return mark.segment > last.segment and bool(self._keep and self._keep.is_old(last, self._catalog.runs, end))

    def _begin(self) -> Stretch | None:
        """Start a stretch with all of the source's history, or return None if another member has sent more."""
        source = self._source
        source.hold_log(1)
        manifests = [manifest for manifest in source.checkpoints() if manifest.place.segment in source.headers]
        newest = checkpoint_mark(manifests[-1]) if manifests else Mark()
        source.trust(newest.position)
        end = source.end(newest.segment)
        is_whole = 1 in source.headers and not source.restarted and not any(m.is_foreign for m in manifests)
        number, marks = max(self._catalog.stretches, default=0) + 1, [Mark()] if is_whole else []
        for manifest in manifests:
            if _covers(end, manifest) and manifest.position >= source.restarted:
                with suppress(HistoryUnavailable):
                    self._add_checkpoint(number, manifest)
                    marks.append(checkpoint_mark(manifest))
        if not marks:
            raise HistoryUnavailable("The database has neither its whole log nor a checkpoint to back up.", horizon=0)
        stretch = Stretch(number, marks[0], end)
        if self._catalog.stretches and not self._leads_on(stretch, self._catalog.newest.end):
            self.parts.clear()
            return None
        self._add_log(stretch, None)
        return stretch

    def _leads_on(self, stretch: Stretch, known: Boundary) -> bool:
        """Return whether a new stretch goes beyond ``known``; raise if it is seen to have another history."""
        source = self._source
        if self.base is not self._catalog and self._shared == self._catalog.newest:
            return stretch.end.position >= known.position
        if stretch.end.position <= known.position:
            if source.is_member and stretch.end.time_us <= known.time_us:
                return self.base is not self._catalog and stretch.end.position == known.position
            raise diverged(self._location)
        if stretch.first.position < known.position:
            same = source.boundary_at(known.position) if source.is_member else None
            if same is None or (same.transaction, same.time_us) != (known.transaction, known.time_us):
                raise diverged(self._location)
        return True

    def _add_log(self, stretch: Stretch, known: Boundary | None, sent_bytes: int = 0) -> None:
        """Add the log after a boundary of the source, which is at the offset ``sent_bytes`` in the backup."""
        for number in range((known or stretch.first).segment, stretch.end.segment + 1):
            data, mark = self._source.segment(number, known, stretch.end)
            name = f"{stretch.number}/log/{segment_name(number)}"
            if known is None or number > known.segment:
                self.parts[name] = Part(data, 0, mark)
            elif len(data) > known.offset:
                if sent_bytes != known.offset:
                    data = memoryview(bytes(sent_bytes) + data[known.offset :])
                self.parts[name] = Part(data, sent_bytes)

    def _is_copied(self, path: str) -> bool:
        return any(name in self.parts or name in self.base.files for name in (path, path + PACKED))

    def _add_checkpoint(self, stretch: int, manifest: Manifest) -> None:
        *files, (path, data) = self._source.checkpoint(manifest, self._is_copied).items()
        self.parts |= {name: Part(content) for name, content in files}
        self.parts[f"{stretch}/{path}"] = Part(data, 0, checkpoint_mark(manifest))

    def _mirror(self, stretch: int, folder: str, files: dict[str, memoryview]) -> None:
        """Follow a folder whose files only grow or disappear."""
        found = {f"{stretch}/{path}": data for path, data in files.items()}
        self.change.files |= {name: File([]) for name in self._catalog.names(stretch, folder) if name not in found}
        for name, data in found.items():
            file = self._catalog.files.get(name)
            if file is None or file.size != len(data):
                has_grown = file and crc32c(data[file.pieces[-1].offset : file.size]) == file.pieces[-1].crc
                self.parts[name] = Part(data, file.size if file and has_grown else 0)


def diverged(location: str) -> BackupError:
    """Return the error for a database whose history is not that of the backup."""
    return BackupError(
        f"The backup at {location} has changes that this database lacks: one of the two comes from a restored or "
        "copied directory.",
        hint="Back this database up to a new target. The existing backup is unchanged.",
    )


def _covers(end: Boundary, manifest: Manifest) -> bool:
    """Return whether a log that ends at ``end`` reaches a checkpoint."""
    place = manifest.place
    return manifest.position <= end.position and (place.segment, place.offset_bytes) <= (end.segment, end.offset)
