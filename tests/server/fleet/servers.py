"""A fleet in one process: real servers and links, with the store and gossip in memory."""

import asyncio
import threading
from contextlib import ExitStack, contextmanager
from itertools import count

from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.fleet.keys import Keys
from memoradb.server.fleet.statements import offer_servers
from memoradb.server.tenants.bucket_databases import StoredDatabases
from tests.backup.sites import Store
from tests.ports import free_port
from tests.server.fleet.in_memory import MemoryGossip
from tests.server.served import Served
from tests.server.ways_in import connect
from tests.waiting import eventually


class Servers(ExitStack):
    def __init__(self, folder, objects=None, **config):
        super().__init__()
        self._folder, self._config, self._objects = folder, config, objects or {}
        self.gossip = MemoryGossip(Keys(Store(self._objects)))
        self.served, self.members, self.stores, self._loops, self._running = {}, {}, {}, {}, {}
        self._numbers = count()

    def start(self, *names, mcp=False, bolt=True, syncs=False, **settings):
        for name in names:
            stack = self._running[name] = self.enter_context(ExitStack())
            store = self.stores[name] = Store(self._objects)
            stored = stack.enter_context(StoredDatabases(store, str(self._folder / name), **settings))
            ports = {"http_port": free_port(), "wire_port": free_port(), "mcp_port": mcp and free_port()}
            ports["bolt_port"] = bolt and free_port()

            def prepare(server, name=name, stored=stored):
                async def join_and_start():
                    self._loops[name], self.members[name] = asyncio.get_running_loop(), self.gossip.join(name)
                    server.add_databases(stored, 20)
                    server.join_fleet(self.members[name])
                    offer_servers(server.endpoint, self.members[name])
                    await start()

                start, server.start = server.start, join_and_start

            files = {"sync_directory": str(self._folder / "sync" / name)} if syncs else {}
            config = ServerConfig(**ports, **files, **self._config)
            server = stack.enter_context(running(stored.front, config, prepare))
            stack.callback(lambda name=name: self.leave(name))
            self.served[name] = Served(stored.front, server)
        eventually(lambda: all(len(one.all()) == len(self.members) for one in self.members.values()))
        return self

    def leave(self, name):
        """Let the others believe that a server is dead."""
        if members := self.members.pop(name, None):
            self._running[name].callback(members.listener.close)
            members.listener = members.listener.dup()
            self.gossip.leave(name)

    def stop(self, name):
        self._running[name].close()

    def on_loop(self, name, action):
        async def act():
            return action()

        return asyncio.run_coroutine_threadsafe(act(), self._loops[name]).result()

    @contextmanager
    def paused(self, name):
        """Keep a server's loop from running, while its connections stay open."""
        stopped, resumed = threading.Event(), threading.Event()
        self._loops[name].call_soon_threadsafe(lambda: (stopped.set(), resumed.wait()))
        stopped.wait()
        try:
            yield
        finally:
            resumed.set()

    def connect(self, name, database="", url="wire_url", **options):
        options = {"token": self._config.get("token"), **options}
        return connect(getattr(self.served[name], url), database=database or None, **options)

    def create(self, owner):
        """Create a database that a server owns, and return its name."""
        names = (f"db{number}" for number in self._numbers)
        name = next(name for name in names if self.members[owner].owner(name).name == owner)
        with self.connect(next(iter(self.members))) as client:
            client.execute("CREATE DATABASE $name", {"name": name})
        return name

    def holders(self, database):
        return [name for name, one in self.served.items() if database in one.server.endpoint.databases._open]
