"""Read what the assistants' files say about MemoraDB. The memory commands do so too, so this imports little."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from memoradb.clients.registry import ASSISTANTS
from memoradb.clients.setup import NAME
from memoradb.clients.setup.client import Client, Switch
from memoradb.clients.setup.files import File, read, shown
from memoradb.clients.setup.launch import HookCommand, Launch
from memoradb.core.host.capture_scope import Scope, absolute
from memoradb.server.hook import REMOTE, SPACES

from .install.clients import clients

if TYPE_CHECKING:
    from memoradb.server.client.assistant import Remote


class Problem(Exception):
    """What is wrong, and what to do about it."""


def known_clients() -> dict[str, Client]:
    """Return all assistants by name, with every file that the installer may have written."""
    return clients(Launch([NAME], [], ["--capture"]))


def installed_server() -> Remote | None:
    """Return the server of the first assistant that is set up with one."""
    for client in known_clients().values():
        with suppress(Problem):
            server = command_in(server_entry(client.files[0]) or {})
            if option_in(server, "--url"):
                from memoradb.server.client.assistant import Remote  # loads HTTP and TLS

                return Remote(*(option_in(server, name) for name in REMOTE))
    return None


def hooks_of(client: Client) -> list[HookCommand]:
    """Return the distinct commands of a client's hooks, or raise ``Problem``."""
    return sorted({hook for file in client.files for hook in parsed(file, file.hook_commands)})


def captured_scopes() -> dict[str, list[Scope]]:
    """Return the folders of each assistant's hooks that capture, by its ``mcp_letters``."""
    found: dict[str, list[Scope]] = {}
    for name, client in known_clients().items():
        with suppress(Problem):
            if scopes := {scope_in(list(hook.words)) for hook in hooks_of(client) if "--capture" in hook.words}:
                found[ASSISTANTS[name].mcp_letters] = sorted(scopes)
    return found


def scope_in(command: list[str]) -> Scope:
    """Return the folders that a command names."""
    only = tuple(map(absolute, values_in(command, "--only")))
    return Scope(only, tuple(map(absolute, values_in(command, "--except"))))


def launch_of(server: list[str], hooks: list[HookCommand]) -> Launch:
    """Return the options with which the installer would write these commands."""
    capturing = next((list(hook.words) for hook in hooks if "--capture" in hook.words), [])
    names = ("--data",) if option_in(server, "--data") else REMOTE
    where = [word for name in names if (value := option_in(server, name)) for word in (name, value)]
    bound = [word for pair in pairwise(server) if pair[0] in SPACES for word in pair]
    capture = capturing[capturing.index("--capture") :] if capturing else []
    return Launch(server[: server.index("mcp")], [*where, *bound], capture)


def server_entry(file: File) -> Any:
    """Return the entry of the MCP server in a file, if it has one."""
    return NAME in (parsed(file, lambda text: text) or "") and parsed(file, file.server)


def command_in(entry: dict[str, Any]) -> list[str]:
    """Return the words of the command that an entry starts."""
    program = entry.get("command") or entry.get("cmd") or []
    return list(map(str, program if isinstance(program, list) else [program, *(entry.get("args") or ())]))


def parsed[T](file: File | Switch, parse: Callable[[str | None], T]) -> T:
    """Read and parse a file, or raise ``Problem``."""
    try:
        return parse(read(file.path))
    except (ValueError, OSError, RecursionError) as error:
        raise Problem(f"{shown(file.path)} cannot be read: {error}. Fix it, or restore its backup.") from None


def option_in(command: list[str], name: str) -> str:
    """Return the value of an option in a command, or an empty string."""
    return next(iter(values_in(command, name)), "")


def values_in(command: list[str], name: str) -> tuple[str, ...]:
    """Return the values of an option that may be repeated."""
    words = [part for word in command for part in (word.split("=", 1) if word.startswith("--") else [word])]
    return tuple(value for option, value in pairwise(words) if option == name)
