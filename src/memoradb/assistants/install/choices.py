"""What the user has chosen for each assistant, and how the options of another installation change that.

The commands in an assistant's files say what is in force. They name folders only while a hook captures, so the folders
are also kept in a file of their own: they still limit imports, and apply again when capture does. The person's name
holds for all assistants, and has a file of its own too.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec

from memoradb.clients.setup.client import Client
from memoradb.clients.setup.files import shown
from memoradb.clients.setup.launch import Launch
from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.errors import ConfigurationError
from memoradb.core.host.capture_scope import Scope, narrowest
from memoradb.core.host.own_store import VARIABLE, own_store
from memoradb.core.host.person import given_name, name_file
from memoradb.server.client.assistant import Remote

from ..hook.following import followed_scopes
from ..installed import Problem, command_in, known_clients, option_in, parsed, scope_in, server_entry, values_in


class Access(NamedTuple):
    """The store or server that an assistant uses, and its spaces there."""

    data: str | None = None
    remote: Remote | None = None
    spaces: tuple[str, ...] = ()
    read_spaces: tuple[str, ...] = ()

    @property
    def options(self) -> list[str]:
        """The words for a command line."""
        if self.remote:
            return self.remote.options
        words = ["--data", self.data] if self.data else []
        words += [word for name in self.spaces for word in ("--space", name)]
        return words + [word for name in self.read_spaces for word in ("--read-space", name)]

    @property
    def directory(self) -> str | None:
        """The path of the store, or None for a server."""
        return None if self.remote else self.data or own_store()

    def over(self, earlier: Access) -> Access:
        """Return ``earlier``, with what is given here in its place."""
        if remote := self.remote:
            if earlier.remote and earlier.remote.url == remote.url:  # no other server may be sent the token
                token_file = remote.token_file or earlier.remote.token_file
                remote = Remote(remote.url, token_file, remote.ca_file or earlier.remote.ca_file)
            return Access(remote=remote)
        if earlier.remote and not self.data:
            if self.spaces or self.read_spaces:
                hint = "See `memoradb token add --space`. For a local store, add --data DIRECTORY."
                raise ConfigurationError(f"At {earlier.remote.url}, the token decides the spaces.", hint=hint)
            return earlier
        return Access(
            data=self.data or earlier.data,
            spaces=self.spaces or earlier.spaces,
            read_spaces=self.read_spaces or earlier.read_spaces,
        )


class Choices(NamedTuple):
    """How one assistant is set up."""

    access: Access = Access()
    captures: bool = False
    scope: Scope = Scope()

    @property
    def options(self) -> list[str]:
        """The options of ``install`` that make these choices."""
        return [*self.access.options, *(["--capture"] if self.captures else []), *self.scope.options]

    def launch(self, program: list[str]) -> Launch:
        """Return how the assistant starts MemoraDB."""
        return Launch(program, self.access.options, ["--capture", *self.scope.options] if self.captures else [])


class Given(NamedTuple):
    """The options of one run. What is empty was not given, and so stays as it is."""

    access: Access = Access()
    capture: bool | None = None
    only: tuple[str, ...] = ()
    excepted: tuple[str, ...] = ()
    no_only: bool = False
    no_except: tuple[str, ...] = ()
    reset: bool = False
    name: str | None = None
    """The person's name. An empty one takes the earlier one away."""

    def over(self, earlier: Choices) -> Choices:
        """Return the choices after this run. ``only`` replaces, as the word says, and ``excepted`` adds."""
        only = self.only or (() if self.no_only else earlier.scope.only)
        kept = [folder for folder in earlier.scope.excepted if folder not in self.no_except]
        scope = Scope(only, tuple(dict.fromkeys((*kept, *self.excepted))))
        captures = earlier.captures if self.capture is None else self.capture
        return Choices(self.access.over(earlier.access), captures, scope)


