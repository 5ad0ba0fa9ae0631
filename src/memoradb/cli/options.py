"""Options shared by several commands."""

from __future__ import annotations

from collections.abc import Iterable
from functools import wraps
from typing import Any, Final

import click

from memoradb.core.host.local_paths import database_path, expanded

IMPORTED: Final = "graph.memoradb"
"""Where an import goes without ``--data``. MEMORADB_DATA is ignored, since it usually names a person's memories."""
_CA_FILE = "The authority of the server's certificate, instead of MEMORADB_CA_FILE or the system's."


class LocalPath(click.Path):
    """A path in which ``~`` is the home folder, also where the shell leaves it alone, as in ``--data=~/x``."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return super().convert(expanded(value), param, ctx)


class DatabasePath(LocalPath):
    """The directory of a database."""

    def __init__(self, exists: bool = False, may_be_in_memory: bool = False) -> None:
        super().__init__(exists=exists, file_okay=False)
        self._may_be_in_memory = may_be_in_memory

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if value == "":  # as from a variable that is not set; the default would be another database
            self.fail("It is empty.", param, ctx)
        return super().convert(database_path(value, self._may_be_in_memory), param, ctx)


def data_option(required: bool = True, help: str = "Database directory; created if missing.") -> Any:
    """Return the ``--data`` option."""
    return click.option("--data", "data", type=DatabasePath(), required=required, help=help)


def store_option() -> Any:
    """Return an optional ``--data`` for commands that fall back to the user's default store."""
    return data_option(False, "Database directory. Defaults to MEMORADB_DATA, or else your own store.")


def import_option(default: str = "Defaults to the working directory.") -> Any:
    """Return the ``--import-directory`` option; ``default`` says what happens without it."""
    help = f"The directory that LOAD CSV may read. {default}"
    return click.option(
        "--import-directory", type=LocalPath(exists=True, file_okay=False, resolve_path=True), help=help
    )


hosts_option = click.option(
    "--import-hosts", default="", metavar="HOSTS", help="The https hosts that LOAD CSV may read, separated by commas."
)


def target_options(command: Any, data: Any = None) -> Any:
    """Add ``--data``, ``--url`` and the credentials, which select a directory or a server."""

    def keep(context: click.Context, option: click.Parameter, value: str | None) -> None:
        context.meta[f"memoradb.{option.name}"] = value  # for ``target.opened``

    kept: dict[str, Any] = {"callback": keep, "expose_value": False}
    options: tuple[Any, ...] = (
        click.option("--ca-file", type=LocalPath(), metavar="FILE", help=_CA_FILE, **kept),
        click.option(
            "--user", help="Sign in as this user. The password is MEMORADB_PASSWORD, or is asked for.", **kept
        ),
        click.option("--token-file", type=LocalPath(), metavar="FILE", help="A file with the server's token.", **kept),
        click.option("--token", envvar="MEMORADB_TOKEN", help="The server's token; also taken from MEMORADB_TOKEN."),
        click.option(
            "--url",
            help="A server, as http[s]://HOST:PORT or memoradb[+s]://HOST:PORT, instead of a directory. "
            "Separate the members of a cluster by commas.",
        ),
        data or store_option(),
    )
    for option in options:
        command = option(command)
    return command


def statement_options(command: Any) -> Any:
    """Add the ``target_options`` of a command that runs statements, whose default is the graph that was imported."""
    help = f"Database directory, or :memory:. Defaults to MEMORADB_DATA, ./{IMPORTED}, or for reading your own store."
    return target_options(command, click.option("--data", type=DatabasePath(may_be_in_memory=True), help=help))


