"""``memoradb serve``: load the sample if requested, open or join the database, and serve until signalled."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from socket import socket
from typing import TYPE_CHECKING, Any, Final

import click

import memoradb
from memoradb.bucket.places import store_at
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.sections import ready_to_hold
from memoradb.core.errors import ConfigurationError, CorruptionError, ForeignDirectory, StorageError
from memoradb.core.host.own_store import directory
from memoradb.core.ram.garbage import short_collections
from memoradb.core.text.printable import printable
from memoradb.database import open_here
from memoradb.server.access.tokens import Tokens, read_tokens
from memoradb.server.app import Server, listening_socket, listening_sockets
from memoradb.server.backup import following
from memoradb.server.config import ServerConfig
from memoradb.server.models import Models
from memoradb.server.observing.log_queue import STDOUT, log_in_background
from memoradb.server.observing.statement_log import append
from memoradb.server.proxy import Contents, contents_of, forward
from memoradb.server.settings import SETTINGS, Settings
from memoradb.server.tenants.bucket_databases import FRONT, LOCATION, StoredDatabases
from memoradb.server.tenants.databases import SYSTEM, DatabaseStore, Subfolders
from memoradb.server.transport.tls import certificate_of
from memoradb.sharing.attach import attach
from memoradb.sharing.claim import IDENTITY, is_read_only
from memoradb.sharing.holder import holder_of
from memoradb.sharing.leaving import dismiss
from memoradb.sharing.open import hold
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.directory import read_seat, refuse_inside

from .access import Access
from .banner import announcement
from .ending import signals
from .progress import recovery_progress
from .samples import load_sample

if TYPE_CHECKING:
    from memoradb.backup.target import Target
    from memoradb.server.fleet.members import Members

KEEPING_SECONDS: Final = 60.0
"""Interval at which each of several databases checks its lock file. The usual half second adds up to much work."""

_OF_MEMBERS: Final = ("join", "expect", "join_token_file", "listen", "advertise")


def run_server(settings: Settings) -> None:
    """Serve until interrupted. Raise ``StorageError`` at the end if the database has stopped accepting writes."""
    folder, location = settings.values["databases"], settings.values["store"]
    if folder is None and location is not None:
        raise ConfigurationError("--store needs --databases, a folder for its cache.")
    for name in ("weight", "forward_port", *(("join", "advertise") if location else ())):
        if settings.sources[name] != "default" and not (location and settings.values["listen"]):
            raise ConfigurationError(f"{SETTINGS[name].flag} needs --store and --listen.")
    data = directory(settings.values["data"]) if folder is None else _system_in(folder, settings)
    config = settings.server_config()
    read_tokens(data)  # report damaged files now
    certificate_of(config)
    Models(config)  # checks their settings
    config.check(location is not None or _may_authenticate(data))
    if config.log_file is not None:
        refuse_inside(data, config.log_file)
        try:
            append(config.log_file, b"")
        except OSError as error:
            raise ConfigurationError(f"The log file {config.log_file} cannot be written: {error.strerror}.") from error
    log_in_background()
    _allow_more_files()
    with Access(settings, config, data) as access:
        if folder is None and (any(map(settings.values.get, _OF_MEMBERS)) or read_seat(RealVfs(), data)):
            from .member import run_member

            run_member(data, settings, config, access)
        else:
            _run_alone_or_in_fleet(data, settings, config, access)


def _run_alone_or_in_fleet(data: str, settings: Settings, config: ServerConfig, access: Access) -> None:
    config, listeners = _listening(config, settings)  # report a busy port before the slow work
    if settings.values["sample"] is not None:
        fill(data, settings.values["sample"])
    given = [name for name in ("durability", "history", "memory_limit") if settings.sources[name] != "default"]
    storage = {name: settings.values[name] for name in given}

    def announce(secured: ServerConfig, contents: Contents) -> None:
        click.echo("\n".join(announcement(secured, access, data, contents)))

    with short_collections(SystemClock()):
        if settings.values["databases"] is not None:
            asyncio.run(_serve_several(data, config, listeners, storage, settings, access))
        else:
            configure = partial(access.secured, config, data)
            asyncio.run(serve_until_stopped(data, configure, listeners, announce, storage, access.withdraw))


def _listening(config: ServerConfig, settings: Settings) -> tuple[ServerConfig, list[socket]]:
    """Listen on all ports, and return what is served. Bolt's is left out if it is taken and was not asked for."""
    if settings.sources["bolt_port"] != "default":
        return config, listening_sockets(config)
    listeners = listening_sockets(without := replace(config, bolt_port=0))
    try:
        return config, [*listeners, listening_socket(config.host, config.bolt_port)]
    except ConfigurationError:
        return without, listeners


