"""How often a day that is just ahead is taken for one of the year before."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import chain

from bench.report import Row
from memoradb.memory.text.dates import day_of, referred

from .data import Conversation

FAR_BACK = range(270, 367)
"""Nine to twelve months, in days."""


def far_back(name: str, conversations: Sequence[Conversation]) -> Row:
    """Count the single days in users' messages that lie far back, although the text has no word of that year."""
    single = far = 0
    for message in chain.from_iterable(conversation.messages for conversation in conversations):
        if message.speaker == "assistant" or message.at is None:
            continue
        said = day_of(message.at.date().isoformat())
        for period in referred(message.text, said) or ():
            if "/" in period:
                continue
            single += 1
            says_so = re.search(rf"{period[:4]}|last year|(?:year|months) ago", message.text)
            if said - day_of(period) in FAR_BACK and not says_so:
                far += 1
    return Row(f"{name}: days far back without a word of it", far, single, "all single days", "")
