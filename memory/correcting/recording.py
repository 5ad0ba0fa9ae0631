"""Work out the ``errata`` that an export gives its nodes in the place of ``former``; see ``model.errata``."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..model.access import Audience, Restriction
from ..model.changed import Change, changes
from ..model.errata import ELSEWHERE, ERRATA, NONE, Errata, Repetition, errata_at, former_at, is_denied_at
from ..model.former import FORMER, has_secret, secrets_taken_out
from ..model.restrictions import BASED_ON, are_withheld, with_sources
from ..model.withdrawals import REPEATS, STATED
from ..selecting.gate import Gate
from .claims import sentence_spans
from .corrector import Corrector, latest, slot_of

_NODE: Final = Element.NODE


def errata_of(call: Call, nodes: Sequence[int], spaces: Collection[str] | None) -> Iterator[tuple[int, Errata]]:
    """Yield those of some nodes that need errata in an export of some spaces, or of all, each with these."""
    view = call.context.view
    if spaces is None and not {FORMER, ERRATA}.intersection(view.property_keys()):
        return
    recorder = _Recorder(call, spaces)
    for node in checked(nodes):
        slot = view.slot_of_id(_NODE, node)
        if slot >= 0 and (errata := recorder.record(slot)) is not None:
            yield node, errata


class _Recorder:
    """Records what the importing store could not find out. It matches the texts that are in the export by itself."""

    def __init__(self, call: Call, spaces: Collection[str] | None) -> None:
        self._call = call
        self._view = call.context.view
        self._spaces = spaces
        self._corrector = Corrector(call)
        self._gate = Gate(call, Audience.SEARCH)
        self._changes = {change.slot: change for change in changes(call)}
        self._secrets = {slot: list(change.secrets) for slot, change in self._changes.items() if change.secrets}
        """The secrets that the importing store will not know, by the slot of the memory that lost them."""
        for change in self._changes.values() if spaces is not None else ():
            if change.successor and change.content in change.texts:
                self._add_secrets_of_replaced(change)
        self._all_secrets = [secret for secrets in self._secrets.values() for secret in secrets]

    def _add_secrets_of_replaced(self, change: Change) -> None:
        """A replaced memory keeps its text, so its secrets follow from an export that has it and its successor."""
        last = latest(self._call, change.slot)
        if last != change.slot and not (self._is_exported(change.slot) and self._is_exported(last)):
            secrets = secrets_taken_out(change.content, str(self._item(last, "content")))
            self._secrets.setdefault(change.slot, []).extend(secrets)

    def record(self, slot: int) -> Errata | None:
        """Return the errata of a node. Each changed memory has some, which tells it from one of an older export."""
        content = self._item(slot, "content")
        if not (isinstance(content, str) and "Memory" in self._view.node_labels(slot)):
            denied_by = self._denied_by(slot, self._raw_text(slot))
            return Errata(denied_by=denied_by) if denied_by else None
        earlier = errata_at(self._view, slot)
        former = former_at(self._view, slot)
        change = self._changes.get(slot)
        errata = Errata(
            repeats=self._repeats(slot, content),
            denied_by=self._denied_by(slot, content),
            is_corrected=earlier.is_corrected or any(text != content for text in former.texts),
            lost_secret=earlier.lost_secret or bool(former.secrets),
            kept=() if change is None else _kept(change),
            corrected_ns=former.corrected_ns,
            removed_ns=former.removed_ns,
            is_disputed=former.is_disputed,
        )
        is_changed = self._item(slot, FORMER) is not None or self._item(slot, ERRATA) is not None
        return errata if is_changed or errata != NONE else None

    def _repeats(self, slot: int, content: str) -> tuple[Repetition, ...]:
        found = set(self._corrector.former_claims_in(slot, content))
        if self._spaces is not None and (self._item(slot, "speaker") or self._item(slot, "role")):
            citing = self._view.neighbours(slot, (BASED_ON,), Direction.IN)
            if any(other in self._changes and not self._is_exported(other) for other in citing):
                found.add(Repetition(ELSEWHERE, is_stated=True))
        return tuple(sorted(found))

    def _denied_by(self, slot: int, text: str) -> tuple[str, ...]:
        ids: set[str] = set()
        if is_denied_at(self._view, slot):
            ids.update(self._name(slot_of(self._view, id)) for id in errata_at(self._view, slot).denied_by)
        if self._all_secrets and has_secret(text, self._all_secrets):
            ids.update(self._name(origin) for origin, secrets in self._secrets.items() if has_secret(text, secrets))
        if self._spaces is not None and self._is_restricted_from_outside(slot):
            ids.add(ELSEWHERE)
        return tuple(sorted(ids))

    def _is_restricted_from_outside(self, slot: int) -> bool:
        """Return whether a memory is kept from models by a relationship that leads out of the export."""
        if are_withheld(self._view, np.array([slot])).item():
            return False
        if not all(map(self._is_exported, self._view.neighbours(slot, (REPEATS, STATED), Direction.OUT))):
            return True
        if not self._view.neighbours(slot, (BASED_ON,), Direction.OUT) or self._gate.admits_one(slot):
            return False
        sources = BitMap()
        for restriction in (Restriction.WITHHELD, Restriction.EXCLUDED):
            sources |= with_sources(self._view, restriction, BitMap([slot]))
        return not all(map(self._is_exported, sources))

    def _raw_text(self, slot: int) -> str:
        """Return the values of a raw text or a name of a memory that lost a secret. No other is searched for one."""
        if not self._secrets:
            return ""
        described = self._view.expand(np.array([slot]), ("FROM", "ABOUT"), Direction.IN).node.tolist()
        if self._secrets.keys().isdisjoint(described):
            return ""
        return "\n".join(map(str, self._view.properties(_NODE, slot).values()))

    def _name(self, slot: int) -> str:
        return str(self._item(slot, "id")) if slot >= 0 and self._is_exported(slot) else ELSEWHERE

    def _is_exported(self, slot: int) -> bool:
        return self._spaces is None or (self._item(slot, "space") or "") in self._spaces

    def _item(self, slot: int, key: str) -> Any:
        return self._view.item(_NODE, slot, key)


def _kept(change: Change) -> tuple[tuple[int, int], ...]:
    """Return the sentences of a corrected memory that have never changed."""
    earlier = change.earlier_texts
    if change.kind != "corrected" or not earlier:
        return ()
    content = change.content
    return tuple(span for span in sentence_spans(content) if all(content[slice(*span)] in old for old in earlier))
