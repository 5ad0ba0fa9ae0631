"""Find the prefix that the names of some tables share, such as ``shop_`` or ``dbo.``. It says nothing of any."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from itertools import takewhile
from typing import Final

from ..files.file_groups import label_for
from .drafts import Draft
from .links import Links

_OF_DATA_IMPORTER: Final = re.compile(r".*\.(nodes|relationships)\.(\w+)\.\w+")
"""The names of the files that Neo4j's Data Importer saves."""


def shorten_labels(headers: Sequence[Draft], links: Links) -> None:
    """Let columns refer to a table by its label with and without that prefix.

    Scripts rely on the labels of earlier releases, so the short one replaces the label only with ``guess_links``, or
    if the files say that it is the label. It never does if an option has the long one.
    """
    undecided = [header for header in headers if header.where in links.undecided and header.names]
    files = {header.names[0]: os.path.basename(header.where) for header in undecided}
    declared = {label: _OF_DATA_IMPORTER.fullmatch(name) for label, name in files.items()}
    is_declared = len({found and found[1] for found in declared.values()} - {None}) == 2
    if is_declared:
        short = {label: found[2] for label, found in declared.items() if found}
    else:
        short = dict(zip(files, without_common_words(list(files)), strict=True))
    options = " ".join((*links.keys, *links.sources, *links.targets, *links.foreign_keys)).replace("_", "").lower()
    renames = (is_declared or links.guesses) and not any(label.lower() in options for label in short)
    for header in undecided:
        label = header.names[0]
        if renames:
            header.names, header.other_label = (short.get(label, label),), label
        else:
            header.other_label = short.get(label, "")


def without_common_words(labels: Sequence[str]) -> list[str]:
    """Remove the first words that all of several labels have, if each has more.

    >>> without_common_words(["ShopDbOrders", "ShopDbOrderItems"]), without_common_words(["Order", "OrderItems"])
    (['Orders', 'OrderItems'], ['Order', 'OrderItems'])
    """
    split = [re.split(r"(?<=[^\W_A-Z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", label) for label in labels]
    columns = zip(*(words[:-1] for words in split), strict=False) if len(labels) > 1 else ()
    count = len(list(takewhile(lambda words: len(set(words)) == 1, columns)))
    short = [label_for("".join(words[count:])) for words in split]
    return short if count and all(label[0].isalpha() for label in short) else list(labels)
