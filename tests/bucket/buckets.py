"""Servers that keep a database in one bucket, and a search of its objects."""

import base64
import re
from contextlib import ExitStack
from itertools import count

from memoradb.bucket.bucket import Bucket
from memoradb.core.clock import ManualClock
from memoradb.memql.session import QueryEngine
from tests.backup.erased import MARKER
from tests.backup.sites import Store
from tests.traces import readings

COUNT = "MATCH (n:N) RETURN count(n)"


class Copy:
    """A database that a server of its own has claimed. ``requests`` lists what that server has asked of the store."""

    def __init__(self, bucket, name, requests, **options):
        self.bucket, self.name, self.requests = bucket, name, requests
        self.engine, self.owner = bucket.open(name, background=False, **options)
        self.execute = QueryEngine(self.engine).execute

    def count(self):
        return next(iter(self.execute(COUNT).rows()))[0]

    def close(self):
        self.engine.close()
        self.bucket.release(self.name, self.owner)


class Servers(ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.objects, self.clock, self.numbers = folder, {"names/system": b""}, ManualClock(), count()

    def bucket(self, before=lambda *_: None, key=None):
        return Bucket(Store(self.objects, before), f"{self.folder}/{next(self.numbers)}", key, self.clock)

    def open(self, name="ada", key=None, **options):
        requests = []
        copy = Copy(self.bucket(lambda *request: requests.append(request), key), name, requests, **options)
        self.callback(copy.engine.close)
        return copy


def holds(objects):
    """Return whether the marker is in an object, or in a piece that a manifest holds in Base64."""
    texts = [text for data in objects for text in readings(data)]
    inline = [piece for text in texts for piece in re.findall(rb'"objects/[\w-]+":"([^"]+)"', text)]
    return any(MARKER.encode() in text for text in texts) or bool(inline and holds(map(base64.b64decode, inline)))
