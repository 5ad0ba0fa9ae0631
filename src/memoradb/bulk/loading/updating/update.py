"""Compare a source with the graph, guard against losing much by mistake, and commit the difference."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import ConfigurationError
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Element

from ...hints import Use, counted
from ...mapping.plan import ForeignKey, Plan
from ...mapping.rows import NodeRows, RelationshipRows
from ...values.columns import named
from ...values.ids import Keys
from ...values.recorded_types import RecordedType
from ..fitting import Fitting
from ..following import Following
from ..graph import NO_IDS, joined_ids
from ..graph_import import Sink
from ..ledger import Ledger, Record
from ..ownership import Kind, Ownership, owners
from ..versions import Version
from .counts import Updated
from .difference import Difference, NewValues
from .nodes import NodeComparison
from .relationships import TypeComparison

FEW_ROWS: Final = 10
LOST_SHARE_MAX: Final = 0.1
"""An update may delete this many rows of a label or type, or this share of them."""


class Update(Sink):
    """Collects the difference. After the last row, call ``finish``, and then ``commit`` unless it is a dry run."""

    def __init__(self, ledger: Ledger, options: Following, fitting: Fitting, has_header: bool = True) -> None:
        self._ledger, self._options, self._fitting = ledger, options, fitting
        self._graph = ledger.graph
        self.own = ledger.record.made
        self.difference = Difference(ledger.graph)
        self._keeps_columns = options.keep_missing and has_header
        self._nodes = NodeComparison(ledger, self.difference, options.retype, self._keeps_columns)
        self._types: dict[str, TypeComparison] = {}
        self._rows = 0
        self._labels: set[str] = set()
        self.objections: list[ConfigurationError] = []
        """What the guards have against the update."""
        self.notes: list[str] = []

    def nodes(self, rows: NodeRows) -> IntArray:
        self._rows += rows.count
        self._labels.update(label for labels, _ in rows.labels.groups(rows.count) for label in labels)
        return self._nodes.compare(rows)

    def relationships(self, rows: RelationshipRows, starts: IntArray, ends: IntArray) -> None:
        self._rows += rows.count
        # A foreign key without any link still says that the links of its rows are gone.
        groups = (
            rows.types.groups(rows.count) if rows.count else ((names, None) for names in rows.types.options if names)
        )
        for names, at in groups:
            own = (starts, ends, rows.columns)
            if at is not None:
                own = starts.take(at), ends.take(at), {key: column.take(at) for key, column in rows.columns.items()}
            self._of_type(names[0]).compare(Kind.of(rows, names), *own)

    def _of_type(self, type: str) -> TypeComparison:
        if type not in self._types:
            self._types[type] = TypeComparison(
                self._ledger, self.difference, type, self._options.keep_missing, self._keeps_columns
            )
        return self._types[type]

    def kept_nodes(self, space: str, keys: Keys) -> IntArray:
        return self._nodes.kept(space, keys) if self._options.keep_missing else super().kept_nodes(space, keys)

    def hold_keys(self, size: int) -> None:
        comparisons = self._nodes.memory_bytes + sum(one.memory_bytes for one in self._types.values())
        self._fitting.hold_keys(size and size + comparisons + self.difference.memory_bytes)

    # --- after the last row

    def finish(self, inferred: Plan | None = None) -> None:
        """Find what the source no longer has, and ask the guards.

        ``inferred`` is the plan if this run has made it. If it lacks an earlier type of links, that may be an accident.
        """
        self._nodes.release()
        read_nodes = self.difference.kept(Element.NODE)
        self._find_missing_nodes()
        self._find_missing_relationships(read_nodes, inferred)
        deleted = self.difference.deleted
        if not (len(read_nodes) or self._options.delete_many) and (objection := self._other_source()):
            self.objections.insert(0, objection)
        attached = self._graph.attached(deleted[Element.NODE])
        if len(foreign := attached[~is_in(attached, deleted[Element.RELATIONSHIP])]):
            deleted[Element.RELATIONSHIP] = joined_ids([deleted[Element.RELATIONSHIP], foreign])
            if not self._options.delete_links:
                links = counted(len(foreign), "relationship")
                self.objections.append(
                    ConfigurationError(
                        f"The nodes that the update would delete have {links} that this source did not make.",
                        hint=f"To delete those too, add {Use('delete_links', True)}. "
                        f"To keep the nodes, add {Use('keep_missing', True)}.",
                    )
                )
        adopted = joined_ids(self._nodes.adopted)
        if count := int((owners(self._nodes.groups, adopted) < 0).sum()):
            self.notes.append(f"The source now owns {counted(count, 'node')} that had its keys already.")

    def _other_source(self) -> ConfigurationError | None:
        """Return the objection to a source that has none of its nodes any more, if it looks like another one."""
        deletes = any(map(len, self.difference.deleted.values()))
        if deletes and not self._rows:
            return _too_many("The source has no rows, so the update would delete all that it made")
        labels = sorted({label for group in self._nodes.groups for label in group.kind.names})
        if labels and self._labels.isdisjoint(labels) and (deletes or self._labels):
            return ConfigurationError(
                f"The source no longer gives {named(labels)}, as when its format or its file's name has changed.",
                hint=f"Name the label, as with {Use('label', labels[0])}. "
                f"If its nodes are meant to have other labels, add {Use('delete_many', True)}.",
            )
        return None

    def _find_missing_nodes(self) -> None:
        existing, lost = Counter[str](), Counter[str]()
        gone: list[IntArray] = []
        for group, (count, missing) in zip(self._nodes.groups, self._nodes.missing(), strict=True):
            if self._options.keep_missing:
                self.difference.keep(group.kind, missing, group.properties)
                continue
            gone.append(missing)
            for label in group.kind.names or ("",):
                existing[label] += count
                lost[label] += len(missing)
        self.difference.deleted[Element.NODE] = joined_ids(gone)
        for label, count in lost.items():
            self._guard(count, existing[label], f"nodes `{label}`" if label else "nodes without a label")

    def _find_missing_relationships(self, read_nodes: IntArray, inferred: Plan | None) -> None:
        given = set(self._types)
        for group in self.own.of(Element.RELATIONSHIP):
            self._of_type(group.kind.names[0])
        nodes, gone = self.difference.deleted[Element.NODE], [NO_IDS]
        for type, comparison in self._types.items():
            comparison.finish()
            count, ids, starts, ends = comparison.missing(read_nodes)
            gone.append(ids)
            # One that goes with its node was judged with that, and one that is replaced is no loss.
            lost = int((~(is_in(starts, nodes) | is_in(ends, nodes))).sum()) - comparison.added
            if inferred is None or type in given:
                self._guard(lost, count, f"relationships `{type}`")
            elif lost > 0 and not self._options.delete_many:
                self.objections.append(_dropped_type(type, count, inferred))
        self.difference.deleted[Element.RELATIONSHIP] = joined_ids(gone)
        self._types = {}

    def _guard(self, lost: int, count: int, what: str) -> None:
        if lost > max(FEW_ROWS, LOST_SHARE_MAX * count) and not self._options.delete_many:
            self.objections.append(_too_many(f"The update would delete {lost:,} of the source's {count:,} {what}"))

    def added(self, element: Element) -> int:
        """Count the new nodes or relationships."""
        return sum(len(step.ids) for step in self.difference.creations if step.element is element)

    def counts(self, is_dry_run: bool) -> Updated:
        """Count the other changes, and add the notes on them."""
        changes, deleted = self.difference.changes, self.difference.deleted
        nodes, relationships = (
            len(distinct(joined_ids(step.ids for step in changes if step.element is element)))
            for element in (Element.NODE, Element.RELATIONSHIP)
        )
        edits = self._overwritten_edits() if is_dry_run else None
        vectors = sum(self._stale_vectors())
        return Updated(
            nodes, len(deleted[Element.NODE]), relationships, len(deleted[Element.RELATIONSHIP]), edits, vectors
        )

    def _overwritten_edits(self) -> int | None:
        record = self._ledger.record
        steps = [step for step in self.difference.changes if isinstance(step, NewValues)]
        if not steps:
            return 0
        if record.since is None or (edits := self._graph.edits(record.since, record.name)) is None:
            self.notes.append("The history does not tell which of the values that would change were edited by hand.")
            return None
        counts = Counter[str]()
        for element, key, ids in edits:
            for step in steps:
                if step.element is element and key is not None and key in step.columns:
                    counts[key] += int(is_in(step.ids, ids).sum())
        for key, count in (+counts).items():
            self.notes.append(f"warning: the update would overwrite {counted(count, 'edit')} of `{key}`")
        return counts.total()

    def _stale_vectors(self) -> Iterator[int]:
        texts = (step for step in self.difference.changes if isinstance(step, NewValues) and step.is_text)
        ids = distinct(joined_ids(step.ids for step in texts if step.element is Element.NODE))
        if not len(ids):
            return
        own = {key for group in self.difference.ownership().groups for key in group.properties}
        for key, count in self._graph.vector_counts(ids).items():
            if key not in own:
                self.notes.append(f"warning: a text changes in {counted(count, 'node')} whose vector `{key}` stays")
                yield count

    def commit(self, version: Version, checksum: str, types: Mapping[str, RecordedType]) -> None:
        """Commit the difference, or raise the first objection."""
        if self.objections:
            raise self.objections[0]
        before = self._ledger.record
        marks = tuple(sorted(version.recorded_marks))
        types = {**before.types, **types} if self._options.keep_missing else types

        def record_of(owned: Ownership, since: int | None, is_last: bool) -> Record:
            if not is_last:
                return replace(before, owned=owned, fingerprint="", attempt=None, is_updating=True)
            if not owned.groups:
                return Record(before.name)
            is_partial = before.is_partial and self._options.keep_missing
            return Record(before.name, owned, version.fingerprint, checksum, marks, types, since, is_partial=is_partial)

        self._fitting.hold_keys(self.difference.memory_bytes)
        try:
            self.difference.commit(self._ledger, self._fitting, record_of)
        finally:
            self._fitting.hold_keys(0)


def _too_many(what: str) -> ConfigurationError:
    return ConfigurationError(
        f"{what}.",
        hint=f"If the source is complete, add {Use('delete_many', True)}. "
        f"If it holds only changes, add {Use('keep_missing', True)}.",
    )


def _dropped_type(type: str, count: int, plan: Plan) -> ConfigurationError:
    links = counted(count, "relationship")
    message = f"This run makes no links `{type}`, so the update would delete the source's {links} of that type."
    way = "give the options of the first import, or a plan that has them"
    doubt = next((doubt for doubt in plan.doubts if doubt.entry.type == type), None)
    if doubt is not None:
        message += f" Today's values leave the link in doubt: {doubt.evidence}."
        way = "update from a plan that has them"
        entry = doubt.entry
        if isinstance(entry, ForeignKey) and entry.target_key is None:
            link = f"{type}={entry.source}.{entry.column}:{entry.target}"
            way = f"add {Use('foreign_keys', link)}"
    return ConfigurationError(message, hint=f"To keep them, {way}. To delete them, add {Use('delete_many', True)}.")
