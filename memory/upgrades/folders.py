"""Find the folder of a session that an earlier release captured outside a repository.

Such a session has no project, and its longer replies have the folder as their ``branch``. To give it a project would be
an edit, so this is worked out on reading.
"""

from __future__ import annotations

from collections.abc import Collection

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.host.folders import is_absolute, is_within
from memoradb.core.numeric.array_sets import is_in

from ..selecting.corpus import Corpus, sessions_of


def were_captured_in(corpus: Corpus, rows: IntArray, projects: Collection[str], folder: str) -> BoolArray:
    """Return a mask of the passages whose sessions name this folder or one of its projects, or no folder at all."""
    sessions, noted = sessions_of(corpus, rows), corpus.of_all_rows("branch").take(rows)
    folders = {name for name in noted.tolist() if isinstance(name, str) and is_absolute(name)}
    own = {name for name in folders if name in projects or is_within(name, folder)}

    def name_one_of(names: set[str]) -> BoolArray:
        is_named = np.fromiter((isinstance(name, str) and name in names for name in noted), np.bool_, len(noted))
        return is_in(sessions, sessions.compress(is_named))

    return name_one_of(own) | ~name_one_of(folders)