def _system_in(folder: str, settings: Settings) -> str:
    """Return the directory of the database ``system``, or raise if ``--databases`` does not fit the other settings."""
    excluded = ["sample", "workers", "backup", "restore_directory"]
    excluded += _OF_MEMBERS if settings.values["store"] is None else ("expect", "join_token_file")
    excluded += (
        [] if settings.sources["data"].startswith("environment") else ["data"]
    )  # that names the user's own store
    if given := [name for name in excluded if settings.values[name]]:
        raise ConfigurationError(f"--databases does not go with {SETTINGS[given[0]].flag}.")
    system = os.path.join(folder, SYSTEM)
    if not folder or os.path.exists(os.path.join(folder, IDENTITY)) or read_seat(RealVfs(), system):
        raise ConfigurationError("--databases needs a folder for databases.", hint="Serve one database with --data.")
    if settings.values["store"] is not None and os.path.exists(system):
        hint = "Give an empty folder. To move a database into the store, back it up to STORE/databases/NAME."
        raise ConfigurationError(f"With --store, --databases is only a cache, but {folder} has databases.", hint=hint)
    if settings.values["store"] is None and os.path.exists(os.path.join(folder, LOCATION)):
        raise ConfigurationError(f"{folder} is the cache of a store.", hint="Add --store.")
    try:
        os.makedirs(folder, mode=0o700, exist_ok=True)
    except OSError as error:
        raise ConfigurationError(f"The folder {folder} cannot be created: {error.strerror}.") from error
    return system


async def _serve_several(
    system: str,
    config: ServerConfig,
    listeners: Sequence[socket],
    storage: Mapping[str, Any],
    settings: Settings,
    access: Access,
) -> None:
    def opener(path: str, create: bool) -> memoradb.Database:
        dismiss(path)
        return hold(path, keeping_seconds=KEEPING_SECONDS, create=create, **storage)

    stopped = stopping()
    async with AsyncExitStack() as stack:
        store: DatabaseStore
        if settings.values["store"] is None:
            place, database = (
                os.path.dirname(system),
                stack.enter_context(await asyncio.to_thread(opener, system, True)),
            )
            store = Subfolders(place, opener)
        else:
            root, cache = store_at(settings.values["store"]), os.path.dirname(system)
            store = stack.enter_context(
                await asyncio.to_thread(StoredDatabases, root, cache, config.backup_key, **storage)
            )
            place, database, system = root.location, store.front, f"{cache}/{FRONT}"
        area = secret = None
        if isinstance(store, StoredDatabases) and settings.values["listen"]:
            from memoradb.server.fleet.keys import Keys

            area = await asyncio.to_thread(store.bucket.area, "fleet")
            secret = (await asyncio.to_thread(Keys, area)).gossip
        config = access.secured(config, system, partial(_has_users, database), secret)
        server = Server(database, replace(config, mcp_memory_file=""), listeners)
        server.add_databases(store, settings.values["open_databases"], settings.values["drop_grace_days"])
        title, *lines = announcement(config, access, place, None)
        await server.models.start()  # before other servers hand databases over
        members = None
        if area is not None:
            members = await _join_fleet(server, area, settings.values, stack)
            lines.insert(0, f"  server {members.me.name}, which has found {len(members.all()) - 1} more")
        await server.start()
        click.echo("\n".join([title, *lines]))
        await _until(stopped)
        STDOUT.put("Stopping.")
        if members is not None:
            members.set_draining(True)  # the others take over while this server finishes its requests
        access.withdraw()
        await server.stop()


async def _join_fleet(server: Server, area: Target, values: Mapping[str, Any], stack: AsyncExitStack) -> Members:
    from memoradb.server.fleet.gossip import gossiping  # needs an extra
    from memoradb.server.fleet.statements import offer_servers

    seeds = (values["join"] or "").replace(",", " ").split()
    members = await stack.enter_async_context(
        gossiping(area, values["listen"], values["advertise"], seeds, values["weight"], values["forward_port"])
    )
    server.join_fleet(members)
    offer_servers(server.endpoint, members)
    return members


def _allow_more_files() -> None:
    """Raise the limit on descriptors, often 1,024, as far as allowed. A connection takes one, and a database four."""
    if sys.platform != "win32":
        import resource

        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        wanted = 10_240 if hard == resource.RLIM_INFINITY else hard  # macOS refuses more
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, wanted), hard))


