"""Wait for the turns that a holder captures itself."""

from memoradb.core.host.hook_folder import HookFolder
from tests.waiting import eventually


def await_captures(store):
    """Return once the holder has captured the events that it has accepted."""
    eventually(lambda: not HookFolder(str(store)).queued())
