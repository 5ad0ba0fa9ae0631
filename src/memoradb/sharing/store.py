"""The default data directory: one per user, shared by all of that user's programs."""

import os

from memoradb.core.host.local_paths import database_path
from memoradb.core.host.own_store import OFF_VARIABLE, VARIABLE, own_store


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
