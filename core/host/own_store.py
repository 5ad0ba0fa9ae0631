"""Where the user's default store is."""

import os
import sys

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