def fill(data: str, name: str = "python") -> None:
    """Load the sample if the directory is missing or empty.

    It is loaded into a sibling directory that is renamed when complete, so an interrupted start leaves no partial
    database.

    Raises:
        DatabaseLocked: another process is loading the sample.
    """
    target = Path(data).absolute()
    if target.exists() and (not target.is_dir() or any(target.iterdir())):
        return
    part = target.with_name(f"{target.name}.loading")
    if part.exists():
        with suppress(CorruptionError, ForeignDirectory):
            open_here(str(part)).close()  # raises DatabaseLocked if another process is loading
        shutil.rmtree(part)
    try:
        with open_here(str(part)) as database:
            load_sample(database, name)
            database.checkpoint()
        _replace(part, target)
    finally:
        shutil.rmtree(part, ignore_errors=True)


def _replace(part: Path, target: Path) -> None:
    try:
        part.rename(target)
    except OSError:
        # The empty target cannot be replaced, for example a mount point, so move the contents instead. The identity
        # file goes last, so that an incomplete directory is rejected.
        for child in sorted(part.iterdir(), key=lambda p: p.name == "memoradb.json"):
            shutil.move(child, target / child.name)


async def serve_until_stopped(
    data: str,
    configure: Callable[[Callable[[], bool]], ServerConfig],
    listeners: Sequence[socket],
    announce: Callable[[ServerConfig, Contents], None],
    storage: Mapping[str, Any],
    before_closing: Callable[[], None] = lambda: None,
) -> None:
    """Serve until signalled, either directly or as a proxy for the process that has the database open.

    ``configure`` is called when the database exists, with a function that tells whether it has users. ``announce`` is
    called once, when clients can connect.
    """
    stopped = stopping()
    opener = partial(hold, data, progress=recovery_progress(), **storage)
    told, only_reads = False, is_read_only(data)

    def tell(config: ServerConfig, contents: Contents, holder: str = "") -> None:
        nonlocal told
        if holder:
            click.echo(f"{data} is open in {holder}, which answers what comes here. This one takes over when it ends.")
            if storage:
                click.echo(f"Until then, that process decides {', '.join(storage)}.")
        elif told:
            STDOUT.put(f"This process has {data} open now.")
        if not told:
            announce(config, contents)
        told = True

    while not stopped.is_set():
        await asyncio.to_thread(dismiss, data)
        place = await asyncio.to_thread(attach, data, "wire", opener)
        if isinstance(place, memoradb.Database):
            with place as database:
                server = Server(database, configure(partial(_has_users, database)), listeners)
                await server.start()
                tell(server.config, contents_of(database))
                await _until(stopped)
                STDOUT.put("Stopping.")
                before_closing()
                await server.stop()
            failure = database.storage.failure
        else:
            holder = printable(str(holder_of(data) or "another process"), keep="")
            config = await asyncio.to_thread(configure, partial(_holder_has_users, data))
            config.check(_may_authenticate(data))
            async with following(data, config) as status:
                joined, silence = partial(tell, config, holder=holder), partial(place.silence, patience=0.25)
                failure = await forward(place, config, listeners, joined, stopped, silence, status)
        if failure is not None and not only_reads:
            raise StorageError(failure)
    before_closing()


def _has_users(database: memoradb.Database) -> bool:
    return contents_of(database).has_users


def _holder_has_users(data: str) -> bool:
    with memoradb.open(data) as joined:
        return bool(joined.execute("SHOW USERS").rows)


def _may_authenticate(data: str) -> bool:
    """Return False if nobody could sign in. Only the open database can tell whether it has users."""
    return Tokens(data).required or os.path.exists(os.path.join(data, IDENTITY))


async def _until(stopped: asyncio.Event) -> None:
    """Wait for the server's stop. Meanwhile short writes commit on this thread, and each of them holds signals."""
    with ready_to_hold():
        await stopped.wait()


def stopping() -> asyncio.Event:
    """Return an event that is set by a termination signal."""
    stopped = asyncio.Event()
    loop = asyncio.get_running_loop()
    asked = signals()

    def stop() -> None:
        stopped.set()
        for number in asked:
            signal.signal(number, signal.SIG_DFL)  # a second signal exits immediately; the log makes that safe

    for number in asked:
        try:
            loop.add_signal_handler(number, stop)
        except NotImplementedError:  # not supported on Windows
            signal.signal(number, lambda *_: loop.call_soon_threadsafe(stop))
    return stopped
