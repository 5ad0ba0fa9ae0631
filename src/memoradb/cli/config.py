"""The flags that are generated from the server's settings, and ``memoradb config``."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import wraps
from typing import Any

import click
from click.core import ParameterSource

from memoradb.core.text.printable import printable
from memoradb.server.settings import FILE_VARIABLE, SETTINGS, Setting, Settings

from .options import LocalPath, json_option


def with_settings(*names: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Give a command ``--config`` and the flags of the named settings, and pass it the resolved ``Settings``."""
    flagged = [name for name in names if not SETTINGS[name].is_secret]

    def decorate(command: Callable[..., None]) -> Callable[..., None]:
        @wraps(command)
        def run(config: str | None, **given: Any) -> None:
            source_of = click.get_current_context().get_parameter_source
            flags = {name: given[name] for name in flagged if source_of(name) is ParameterSource.COMMANDLINE}
            settings = Settings(flags, os.environ, config)
            for variable in settings.ignored:
                click.echo(printable(f"{variable} is not a setting, and is ignored."), err=True)
            command(settings, **{name: value for name, value in given.items() if name not in flagged})

        for name in reversed(flagged):
            _option(SETTINGS[name])(run)
        return click.option(
            "--config", type=LocalPath(), metavar="FILE", help=f"A TOML file of settings; also {FILE_VARIABLE}."
        )(run)

    return decorate


def _option(setting: Setting) -> Any:
    kind: Any = click.Choice(setting.choices) if setting.choices else None
    if setting.metavar in ("FILE", "DIRECTORY"):
        # ``Setting.parse`` reads ``~``, as it does for the environment.
        kind = click.Path(file_okay=setting.metavar == "FILE", dir_okay=setting.metavar == "DIRECTORY")
    flag = setting.flag
    if isinstance(setting.default, bool):
        flag += "/" + f"--no-{flag[2:]}".replace("no-no-", "")
    return click.option(
        flag, type=kind, default=setting.default, show_default=True, metavar=setting.metavar, help=setting.help
    )


@click.command()
@with_settings(*SETTINGS)
@json_option
def config(settings: Settings, as_json: bool) -> None:
    """Show the settings that `memoradb serve` would use, and where each comes from.

    A flag overrides the environment (MEMORADB_HTTP_PORT), which overrides the file (http_port). Secrets are hidden.
    """
    import json

    from memoradb.core.host.own_store import directory
    from memoradb.database import open_here

    hidden = [name for name, setting in SETTINGS.items() if setting.is_secret or setting.metavar == "COMMAND"]
    values = {name: "(hidden)" if value and name in hidden else value for name, value in settings.values.items()}
    values["data"] = directory(values["data"], make=False)
    # Reject what `serve` would reject later.
    settings.server_config()
    open_here(None, history=values["history"], memory_limit=values["memory_limit"]).close()
    if as_json:
        click.echo(json.dumps({n: {"value": v, "source": settings.sources[n]} for n, v in values.items()}, indent=2))
        return
    for name, value in values.items():
        shown = "-" if value is None else value if isinstance(value, str) else json.dumps(value)
        click.echo(printable(f"{name:<18} {shown:<12}  {settings.sources[name]}", keep=""))


@click.command()
@with_settings(*SETTINGS)
def serve(settings: Settings) -> None:
    """Serve a database over HTTP, the wire protocol, Bolt and MCP.

    Clients need a token or a password. If none is set, the server makes a token, which your own commands find by
    themselves. Ctrl-C or SIGTERM stops the server. Each option can also come from the environment or a file; see
    `memoradb config`.
    """
    from .serve import run_server

    # MEMORADB_DATA usually names the user's own store, which a --sample flag must not fill.
    data, sample = (settings.sources[name].split()[0] for name in ("data", "sample"))
    if sample != "default" and data not in ("flag", "file", sample):
        raise click.UsageError("--sample fills a database of its own: give --data DIRECTORY.")
    run_server(settings)