class Installation:
    """The choices that are in force on this machine."""

    def __init__(self) -> None:
        self._clients = known_clients()
        self._kept = _read_folders()
        self.name = given_name()
        self.choices: dict[str, Choices] = {}
        """Those of each assistant whose files have a command of MemoraDB's."""
        for name, client in self._clients.items():
            if found := _choices_in(client, self._kept.get(_key(client), Scope())):
                self.choices[name] = found
        # Release 0.9.0 kept the folders of an installation without capture only with the consent to following.
        if not self._kept and self.scope() == Scope():
            followed = narrowest(followed_scopes())
            self.choices = {name: found._replace(scope=followed) for name, found in self.choices.items()}

    def scope(self, changed: Mapping[str, Choices] | None = None) -> Scope:
        """Return the folders that no assistant leaves out, once some have ``changed``. Imports read only these."""
        return narrowest((self._scopes(changed or {}) or self._kept).values())

    def after(self, given: Given, name: str) -> Choices | None:
        """Return an assistant's choices after a run. Return None if it is new, and the others differ in access."""
        if name in self.choices and not given.reset:
            return given.over(self.choices[name])
        fresh = Choices(Access(data=_data_in_environment()))
        if given.reset:
            return given.over(fresh)
        scope = narrowest([self.scope(), self._kept.get(_key(self._clients[name]), Scope())])
        others = [found.access for found in self.choices.values()] or [fresh.access]
        possible = {given.over(Choices(access, scope=scope)) for access in others}
        return possible.pop() if len(possible) == 1 else None

    def name_after(self, given: Given) -> str:
        """Return the person's name after a run. ``reset`` concerns only the named assistants, and so keeps it."""
        return self.name if given.name is None else " ".join(given.name.split())

    def keep_name(self, name: str) -> None:
        """Record the person's name, which the next round of sync tells the other machines."""
        if name == self.name:
            return
        path = Path(name_file())
        path.parent.mkdir(0o700, parents=True, exist_ok=True)
        with AtomicWrite(path) as file:
            file.write(f"{name}\n".encode())

    def keep_folders(self, changed: Mapping[str, Choices]) -> None:
        """Record each assistant's folders, once some have ``changed``. Those of removed assistants stay."""
        scopes = {key: scope for key, scope in (self._kept | self._scopes(changed)).items() if scope != Scope()}
        if scopes == self._kept:
            return
        path = _folders_file()
        path.parent.mkdir(0o700, parents=True, exist_ok=True)
        with AtomicWrite(path) as file:
            file.write(msgspec.json.encode(scopes))

    def _scopes(self, changed: Mapping[str, Choices]) -> dict[str, Scope]:
        named = (*self.choices.items(), *changed.items())
        return {_key(self._clients[name]): found.scope for name, found in named}


def _key(client: Client) -> str:
    """Return the file that stands for a client's folders: that of its hook, which two clients may share."""
    return str(client.files[1 if len(client.files) > 1 else 0].path)


def _choices_in(client: Client, kept: Scope) -> Choices | None:
    """Read a client's files. One that is damaged, or has lost its entry, does not void what the others say."""
    commands: list[list[str]] = []
    with suppress(Problem):
        if "mcp" in (server := command_in(server_entry(client.files[0]) or {})):
            commands.append(server)
    for file in client.files:
        with suppress(Problem):
            commands += [list(hook.words) for hook in parsed(file, file.hook_commands)]
    if not commands:
        return None
    scopes = [scope_in(command) for command in commands if "--capture" in command]
    return Choices(_access_in(commands[0]), bool(scopes), narrowest(scopes) if scopes else kept)


def _access_in(command: list[str]) -> Access:
    def path(option: str) -> str | None:
        """On Windows, a hook's command has forward slashes where the server's has backslashes."""
        return option_in(command, option).replace("/", os.sep) or None

    if url := option_in(command, "--url"):
        return Access(remote=Remote(url, path("--token-file"), path("--ca-file")))
    return Access(
        data=path("--data"),
        spaces=values_in(command, "--space"),
        read_spaces=values_in(command, "--read-space"),
    )


def _data_in_environment() -> str | None:
    """Return the store that this shell names. Clients do not pass the variable on."""
    data = os.environ.get(VARIABLE)
    return os.path.abspath(os.path.expanduser(data)) if data else None


def _folders_file() -> Path:
    return Path(own_store()).with_name("install-folders.json")


def _read_folders() -> dict[str, Scope]:
    path = _folders_file()
    try:
        return msgspec.json.decode(path.read_bytes(), type=dict[str, Scope])
    except FileNotFoundError, NotADirectoryError:
        return {}
    except (OSError, msgspec.DecodeError) as error:
        hint = "Delete it, and give --only and --except to `memoradb install` again."
        raise ConfigurationError(f"{shown(path)} cannot be read: {error}.", hint=hint) from None
