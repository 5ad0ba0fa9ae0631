"""What the user can do about a remark or an error of an import. It is data, which each interface puts into words."""

from __future__ import annotations

import shlex
from enum import StrEnum, auto

from msgspec import Struct

from memoradb.core.errors import ArgumentError


class Step(StrEnum):
    """The kinds of advice. The web UI words them in ``ui/src/views/start/advice.ts``."""

    CHOOSE_DATES = auto()
    """Its values are the orders that fit."""
    NAME_ENCODING = auto()
    NAME_YOURSELF = auto()
    NAME_SPACE = auto()
    KEEP_SECRETS = auto()
    INCLUDE_ERASED = auto()
    INCLUDE_BRANCHES = auto()
    DECIDE_ON_DELETED = auto()
    IMPORT_AS_NEW = auto()
    CHOOSE_PROJECT = auto()
    """Its value is the id of the source. A dry run has none."""
    REPLACE_SOURCE = auto()
    """Its value is the id of the source."""
    KEEP_DELETED = auto()
    """Its value is the transaction that has ended the notes. A dry run has none."""


class Advice(Struct, frozen=True):
    """A step, with the values that it needs."""

    step: Step
    values: tuple[str, ...] = ()

    def for_terminal(self, store_option: str = "") -> str:
        """Word it with the options of ``memoradb memory import``. Commands end in ``store_option``."""
        value = shlex.join(self.values)
        match self.step:
            case Step.CHOOSE_DATES:
                return f"Give --dates {' or --dates '.join(self.values)}."
            case Step.NAME_ENCODING:
                return "If it is text, name its encoding with --encoding."
            case Step.NAME_YOURSELF:
                return "If one is you, import again with --me NAME."
            case Step.NAME_SPACE:
                return "For a chatbot, import all users together or give --space."
            case Step.KEEP_SECRETS:
                return "If they are none, import with --keep-secrets."
            case Step.INCLUDE_ERASED:
                return "--erased imports them too."
            case Step.INCLUDE_BRANCHES:
                return "--branches imports them."
            case Step.DECIDE_ON_DELETED:
                return "If a disk is missing, connect it. Otherwise import with --end-deleted or --keep-deleted."
            case Step.IMPORT_AS_NEW:
                return "Import it as a new source. To replace the other one, remove that."
            case Step.CHOOSE_PROJECT if value:
                command = f"memoradb memory import --again {value} --project .{store_option}"
                return f"To offer all of them in one repository, and then only there, run in it: {command}"
            case Step.CHOOSE_PROJECT:
                return "To offer all of them in one repository, and then only there, import with --project."
            case Step.REPLACE_SOURCE:
                return f"If this file replaces it, run: memoradb memory remove-source {value}{store_option}"
            case Step.KEEP_DELETED if value:
                command = f"memoradb memory undo {value}{store_option}"
                return f"To keep them in use, import with --keep-deleted from now on, and run: {command}"
            case Step.KEEP_DELETED:
                return "To keep them in use, import with --keep-deleted."


class NeedsChoice(ArgumentError):
    """An import cannot read a file, or cannot go on, until the user follows some advice."""

    def __init__(self, message: str, advice: Advice) -> None:
        super().__init__(message, hint=advice.for_terminal())
        self.advice = advice
