"""``memoradb serve`` for a member of a cluster."""

from __future__ import annotations

import asyncio
import dataclasses
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from socket import socket
from typing import Any, Final

import click
from msgspec.structs import replace

from memoradb.cluster.management.admission import Application, take_seat
from memoradb.cluster.management.bootstrap import format_offered
from memoradb.cluster.management.forming import form
from memoradb.cluster.management.status import working_voters
from memoradb.cluster.member import RunningMember, open_member
from memoradb.cluster.roster import Contact
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.sections import ready_to_hold
from memoradb.core.errors import ConfigurationError, MembershipRefused, StorageError
from memoradb.core.ram.garbage import short_collections
from memoradb.core.text.printable import printable
from memoradb.server.app import Server, listening_socket
from memoradb.server.config import ServerConfig
from memoradb.server.observing.log_queue import STDOUT
from memoradb.server.peers.authority import Authority
from memoradb.server.proxy import contents_of
from memoradb.server.settings import Settings
from memoradb.storage.opening.directory import write_seat

from .access import Access
from .banner import announcement
from .serve import stopping

WATCH_SECONDS: Final = 0.5
"""Interval at which a member checks whether it may go on."""


def run_member(data: str, settings: Settings, config: ServerConfig, access: Access) -> None:
    """Join if necessary, and serve until interrupted, dismissed or broken."""
    values, contact = settings.values, Contact(format=format_offered(settings.values["cluster_format"]))
    if values["durability"] == "relaxed":
        raise ConfigurationError("A member acknowledges only what is on disk.", hint="Leave out --durability.")
    for listener in _listen(config, settings.sources)[1]:
        listener.close()  # report a busy port now, but keep no client waiting while joining
    join = tuple((values["join"] or "").replace(",", " ").split())
    application = Application(contact, join, settings.join_token(), values["listen"], values["advertise"])
    is_founder = bool(values["expect"]) and form(data, application, values["expect"], _tell)
    seat = take_seat(data, application, _tell)
    config, listeners = _listen(config, settings.sources)
    host = seat.public_address.rpartition(":")[0] if config.host in ("", "0.0.0.0", "::") else config.reachable_host
    contact = replace(
        contact,
        peer=seat.public_address,
        http=config.http_url(host) if config.http_port else "",
        wire=config.wire_url(host) if config.wire_port else "",
    )
    storage = {name: values[name] for name in ("history", "memory_limit")}
    member = open_member(data, contact=contact, bolt=config.bolt_address(contact.peer), **storage)

    def announce() -> None:
        title, *lines = announcement(config, access, data, contents_of(member.database))
        click.echo("\n".join([title, f"  member {seat.number} of cluster {seat.cluster} at {contact.peer}", *lines]))

    with short_collections(SystemClock()), member.database as database:
        config = access.secured(config, data, lambda: contents_of(database).has_users, Authority.load(data).key)
        asyncio.run(_serve(member, config, listeners, announce, access, values["expect"] if is_founder else 0))
        if reason := member.operator.dismissal:
            write_seat(database.storage.vfs, data, replace(seat, dismissal=reason))
            raise MembershipRefused(reason, reason="DISMISSED")
        if reason := member.operator.outdated:
            raise MembershipRefused(reason, reason="TOO_OLD")
        if reason := database.storage.failure:
            raise StorageError(reason)


def _tell(reason: str) -> None:
    click.echo(printable(reason), err=True)


def _listen(config: ServerConfig, sources: Mapping[str, str]) -> tuple[ServerConfig, list[socket]]:
    """Bind the client ports. Members may share a machine, so a default port that is taken gives way to a free one."""
    listeners: dict[str, socket] = {}
    for name in ("http_port", "wire_port", "mcp_port", "bolt_port"):
        if port := getattr(config, name):
            try:
                listeners[name] = listening_socket(config.host, port)
            except ConfigurationError:
                if sources[name] != "default":
                    raise
                listeners[name] = listening_socket(config.host, 0)
    ports: dict[str, Any] = {name: listener.getsockname()[1] for name, listener in listeners.items()}
    return dataclasses.replace(config, **ports), list(listeners.values())


async def _serve(
    member: RunningMember,
    config: ServerConfig,
    listeners: Sequence[socket],
    announce: Callable[[], None],
    access: Access,
    voters: int,
) -> None:
    stopped = stopping()

    def must_stop() -> bool:
        return bool(stopped.is_set() or member.operator.dismissal or member.operator.outdated)

    if voters:  # a founder alone would acknowledge writes that only its own disk has
        _tell(f"Founded the cluster. Serving begins when it has {voters} voters.")
        while (
            not must_stop() and working_voters(await asyncio.to_thread(member.operator.status, lambda: None)) < voters
        ):
            await asyncio.sleep(WATCH_SECONDS)
    if must_stop():
        return
    server = Server(member.database, config, listeners)
    await server.start()
    announce()
    with ready_to_hold():  # short writes commit on this thread
        while not must_stop():
            with suppress(TimeoutError):
                await asyncio.wait_for(stopped.wait(), WATCH_SECONDS)
    STDOUT.put("Stopping.")
    await asyncio.to_thread(member.resign)  # first, so that writes go on while this server drains
    access.withdraw()
    await server.stop()