def server_options(command: Any) -> Any:
    """Add ``--url``, ``--token-file`` and ``--ca-file``, and pass them on as ``remote``, which is None without them."""

    @click.option("--url", help="A server's HTTP address instead of a directory: https://HOST:PORT[/db/NAME].")
    @click.option(
        "--token-file",
        type=LocalPath(),
        metavar="FILE",
        help="A file with the server's token, instead of MEMORADB_TOKEN.",
    )
    @click.option("--ca-file", type=LocalPath(), metavar="FILE", help=_CA_FILE)
    @wraps(command)
    def with_remote(url: str | None, token_file: str | None, ca_file: str | None = None, **options: Any) -> Any:
        if url is None:
            if token_file or ca_file:
                raise click.UsageError("--token-file and --ca-file need --url.")
            return command(remote=None, **options)
        if options["data"] is not None:
            raise click.UsageError("Give either --data DIRECTORY or --url ADDRESS.")
        from memoradb.server.client.assistant import Remote

        return command(remote=Remote(url, token_file, ca_file).checked(), **options)

    return with_remote


def space_options(command: Any) -> Any:
    """Add ``--space`` and ``--read-space``, below ``server_options``."""

    @click.option(
        "--space", "spaces", multiple=True, help="Use only this space. May be repeated; new memories go to the first."
    )
    @click.option("--read-space", "read_spaces", multiple=True, help="Also read this space. May be repeated.")
    @wraps(command)
    def with_spaces(**options: Any) -> Any:
        if options["remote"] and (options["spaces"] or options["read_spaces"]):
            raise click.UsageError("With --url, the token decides the spaces: see `memoradb token add --space`.")
        return command(**options)

    return with_spaces


def space_words(spaces: Iterable[str], read_spaces: Iterable[str]) -> list[tuple[str, str]]:
    """Return the values of ``space_options`` as options again."""
    return [*(("--space", name) for name in spaces), *(("--read-space", name) for name in read_spaces)]


def read_option(command: Any) -> Any:
    """Add the ``--read`` option."""
    text = "How fresh reads in a cluster are: bookmark (the default), linearizable, stale:MS or stale."
    return click.option("--read", metavar="LEVEL", help=text)(command)


def format_option(command: Any) -> Any:
    """Add the ``--format`` option."""
    return click.option(
        "--format",
        "form",
        type=click.Choice(["table", "json", "csv"]),
        default="table",
        show_default=True,
        help="table is for people; json prints one object per line.",
    )(command)


def json_option(command: Any) -> Any:
    """Add ``--format`` to a command that prints a report, and pass on ``as_json``."""

    @click.option("--format", "form", type=click.Choice(["text", "json"]), default="text", help="json is for programs.")
    @click.option("--json", "as_json", is_flag=True, help="Short for --format json.")
    @wraps(command)
    def with_format(*arguments: Any, form: str, as_json: bool, **options: Any) -> Any:
        return command(*arguments, as_json=as_json or form == "json", **options)

    return with_format


def project_named(name: str | None) -> str | None:
    """Return the project that an option names, where ``.`` is that of the working directory."""
    from memoradb.core.host.repository import place_of

    if name == "." and not (name := place_of(".").project):
        raise click.UsageError("`.` means the project of this folder, but a home, system or temporary folder is none.")
    return name


def scope_options(command: Any) -> Any:
    """Add the options that choose the folders in which sessions are captured."""
    again = "and below it. May be a pattern, and be repeated."
    only = click.option("--only", multiple=True, metavar="FOLDER", help=f"Capture only in this folder {again}")
    excepted = click.option(
        "--except", "excepted", multiple=True, metavar="FOLDER", help=f"Capture nothing in this folder {again}"
    )
    return only(excepted(command))


class ToolSetOption(click.Option):
    """An option in whose help ``{core}`` stands for the number of MCP tools in that set."""

    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        # Only the help pays for loading the declarations of the tools.
        from memoradb.server.mcp.catalogue import tools_of
        from memoradb.server.mcp.relay import Client

        counts = {name: len(tools_of(Client(name))) for name in ("standard", "core", "all")}
        record = super().get_help_record(ctx)
        return record and (record[0], record[1].format_map(counts))
