"""A database with a backup in memory, and the hash of each of its states."""

from contextlib import closing, contextmanager
from itertools import count

from memoradb.backup.repository import Repository
from memoradb.backup.restore import restore
from memoradb.backup.sender import back_up
from memoradb.backup.target import Stat
from memoradb.core.clock import ManualClock
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine

_numbers = count()


class Store:
    """A target that calls ``before(method, name)`` ahead of each operation."""

    location = "the store"

    def __init__(self, objects=None, before=lambda method, name: None):
        self.objects, self.before = {} if objects is None else objects, before

    def at_step(self, step, action):
        """Return a view of the store that runs ``action`` before an operation, and sets ``fired``."""
        steps, view = count(), Store(self.objects)
        view.fired = False

        def before(*_):
            if next(steps) == step:
                view.fired = True
                action()

        view.before = before
        return view

    def read(self, name):
        self.before("read", name)
        return self.objects.get(name)

    def write(self, name, data, durable=False):
        self.before("write", name)
        self.objects[name] = bytes(data)

    def create(self, name, data):
        self.before("create", name)
        return self.objects.setdefault(name, data) is data

    def list(self, folder):
        self.before("list", folder)
        return [name for name in self.objects.copy() if name.startswith(folder)]

    def stat(self, folder):
        """Like a disk that decays, give no sign of a change but the size."""
        found = {name: self.objects.get(name) for name in self.list(folder)}
        return {name: Stat(len(data), None) for name, data in found.items() if data is not None}

    def delete(self, names):
        self.before("delete", "")
        for name in names:
            self.objects.pop(name, None)

    def conceal(self, digest):
        return digest

    @property
    def ranges(self):
        return Repository.open(self).catalog.ranges

    @contextmanager
    def restored(self, root, to=None, **options):
        path = restore(self, f"{root}/{next(_numbers)}", to=to, **options).directory
        with closing(Engine.open(path, background=False)) as engine:
            yield engine


class Site:
    """Commits position n at n seconds after 1970."""

    def __init__(self, **options):
        self.vfs, self.clock, self.store, self.hashes = MemoryVfs(), ManualClock(), Store(), {}
        self.engine = Engine.open("/d", vfs=self.vfs, clock=self.clock, background=False, **options)
        self.queries = QueryEngine(self.engine)

    def write(self, commits=1, checkpoints=False):
        for _ in range(commits):
            self.clock.advance(10**9)
            self.queries.execute("MERGE (n:N) SET n.text = $text", {"text": f"{next(_numbers):0600}"})
            self.hashes[self.engine.position] = self.engine.store.state_hash()
        if checkpoints:
            self.engine.checkpoint()
            self.engine.rest()
        return self

    def back_up(self, store=None, **options):
        return back_up("/d", store or self.store, **{"vfs": self.vfs, "clock": self.clock, **options})
