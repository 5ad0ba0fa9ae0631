"""``memoradb cluster``: found, inspect and change a cluster."""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

import click

from memoradb.core.text.printable import printable
from memoradb.server.settings import Settings

from .config import with_settings
from .options import LocalPath, data_option, json_option, store_option, target_options

if TYPE_CHECKING:
    from memoradb.storage.opening.directory import Seat

_NUMBER: Final = click.IntRange(1, 1 << 62)
_COLUMNS: Final = "member role state address position lag sync_ms timer_late_ms election_timeout_ms format".split()

_save_option = click.option(
    "--token-file", type=LocalPath(dir_okay=False), help="Write the join token to this file instead of printing it."
)


@click.group()
def cluster() -> None:
    """Run one database on several machines.

    `init`, `token`, `trust` and `recover` work on a directory. The other commands ask any running member: the one at
    --url or on --data, by default that on your own store or else on this machine's HTTP port.
    """


# --- on a directory


@cluster.command()
@with_settings("data", "listen", "advertise", "cluster_format")
@_save_option
def init(settings: Settings, token_file: str | None) -> None:
    """Found a cluster, once. An existing database becomes its first member in place."""
    from memoradb.cluster.management import bootstrap
    from memoradb.sharing.leaving import dismiss

    data, listen, advertise = (settings.values[name] for name in ("data", "listen", "advertise"))
    if not data or not listen:
        raise click.UsageError("Give --data DIRECTORY and --listen HOST:PORT.")
    _check_token_file(data, token_file)
    dismiss(data)
    _introduce(data, bootstrap.init(data, listen, advertise, settings.values["cluster_format"]), token_file)


@cluster.command()
@data_option(help="The directory of a surviving member, which must be stopped.")
@with_settings("listen", "advertise")
@click.option("--accept-loss", is_flag=True, help="Recover. Without it, only show what would be kept.")
@_save_option
def recover(settings: Settings, data: str, accept_loss: bool, token_file: str | None) -> None:
    """Found a new cluster on one survivor, when a majority is gone for good."""
    from memoradb.cluster.management import bootstrap
    from memoradb.memql.past import time_of

    remains = bootstrap.survey(data)
    last = remains.last
    _say(
        f"{data} ends at term {last.term}, position {last.index}: transaction {last.transaction} of "
        f"{time_of(last.time_us)}.",
        "Recovery keeps all of that, including writes that were never acknowledged.",
        "Later writes are lost, even if the other members acknowledged them.",
    )
    if not accept_loss:
        _say("Nothing was changed. Choose the survivor with the highest term, then position, and add --accept-loss.")
        sys.exit(1)
    _check_token_file(data, token_file)
    seat = bootstrap.recover(data, remains, settings.values["listen"], settings.values["advertise"])
    _say("Never start the old members again; join their machines with empty directories.")
    _introduce(data, seat, token_file)


@cluster.command()
@data_option(help="The directory of a stopped member.")
def trust(data: str) -> None:
    """Let a moved directory vote at once. If its member has run since it was copied, this can lose writes."""
    from memoradb.cluster.management import bootstrap

    _check_member(data)
    if not bootstrap.trust(data):
        raise click.ClickException(printable(f"{data} has lost data, and votes only after a leader has repaired it."))
    _say(f"{data} now counts as its member's latest state. Never start another copy of it.")


@cluster.command("token")
@store_option()
@click.option("--new", is_flag=True, help="Replace it on all members first. This one must be running.")
@click.option("--generate", is_flag=True, help="Print one for machines that will form a cluster with `serve --expect`.")
def join_token(data: str | None, new: bool, generate: bool) -> None:
    """Print the join token, which gives full access to the cluster."""
    from memoradb.core.host.own_store import directory
    from memoradb.server.peers.authority import Authority, founding_token

    if generate:
        if data or new:
            raise click.UsageError("--generate takes no other option.")
        _say(founding_token())
        return
    data = directory(data, make=False)
    _check_member(data)
    if new:
        _call("changeToken", data, None, None)
    _say(Authority.load(data).token)


def _check_member(data: str) -> None:
    if not _is_member(data):
        raise click.ClickException(printable(f"{data} is not a member of a cluster."))


def _check_token_file(data: str, path: str | None) -> None:
    from memoradb.storage.opening.directory import refuse_inside

    if path is not None:
        refuse_inside(data, path)


