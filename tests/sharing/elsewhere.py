"""Open a directory as another process would, so that one test can be both the holder and a joiner."""

import threading
from unittest.mock import patch

import memoradb
from memoradb.sharing import handles

_replacing = threading.RLock()


class AnotherProcess:
    """Its handles share nothing with the other handles of this process, and so join them over a socket."""

    def __init__(self):
        self._directories = handles._Directories()

    def open(self, path, **settings):
        with _replacing, patch.object(handles, "_directories", self._directories):
            return memoradb.open(path, **settings)


def open_elsewhere(path, **settings):
    return AnotherProcess().open(path, **settings)
