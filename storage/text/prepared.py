"""The indexing that a commit does before it takes the writer lock.

It analyses its texts, and indexes batches and long texts in *drafts*: private tables that the index only appends.
"""

from __future__ import annotations

import threading
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import chain
from typing import Final, TypeAlias

from memoradb.core.concurrency.pieces import paced
from memoradb.core.values import Value

from ..changeset import Changeset
from ..index.entries import Entries
from ..view import Element, IndexDefinition
from .batches import extend_by_batch, is_batch
from .settings import Analysed, Settings, text_of
from .table import LATEST, Row, Table, Version

PREPARED_CHARACTERS: Final = 1 << 24
"""Characters of a commit that are analysed outside drafts. Their terms are held until it ends."""
DRAFT_CHARACTERS: Final = 1 << 14
"""Minimum characters of a draft."""

Batch: TypeAlias = Sequence[Sequence[Value]]
"""For each field, the values of some elements."""


class Prepared(threading.local):
    """The analysed texts and the drafts of the changeset that a thread is committing."""

    def __init__(self) -> None:
        self.texts: dict[str, Analysed] = {}
        self.drafts: dict[Hashable, Version] = {}

    def clear(self) -> None:
        """Discard everything."""
        self.texts, self.drafts = {}, {}

    def fill(self, batches: Iterable[Batch], index: IndexDefinition, settings: Settings, target: Table) -> None:
        """Prepare some batches. The words of drafts are added to the vocabularies of ``target``."""
        texts, room = self.texts, PREPARED_CHARACTERS
        for batch in batches:
            key = _texts(batch)
            own = list(filter(None, chain.from_iterable(key)))
            size = sum(map(len, own))
            # The draft of a single element is of no use if another of its fields has a text, but its terms are.
            is_whole = len(key[0]) > 1 and is_batch(settings, own)
            for text in () if is_whole else paced(own):
                if room < 0:
                    return
                if text not in texts:
                    texts[text] = settings.analysed(text)
                    room -= len(text) + 100
            if size >= DRAFT_CHARACTERS and key not in self.drafts:
                table, others = target.draft(), (None,) * len(index.keys)
                elements = enumerate(values + others for values in zip(*map(paced, key), strict=True))
                if is_whole:
                    extend_by_batch(table, settings, elements, 0)
                else:
                    table.extend(row for place, own in elements for row in self.rows(settings, place, own, 0))
                if table.count:
                    self.drafts[key] = table.at(LATEST)

    def rows(self, settings: Settings, slot: int, values: Sequence[Value], position: int) -> Iterator[Row]:
        """Return ``Settings.rows``, analysing only the texts that were not prepared."""
        texts = self.texts
        return settings.rows(slot, values, position, lambda text: texts.get(text) or settings.analysed(text))

    def draft(self, batch: Batch) -> Version | None:
        """Return the draft of exactly these texts, if there is one."""
        return self.drafts.get(_texts(batch))


def _texts(batch: Batch) -> tuple[tuple[str | None, ...], ...]:
    return tuple(tuple(map(text_of, paced(values))) for values in batch)


def batches_of(changeset: Changeset, index: IndexDefinition, added: Entries | None) -> Iterator[Batch]:
    """Yield the elements that are created together, and then those that a large update has ``added``.

    Of a small update, each changed value is yielded as if it were its element's only one.
    """
    labels, fields = set(index.labels), index.fields
    if index.element is Element.NODE:
        created = [new.properties for new in changeset.new_nodes if not labels.isdisjoint(new.labels)]
    else:
        created = [new.properties for new in changeset.new_relationships if new.type in labels]
    for columns in created:
        if count := max((len(columns[key]) for key in fields if key in columns), default=0):
            yield [columns[key].values() if key in columns else [None] * count for key in fields]
    if added is not None:
        if len(added):
            yield [column.values() for column in added.values[: len(fields)]]
        return
    for put in changeset.properties:
        if put.element is index.element and put.key in fields:
            for value in paced(put.values.values()):
                yield [[value if key == put.key else None] for key in fields]
