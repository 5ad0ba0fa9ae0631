"""The default data directory: one per user, shared by all of that user's programs."""

import os
import sys

VARIABLE = "MEMORADB_DATA"
OFF_VARIABLE = "MEMORADB_OFF"


def is_switched_off() -> bool:
    """Return whether the user has started the assistant that runs this process for a session without memory."""
    return os.environ.get(OFF_VARIABLE, "").strip().lower() in ("1", "true", "yes", "on")


def directory(given: str | None, make: bool = True) -> str:
    """Return ``given``, else ``MEMORADB_DATA``, else the user's default store.

    Args:
        given: the directory from the command line, if any.
        make: whether to create the default store's parent directory, accessible only to its owner.

    Raises:
        ConfigurationError: the home directory is unknown.
    """
    if found := given or os.environ.get(VARIABLE):
        return found
    store = own_store()
    if make:
        os.makedirs(os.path.dirname(store), mode=0o700, exist_ok=True)
    return store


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
        from memoradb.core.errors import ConfigurationError

        raise ConfigurationError("This user has no home directory.", hint=f"Give --data DIRECTORY, or set {VARIABLE}.")
    return os.path.join(folder, "memory")
