"""The default data directory: one per user, shared by all of that user's programs."""

import os
import sys

from .local_paths import database_path

VARIABLE = "MEMORADB_DATA"
"""The environment variable that names another store."""

OFF_VARIABLE = "MEMORADB_OFF"


def own_store() -> str:
    """Return the path of the user's default store.

    ``XDG_DATA_HOME`` is ignored on purpose. Editors installed as snaps override it and MCP clients drop it, which would
    give one user's assistants different stores. So would AppData on Windows: what the children of a packaged app, such
    as Claude Desktop, create there is private to that app, and deleted with it. A store that is there already stays.

    Raises:
        ConfigurationError: the home directory is unknown.
    """
    match sys.platform:
        case "win32":
            local = os.environ.get("LOCALAPPDATA") or os.path.expanduser(os.path.join("~", "AppData", "Local"))
            folder = os.path.join(local, "memoradb")
            if not os.path.isdir(os.path.join(folder, "memory")):
                folder = os.path.join("~", ".memoradb")
        case "darwin":
            folder = "~/Library/Application Support/memoradb"
        case _:
            folder = "~/.local/share/memoradb"
    folder = os.path.expanduser(folder)
    if not os.path.isabs(folder):
        from ..errors import ConfigurationError

        raise ConfigurationError("This user has no home directory.", hint=f"Give --data DIRECTORY, or set {VARIABLE}.")
    return os.path.join(folder, "memory")


def remote_store() -> str:
    """Return the path that stands for all servers. The hook keeps its notes about them beside it."""
    return f"{own_store()}-remote"


def is_switched_off() -> bool:
    """Return whether the user has started the assistant that runs this process for a session without memory."""
    return os.environ.get(OFF_VARIABLE, "").strip().lower() in ("1", "true", "yes", "on")


def directory(given: str | None, make: bool = True) -> str:
    """Return ``given``, else ``MEMORADB_DATA``, else the user's default store.

    Args:
        given: the directory from the command line, if any.
        make: whether to create the default store's parent directory, accessible only to its owner.

    Raises:
        ConfigurationError: the home directory is unknown, or ``database_path`` refuses the path.
    """
    named = given or os.environ.get(VARIABLE)
    store = database_path(named) if named else own_store()
    if make and _is_own(store):
        os.makedirs(os.path.dirname(os.path.abspath(store)), mode=0o700, exist_ok=True)
    return store


def _is_own(store: str) -> bool:
    has_home = os.path.isabs(os.path.expanduser("~"))
    return has_home and os.path.abspath(store) == own_store()
