"""Who runs a statement, and the one function that decides what they may do.

Procedures and routes declare an ``Action`` and decide nothing themselves.
"""

from __future__ import annotations

from enum import Enum, Flag, auto
from typing import Final

from msgspec import Struct

from .errors import ConfigurationError, MemoraDBError, MemQLError
from .origin import Origin
from .spaces import Spaces


class Need(Flag):
    """What an action demands of its caller."""

    NOTHING = 0
    WRITER = auto()
    NO_MODEL = auto()
    LOCAL = auto()
    ARCHITECT = auto()
    ADMIN = auto()
    ALL_SPACES = auto()
    ERASER = auto()
    OWNER = WRITER | NO_MODEL | LOCAL | ALL_SPACES


class Caller(Struct, frozen=True):
    """A client as its session has authenticated it. The default is the program that has the database open."""

    origin: Origin = Origin()
    """Its name, and the tool to record with its writes."""
    protocol: str = ""
    address: str = ""
    """The client's host or process."""
    token: str | None = None
    """The name of its token. A caller with one cannot choose the principal of its writes."""
    is_read_only: bool = False
    is_local: bool = True
    """Whether it can open the data directory, unlike a client of a server's port."""
    is_model: bool = False
    is_forwarded: bool = False
    """Whether another member of the cluster has authenticated it."""
    import_directory: str = ""
    """The directory that its LOAD CSV may read."""
    spaces: Spaces | None = None
    """The spaces that it is restricted to, or None if it sees the whole database."""
    user: str | None = None
    """The user that it has signed in as."""
    lacks: Need = Need.NOTHING
    """The roles that its user or token does not have."""
    import_hosts: str = ""
    """The hosts that its LOAD CSV may read from, separated by commas."""
    has_owner_token: bool = False
    """Whether it is a window with the token that is kept in the data directory."""
    is_uncaptured: bool = False
    """Whether it is an assistant whose sessions are not captured where it works. No log may then keep its words."""
    person: str | None = None
    """Whose words it stores: its user, or a token that has spaces of its own. None stands for the store's owner."""

    @property
    def name(self) -> str:
        """The name of its token, or else what it calls itself."""
        return self.origin.principal or ""

    @property
    def is_restricted(self) -> bool:
        """Whether some space is out of its reach."""
        return self.spaces is not None and self.spaces.is_partial

    @property
    def may_see_files(self) -> bool:
        """Whether it could read the user's files itself, and so may be told what they have."""
        return (self.is_local or self.has_owner_token) and not (self.is_restricted or self.is_forwarded)


OWNER: Final = Caller()


class Action(Enum):
    """Something that not every caller may do, with the words for a refusal."""

    READ = "read", Need.NOTHING
    WRITE = "write", Need.WRITER
    CHANGE_SCHEMA = "create or drop indexes and constraints", Need.WRITER | Need.ALL_SPACES | Need.ARCHITECT
    ERASE = "erase", Need.WRITER | Need.NO_MODEL | Need.ERASER
    READ_FILES = "read files", Need.ALL_SPACES
    WATCH_SERVER = "see the server's metrics", Need.ALL_SPACES
    CHECKPOINT = "write a checkpoint", Need.WRITER | Need.ALL_SPACES | Need.ADMIN
    SEE_OTHERS = "see the transactions of others", Need.WRITER | Need.ALL_SPACES | Need.ADMIN
    SEE_SETTINGS = "see the settings", Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    WATCH_CLUSTER = "look at the cluster", Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    OPERATE_CLUSTER = "operate the cluster", Need.WRITER | Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    BACK_UP = "work with backups", Need.WRITER | Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    ADMINISTER = "administer users and databases", Need.WRITER | Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    CHOOSE_BACKUP = "choose the target, key or retention of backups", Need.OWNER
    SET_MEMORY = "change the memory settings of the whole store", Need.WRITER | Need.ALL_SPACES
    SET_RETENTION = "set or apply rules of retention", Need.WRITER | Need.NO_MODEL | Need.ALL_SPACES | Need.ADMIN
    CHOOSE_MODEL = "choose the store's models", Need.OWNER
    CALL = "use the files and ports of the server's process", Need.OWNER

    def __init__(self, words: str, needs: Need) -> None:
        self.words, self.needs = words, needs


ADMINISTRATION: Final = frozenset((Action.WATCH_CLUSTER, Action.OPERATE_CLUSTER, Action.BACK_UP))
"""The actions that concern one member, and that an operator needs most when a cluster has no leader."""


_FORBIDDEN: Final = "Neo.ClientError.Security.Forbidden"


def outside_spaces(what: str, hint: str | None = None) -> MemQLError:
    """Return the refusal of something that a caller's spaces do not allow."""
    message = f"This caller is restricted to some spaces, and may not {what}."
    return MemQLError(message, hint=hint, code=_FORBIDDEN, gqlstatus="42NFF")


def refusal(caller: Caller, action: Action, is_read_only: bool = False) -> MemoraDBError | None:
    """Return why a caller may not do something, or None if it may. A statement may itself be ``is_read_only``."""
    if caller.is_model and Need.NO_MODEL in action.needs:
        message = f"A model cannot {action.words}."
    elif (caller.is_read_only or is_read_only) and Need.WRITER in action.needs:
        who = f"The token `{caller.token}`" if caller.is_read_only and caller.token else "This connection"
        who = f"The user `{caller.user}`" if caller.is_read_only and caller.user else who
        needed = "an administrator's rights" if Need.ADMIN in action.needs & caller.lacks else "write access"
        problem = "the statement writes" if action is Action.WRITE else f"needs {needed} to {action.words}"
        message = f"{who} may only read, and {problem}."
    elif caller.is_restricted and Need.ALL_SPACES in action.needs:
        return outside_spaces(action.words)
    elif caller.lacks and (missing := caller.lacks & action.needs):
        who = "an administrator" if Need.ADMIN in missing else "an architect"
        who = "a user with the privilege ERASE" if Need.ERASER in missing else who
        return MemQLError(f"Only {who} may {action.words}.", code=_FORBIDDEN, gqlstatus="42NFF")
    elif not caller.is_local and Need.LOCAL in action.needs:
        return ConfigurationError(
            f"A client of a server may not {action.words}.",
            hint="Run the command with --data on the server's machine. The server can keep running.",
            code=_FORBIDDEN,
        )
    else:
        return None
    return MemQLError(message, code="Neo.ClientError.Statement.AccessMode", gqlstatus="25G02")


def is_refusal(error: Exception) -> bool:
    """Return whether an error says that a known caller lacks a right."""
    return isinstance(error, MemQLError) and error.gqlstatus in ("25G02", "42NFF")


def authorize(caller: Caller, action: Action, is_read_only: bool = False) -> None:
    """Raise the ``refusal``, if there is one."""
    if error := refusal(caller, action, is_read_only):
        raise error
