"""Find the replies whose turn changed a file that a question names.

The index is built in memory from the property ``changed``, so it covers what any release has captured.

Such files count like cues of the reply. A question names one by the end of its path, such as ``ledger/router.py``, or
by ``router`` if no text has that word.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.storage.text.corpus import Postings
from memoradb.storage.text.tokens import tokens
from memoradb.storage.view import Element, GraphView

from ..cache import Arrays, Cache
from ..call import Call
from ..model.restrictions import GUARDED_KEYS, have
from ..selecting.corpus import Corpus
from .question import Question

_PATH: Final = re.compile(r"[\w.-]+(?:[/\\][\w.-]+)*")
_DECIDING: Final = ("changed", *GUARDED_KEYS)


class NamedFile(NamedTuple):
    """A file as a question spells it, the terms of that, and the ascending slots of the replies that changed it."""

    spelling: str
    terms: frozenset[str]
    slots: IntArray


class _Index(NamedTuple):
    """The files of the nodes below ``nodes_top``. It is never modified, so racing readers need no lock."""

    nodes_top: int
    by_name: dict[str, dict[str, list[int]]]
    """The slots of each path, by the file's name without its extensions."""

    def extended(self, view: GraphView) -> _Index:
        """Return an index that also has the later nodes of a view."""
        slots = slots_of(view.nodes_with_label("Memory"))
        slots = slots[slots.searchsorted(self.nodes_top) :]
        slots = slots.compress(have(view, slots, "changed"))
        added = defaultdict[str, list[int]](list)
        changed = view.property(Element.NODE, slots, "changed").values()
        for slot, paths in zip(checked(slots.tolist()), changed, strict=True):
            for path in paths if isinstance(paths, list) else ():  # plain MemQL may have written anything
                added[str(path)].append(slot)
        updated: dict[str, dict[str, list[int]]] = {}
        for spelling, own in checked(list(added.items())):
            path = _normalised(spelling)
            name = _name_of(path)
            if name not in updated:
                updated[name] = dict(self.by_name.get(name, {}))
            updated[name][path] = updated[name].get(path, []) + own
        return _Index(view.nodes_top, self.by_name | updated)


def named_files(call: Call, corpus: Corpus, asked: Question, terms: Sequence[Postings]) -> list[NamedFile]:
    """Return the changed files that a question names by the end of their path.

    A name without its extension counts only if no text has that word, since it may be an ordinary one.
    """
    if "changed" not in corpus.view.property_keys():
        return []
    by_name, found = _index_of(call.unguarded).by_name, list[NamedFile]()
    said = {term.name for term in terms if term.documents}
    for spelling in checked(list(dict.fromkeys(word.rstrip(".") for word in _PATH.findall(asked.text)))):
        wanted = _normalised(spelling)
        name = _name_of(wanted)
        if name not in by_name:
            continue
        words = tokens(spelling)
        own = frozenset(term for term, token in asked.words.items() if token in words)
        takes_any = wanted == f"/{name}" and own.isdisjoint(said)
        slots: list[int] = []
        for path, replies in by_name[name].items():
            if takes_any or path.endswith(wanted) or wanted.endswith(path):
                slots += replies
        if own and slots:
            found.append(NamedFile(spelling, own, distinct(np.array(slots, np.int64))))
    return found


def _index_of(call: Call) -> _Index:
    view = call.context.view
    table = call.state.cache(Arrays).setdefault("files", Cache(_DECIDING)).table(view)
    index = table.get("index")
    if index is None or view.nodes_top < index.nodes_top:
        index = _Index(0, {})
    if index.nodes_top < view.nodes_top:
        index = table["index"] = index.extended(view)
    return index


def _normalised(path: str) -> str:
    """Return a path with a leading slash, so that a suffix of it consists of whole names."""
    return "/" + path.casefold().replace("\\", "/").removeprefix("./").lstrip("/")


def _name_of(path: str) -> str:
    return path.rpartition("/")[2].lstrip(".").partition(".")[0]
