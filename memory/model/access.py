"""Which audience may read which kind of memory. ``selecting.gate`` enforces it, and the guard its row ``LOOKUP``."""

from __future__ import annotations

from enum import Enum, auto
from typing import Final

MODEL_PIN: Final = "model_pin"
"""The property of a memory that a model has pinned. Earlier releases did not record that."""


class Restriction(Enum):
    """Why a memory may be kept from an audience."""

    WITHHELD = auto()
    """It waits for approval, or a person has hidden it."""
    EXCLUDED = auto()
    """It is a message with an ``Exclusion``: off the record, rewound, or a client's notice."""
    UNCORRECTED = auto()
    """It has a stored mark whose correction cannot be shown. That may have taken out a secret."""
    PERSONAL = auto()
    """It was stored as a private matter, such as health."""
    ARCHIVE = auto()
    """It is a chat, mail or note without a project."""
    QUOTATION = auto()
    """It is a message or other people's text, which must not become an instruction."""


class Audience(Enum):
    """Who reads, and for what. The last three apply in addition to another."""

    PERSON = auto()
    """The lists and lookups of the web UI, of the terminal and of programs."""
    PERSON_SEARCH = auto()
    """A search in the web UI, or one that names statuses."""
    PROGRAM = auto()
    """A program's search, whose results it may pass on to a model."""
    LOOKUP = auto()
    """Whatever a model reads, including lists, queries and resources."""
    SEARCH = auto()
    """A model's search, a context or a reminder."""
    DERIVED = auto()
    """What writes summaries, facts and rules."""
    BRIEFING = auto()
    """The briefing and the rules in force."""
    REPOSITORY_REMINDER = auto()
    """A reminder in a repository, where text goes to an employer's provider and colleagues may read along."""
    REPOSITORY_BRIEFING = auto()
    """What is given there although it matches no prompt."""
    THIRD_PARTY = auto()
    """Files of rules, which others read, and the model that writes cues."""


class Access(Enum):
    """Whether an audience gets a memory with a restriction."""

    YES = "yes"
    IF_PINNED = "if pinned"
    IF_PERSON_PINNED = "if a person pinned it"
    IF_MATCHED = "on a clear match"
    NO = "no"


_FOR_NO_MODEL: Final = {
    Restriction.WITHHELD: Access.NO,
    Restriction.EXCLUDED: Access.NO,
    Restriction.UNCORRECTED: Access.NO,
}
_UNLESS_PINNED: Final = {
    Restriction.WITHHELD: Access.NO,
    Restriction.EXCLUDED: Access.IF_PERSON_PINNED,
    Restriction.UNCORRECTED: Access.IF_PERSON_PINNED,
}
TABLE: Final[dict[Audience, dict[Restriction, Access]]] = {
    Audience.PERSON: {},
    Audience.PERSON_SEARCH: {Restriction.EXCLUDED: Access.NO},
    Audience.PROGRAM: {Restriction.EXCLUDED: Access.NO, Restriction.UNCORRECTED: Access.NO},
    Audience.LOOKUP: _UNLESS_PINNED,
    Audience.SEARCH: _FOR_NO_MODEL,
    Audience.DERIVED: _FOR_NO_MODEL,
    Audience.BRIEFING: _UNLESS_PINNED | {Restriction.QUOTATION: Access.IF_PINNED},
    Audience.REPOSITORY_REMINDER: {Restriction.PERSONAL: Access.IF_MATCHED, Restriction.ARCHIVE: Access.IF_PINNED},
    Audience.REPOSITORY_BRIEFING: {Restriction.PERSONAL: Access.IF_PINNED, Restriction.ARCHIVE: Access.IF_PINNED},
    Audience.THIRD_PARTY: {Restriction.PERSONAL: Access.NO},
}
"""A restriction that an audience does not list is ``YES``."""

INHERITED: Final = frozenset(Restriction) - {Restriction.QUOTATION}
"""What summaries, distilled facts, rules and corrections take from their sources. Their author is their own."""