def _introduce(data: str, seat: Seat, token_file: str | None) -> None:
    """Say how to start a founder, and how to join it."""
    from memoradb.server.peers.authority import Authority

    token = Authority.load(data).token
    _say(
        f"{data} is member {seat.number} of the new cluster {seat.cluster}. Start it:",
        f"  {shlex.join(['memoradb', 'serve', '--data', data, '--listen', seat.address])}",
    )
    if token_file is None:
        _say("Save this secret join token in a file on each other machine:", f"  {token}")
    else:
        try:
            with open(token_file, "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                file.write(f"{token}\n")
        except OSError as error:
            raise click.FileError(token_file, f"{error.strerror}. Use `memoradb cluster token`.") from error
        _say(f"Copy the secret join token in {token_file} to each other machine.")
    _say("Then run there:", _join_line(seat.public_address, token_file))


def _join_line(address: str, token_file: str | None = None) -> str:
    return f"  memoradb serve --data DIRECTORY {shlex.join(['--join', address, '--token-file', token_file or 'FILE'])}"


# --- through a running member


@cluster.command()
@target_options
@json_option
@click.option("--wait", type=_NUMBER, metavar="VOTERS", help="First wait for a leader and this many working voters.")
def status(as_json: bool, wait: int | None, **target: Any) -> None:
    """Show who leads and who lags. Without a leader, say why and exit with status 1."""
    found = _call("status", **target) if wait is None else _await_voters(wait, target)
    if as_json:
        _say_json(found)
    else:
        members = found["members"]
        _say(
            f"Cluster {found['cluster']}, format {found['format']}, as member {found['member']} sees it.",
            f"Member {found['leader']} leads in term {found['term']}."
            if found["leader"]
            else f"There is no leader. {found['problem']}",
            *_table(members, _COLUMNS),
            *(f"Member {row['member']}: {row['problem']}" for row in members if row["problem"]),
        )
    sys.exit(0 if found["leader"] else 1)


def _await_voters(count: int, target: dict[str, Any]) -> dict[str, Any]:
    import time

    from memoradb.cluster.management.status import working_voters
    from memoradb.core.errors import DatabaseLocked, ForeignDirectory, ProtocolError

    told = None
    while True:
        try:
            found = _call("status", **target)
            if working_voters(found) >= count:
                return found
            reason = found["problem"] or f"{working_voters(found)} of {count} voters are working."
        except (ProtocolError, DatabaseLocked, ForeignDirectory) as error:  # the member may be starting or joining
            reason = error.message
        if reason != told:
            click.echo(printable(f"Waiting. {reason}"), err=True)
        told = reason
        time.sleep(0.2)


@cluster.command()
@target_options
@json_option
def verify(as_json: bool, **target: Any) -> None:
    """Compare the members' state hashes at one position. Exit with status 1 unless all are equal."""
    found = _call("verify", **target)
    if as_json:
        _say_json(found)
    else:
        differ = len({row["hash"] for row in found["members"]} - {None}) > 1
        verdict = "All members agree" if found["equal"] else "The members differ" if differ else "Not all answered"
        _say(f"{verdict} at position {found['position']}.", *_table(found["members"], ["member", "hash"]))
    sys.exit(0 if found["equal"] else 1)


@cluster.command()
@click.argument("member", type=_NUMBER, required=False)
@target_options
def transfer(**given: Any) -> None:
    """Hand leadership to MEMBER, by default to the most advanced follower."""
    _say(_call("transfer", **given)["message"])


@cluster.command()
@click.argument("member", type=_NUMBER)
@target_options
def drain(**given: Any) -> None:
    """Move leadership and load balancers away from MEMBER, until `resume`. It still votes."""
    _say(_call("drain", **given)["message"])


@cluster.command()
@click.argument("member", type=_NUMBER)
@target_options
def resume(**given: Any) -> None:
    """Put a drained MEMBER back in service."""
    _say(_call("resume", **given)["message"])


@cluster.command()
@click.argument("member", type=_NUMBER)
@target_options
def remove(**given: Any) -> None:
    """Remove MEMBER for good. Its server stops."""
    _say(_call("remove", **given)["message"])


@cluster.command()
@click.argument("dead", type=_NUMBER)
@target_options
def replace(dead: int, **target: Any) -> None:
    """Remove the member DEAD unless it is running, and show how its successor joins."""
    _say(_call("replace", member=dead, **target)["message"])
    addresses = ",".join(row["address"] for row in _call("status", **target)["members"])
    _say("Unless its successor has joined already, start it on an empty directory:", _join_line(addresses))


@cluster.command()
@target_options
def finalize(**target: Any) -> None:
    """End a rolling upgrade: switch to the newest format. Older releases are refused from then on."""
    _say(_call("finalize", **target)["message"])


def _is_member(data: str) -> bool:
    from memoradb.storage.disk.vfs import RealVfs
    from memoradb.storage.opening.directory import read_seat

    return read_seat(RealVfs(), data) is not None


def _call(name: str, data: str | None, url: str | None, token: str | None, member: int | None = None) -> dict[str, Any]:
    """Call a procedure on a running member, and return its row."""
    from memoradb.core.errors import ConnectionLost, ProcedureError
    from memoradb.core.host.own_store import directory
    from memoradb.sharing.holder import holder_of

    from .target import opened

    if data is None and url is None:
        settings = Settings({}, os.environ)
        data = directory(settings.values["data"], make=False)
        if not _is_member(data):
            config = settings.server_config()
            data, url, token = None, config.http_url(), token or config.token
    if data is not None and holder_of(data) is None:
        raise ConnectionLost(f"No member is running on {data}.", hint="Start it, or ask another with --url.")
    with opened(data, url, token) as target:
        try:
            return target.execute(f"CALL cluster.{name}({member or ''})").single().data()
        except ProcedureError:
            raise click.ClickException(printable(f"{url or data} is not a member of a cluster.")) from None


def _table(rows: list[dict[str, Any]], columns: Sequence[str]) -> list[str]:
    cells = [columns, *(["-" if row[name] is None else str(row[name]) for name in columns] for row in rows)]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return ["  ".join(map(str.ljust, line, widths)).rstrip() for line in cells]


def _say(*lines: str) -> None:
    click.echo(printable("\n".join(lines)))


def _say_json(value: object) -> None:
    import json

    _say(json.dumps(value, indent=2))
