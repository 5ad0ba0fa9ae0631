"""``memoradb doctor``: check an assistant from its files to an answer of the commands in them."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from datetime import datetime
from typing import IO, Any, Final, NamedTuple

import memoradb
from memoradb.clients.declaration import Assistant
from memoradb.clients.reading.records import json_object, text_at, value_at
from memoradb.clients.registry import ASSISTANTS
from memoradb.clients.setup import NAME
from memoradb.clients.setup.client import Switch
from memoradb.clients.setup.entries import Hook, SlotTaken
from memoradb.clients.setup.files import File, OwnFile, SharedFile, shown
from memoradb.clients.setup.launch import access_warning, shell_line
from memoradb.core.clock import monotonic
from memoradb.core.errors import AuthenticationError, MemoraDBError
from memoradb.core.extras import extra_hint, has_embed_extra
from memoradb.core.host.hook_folder import CLOSED, HookFolder
from memoradb.core.host.local_paths import is_same
from memoradb.core.host.own_store import VARIABLE, own_store, remote_store
from memoradb.core.version import __version__
from memoradb.memory.embed.choice import SHORT_NAMES
from memoradb.memory.operations import health
from memoradb.server.access.token_file import VARIABLE as TOKEN_VARIABLE
from memoradb.server.access.token_file import token_in_environment
from memoradb.server.client.assistant import Remote
from memoradb.server.client.releases import check_server
from memoradb.server.hook import PROBE, REMOTE
from memoradb.sharing.call import Unreachable, ask
from memoradb.sharing.holder import holder_of
from memoradb.sharing.ready import warm_up

from .hook.missed import catch_up
from .install.clients import clients
from .install.language import proposed_model
from .installed import Problem, command_in, hooks_of, known_clients, launch_of, option_in, parsed, server_entry
from .starting import bare_environment, invocation

SERVER_SECONDS: Final = 60
MODEL_SECONDS: Final = 15
"""The longest wait for the embedding model to load."""
HOOK_ATTEMPTS: Final = 5
"""The hook is silent if the holder takes over a second, as it may while it loads."""
UNREAD_MAX: Final = 0.2
"""The share of memories in a script that the model cannot read, from which another model is advised."""
_HELLO: Final = {
    "protocolVersion": "2025-11-25",
    "capabilities": {},
    "clientInfo": {"name": "memoradb doctor", "version": __version__},
}


class Health(NamedTuple):
    """An assistant that works. A time is None if no call is recorded."""

    store: str
    tools: int
    tool_called: datetime | None
    has_hook: bool
    captures: bool
    hook_called: datetime | None
    advice: str | None = None
    """How many memories wait for the embedding model, or which model would find more."""
    warning: str | None = None
    """What may fail in the assistant, and cannot be tried from a terminal."""
    last_captured: datetime | None = None
    late: int = 0
    """How often a hook got no answer in time, in the last week."""


class Doctor(ExitStack):
    """Checks assistants. Each server that it starts runs until the end, and holds the store for the hooks."""

    def __init__(self) -> None:
        super().__init__()
        self.known = known_clients()
        self._tools: dict[str, int] = {}
        self._advice: dict[str, str | None] = {}
        self._health: dict[str, health.Health] = {}

    def check(self, name: str) -> Health | None:
        """Return None if an assistant is not set up. Raise ``Problem`` at the first that it has."""
        assistant, first = ASSISTANTS[name], self.known[name].files[0]
        if not (entry := server_entry(first)):
            return None
        if "mcp" not in (server := command_in(entry)):
            raise Problem(f"Its entry in {shown(first.path)} does not run `memoradb mcp`. Remove it and install again.")
        handlers = hooks_of(self.known[name])
        hooks = [handler.words for handler in handlers]
        data = option_in(server, "--data")
        remote = Remote(*(option_in(server, name) for name in REMOTE))
        launch = launch_of(server, handlers)
        again = f"Run `{NAME} install {name}`."

        environment = bare_environment()
        added = next((one for key in ("env", "envs", "environment") if isinstance(one := entry.get(key), dict)), {})
        of_server = environment | {key: str(value) for key, value in added.items()}
        _check_program(server[0], of_server, again)
        for hook in hooks:
            _check_program(hook[0], environment, again)
        if entry.get("disabled") or entry.get("enabled") is False:
            raise Problem(f"The server is turned off in {shown(first.path)}. Turn it on.")
        if not option_in(server, "--tools"):
            raise Problem(f"{shown(first.path)} has the entries of an earlier version. {again}")
        for switch in self.known[name].switches:
            _check_switch(switch)
        is_plugin = isinstance(first, OwnFile) and bool(hooks)
        for file in clients(launch)[name].files:
            if is_plugin:
                _check_plugin(file, again)
            elif isinstance(file, SharedFile) or file.path != first.path:
                _check_hooks(file, again)

        if assistant.hooks.version_min and not all(handler.line for handler in handlers):
            _check_version(assistant)

        store = os.path.abspath(os.path.expanduser(data or str(added.get(VARIABLE, "")) or own_store()))
        if hooks and not (data or remote.url) and not is_same(store, own_store()):
            raise Problem(
                f"The server has another store than the hook. Install again with --data {shlex.quote(store)}."
            )
        if not remote.url:
            if problem := HookFolder(store).write_problem():
                raise Problem(problem)
            _check_holder(store)
        if (key := repr((server, added))) not in self._tools:
            if remote.url:
                _check_token(remote, of_server.get(TOKEN_VARIABLE))
            else:
                _check_key(store, of_server)
            self._tools[key] = self._serve(server, of_server)
        if remote.url and launch.capture and remote.is_read_only():
            advice = f"Give it a token that may write, or run `{NAME} install {name}` to turn capture off."
            raise Problem(f"Capture is on, but {remote.url} lets this assistant only read. {advice}")
        for handler in handlers:
            _check_answer(invocation(handler, assistant.hooks.windows_shell, environment["PATH"]), environment)
        hook_name = f"{option_in(list(hooks[0]), '--client')} hook" if hooks else ""
        opener = remote.connect if remote.url else lambda: memoradb.open(store)
        tool_called, hook_called = _last_calls(opener, assistant.mcp_letters, hook_name)
        location = remote.url or store
        if location not in self._health:
            self._health[location] = _checked_health(opener, remote_store() if remote.url else store, remote.url or "")
        found = self._health[location]
        if location not in self._advice:
            self._advice[location] = _model_advice(opener, None if remote.url else store)
        advice, warning = self._advice[location], access_warning(server)
        calls = tool_called, bool(hooks), bool(launch.capture), hook_called
        last_captured = found.last_captured and found.last_captured.to_python()
        return Health(location, self._tools[key], *calls, advice, warning, last_captured, found.late)

    def _serve(self, command: list[str], environment: dict[str, str]) -> int:
        """Start a server, recall something, and return the number of its tools."""
        errors, pipe = self.enter_context(tempfile.TemporaryFile()), subprocess.PIPE  # noqa: SIM115 - closed with self
        try:
            server = subprocess.Popen(command, bufsize=0, stdin=pipe, stdout=pipe, stderr=errors, env=environment)
        except OSError as error:
            raise Problem(f"{command[0]} cannot be started: {error.strerror}. Install MemoraDB again.") from None
        self.enter_context(server)
        watchdog = threading.Timer(SERVER_SECONDS, server.kill)
        watchdog.start()
        try:
            _request(server, errors, "initialize", _HELLO)
            _request(server, errors, "notifications/initialized", {})
            tools = [tool["name"] for tool in _request(server, errors, "tools/list", {})["tools"]]
            if "recall_memories" in tools:
                _request(server, errors, "tools/call", {"name": "recall_memories", "arguments": {"question": PROBE}})
        finally:
            watchdog.cancel()
        return len(tools)


def _request(server: subprocess.Popen[bytes], errors: IO[bytes], method: str, parameters: dict[str, Any]) -> Any:
    """Send an MCP message, and return its result unless it is a notification."""
    assert server.stdin and server.stdout
    id = {} if method.startswith("notifications/") else {"id": method}
    with suppress(OSError):  # the server has ended, which the read shows
        server.stdin.write(json.dumps({"jsonrpc": "2.0", "method": method, "params": parameters} | id).encode() + b"\n")
    if not id:
        return None
    replies = (json_object(line.decode(errors="replace")) for line in server.stdout)
    reply = next((reply for reply in replies if reply.get("id") == method), {})
    if "result" in reply and not value_at(reply, "result.isError"):
        return reply["result"]
    errors.seek(0)
    last_lines = " ".join(errors.read().decode(errors="replace").splitlines()[-3:])
    told = text_at(reply, "error.message") or text_at((value_at(reply, "result.content") or [{}])[0], "text")
    silent = "It gives no answer. Run the command in its entry to see why."
    raise Problem(f"The MCP server fails. {told or last_lines or silent}")


def _check_token(remote: Remote, token: str | None) -> None:
    try:
        remote.accepted_token(token)
    except AuthenticationError as error:
        advice = "Run `memoradb install` again, with --url and --token-file."
        if remote.token_file:  # the sessions that wait name this file
            advice = f"Put a valid token into {remote.token_file}."
        raise Problem(f"{remote.url} refuses this assistant. {error.message} {advice}") from None
    except MemoraDBError:
        return  # the assistant's own server meets it next, in its own environment


def _check_program(program: str, environment: dict[str, str], advice: str) -> None:
    if not shutil.which(program, path=environment["PATH"]):
        problem = "is on this terminal's PATH only" if shutil.which(program) else "was moved or removed"
        raise Problem(f"{program} {problem}. {advice}")


def _check_version(assistant: Assistant) -> None:
    if program := shutil.which(assistant.program):
        with suppress(OSError, subprocess.SubprocessError):
            printed = subprocess.check_output([program, "--version"], stdin=subprocess.DEVNULL, timeout=SERVER_SECONDS)
            version = re.match(rb"(\d+)\.(\d+)\.(\d+)", printed)
            if version and tuple(map(int, version.groups())) < assistant.hooks.version_min:
                advice = f"Run `{assistant.program} update`."
                raise Problem(f"{assistant.title} {version[0].decode()} is too old to run the hook. {advice}")


def _check_switch(switch: Switch) -> None:
    if parsed(switch, switch.is_off):
        setting = f"`{'.'.join(map(str, switch.keys))}` in {shown(switch.path)}"
        if switch.off is None:
            raise Problem(f"{setting} turns the hook off. Remove MemoraDB from that list.")
        raise Problem(f"{setting} turns all hooks off. Remove it.")


def _check_hooks(file: File, advice: str) -> None:
    """Compare a file's hooks with those that the installer would write."""
    if isinstance(file, SharedFile):
        file = file._replace(entries=[entry for entry in file.entries if isinstance(entry, Hook)])
    if parsed(file, lambda text: file.installed(text, None) != text):
        state = "is outdated" if parsed(file, file.is_installed) else "is missing"
        raise Problem(f"The hook in {shown(file.path)} {state}. {advice}")


def _check_plugin(file: File, advice: str) -> None:
    """Compare a plugin's file, or the settings that turn it on, with what the installer would write."""

    def is_current(text: str | None) -> bool:
        with suppress(SlotTaken):
            return file.installed(text, None) == text
        return False

    if not parsed(file, is_current):
        problem = "does not turn the plugin on" if isinstance(file, SharedFile) else "is missing or outdated"
        raise Problem(f"{shown(file.path)} {problem}. {advice}")


def _check_holder(store: str) -> None:
    try:
        holder = holder_of(store)
    except OSError as error:
        raise Problem(f"{store} cannot be opened: {error.strerror}. Install again with another --data.") from None
    if holder is not None:
        try:
            ask(holder, "status")[0].close()
        except Unreachable as error:
            raise Problem(f"The store is open in {holder}, but {error.reason}. {error.hint}") from None
        if holder.version != __version__:
            raise Problem(f"The store is open in {holder}, which is MemoraDB {holder.version}. Restart that program.")


def _check_key(store: str, environment: dict[str, str]) -> None:
    if os.path.isdir(os.path.join(store, "keys")):
        command = [sys.executable, "-P", "-m", f"{__package__}.key_check", store]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, env=environment)
        if done.returncode:
            why = (done.stdout or done.stderr).decode(errors="replace").strip().rpartition("\n")[2]
            has_variables = any(name.startswith("MEMORADB_KEY") for name in os.environ)
            how = " without this terminal's variables" if has_variables else ""
            raise Problem(f"The store does not open{how}. {why}")


def _check_answer(hook: list[str] | str, environment: dict[str, str]) -> None:
    event, debugging = json.dumps({"hook_event_name": PROBE}), environment | {"MEMORADB_HOOK_DEBUG": "1"}
    with tempfile.TemporaryFile() as errors:  # a background process would keep a pipe open
        for _ in range(HOOK_ATTEMPTS):
            try:
                printed = subprocess.check_output(
                    hook, input=event.encode(), stderr=errors, env=debugging, timeout=SERVER_SECONDS
                )
            except subprocess.SubprocessError:
                continue
            except OSError as error:
                program = hook if isinstance(hook, str) else hook[0]
                raise Problem(f"The hook needs {program}, which cannot be started: {error.strerror}.") from None
            if printed.strip() == PROBE.encode():  # PowerShell may add a line break
                return
        errors.seek(0)
        why = errors.read().decode(errors="replace").splitlines()[-1:] or ["Restart your assistants, and try again."]
    raise Problem(f"The hook gets no answer from the store. {why[0]}")


def _checked_health(opener: Callable[[], memoradb.Database], hook_store: str, url: str) -> health.Health:
    """Capture the sessions that wait, and raise ``Problem`` if something is still wrong."""
    folder = HookFolder(hook_store)
    catch_up(hook_store, url, token_in_environment() or "")
    try:
        with opener() as database:
            if url:
                check_server(database)
            found = database.memory.run(health.health, {})
            if not url:
                warm_up(database)  # damage to a file shows only when it is read
    except MemoraDBError as error:
        raise Problem(f"{error.message} {error.hint or ''}".strip()) from None
    folder.remove(CLOSED)
    if problems := dict.fromkeys(filter(None, (*found.problems, folder.capture_problem()))):
        raise Problem(" ".join(problems))
    return found


def _last_calls(
    opener: Callable[[], memoradb.Database], mcp_name: str, hook_name: str
) -> tuple[datetime | None, datetime | None]:
    """Return when a client last called a tool, and when its hook last gave it something."""
    try:
        with opener() as database:
            activity = database.memory.activity

            def last(names: list[str]) -> datetime | None:
                entries = (entry for name in names for entry in activity(client=name, limit=1).entries)
                calls = filter(None, (entry.question or entry.change for entry in entries))
                return max((call.at.to_python() for call in calls), default=None)

            names = [name for name in activity(limit=100).clients if not name.endswith("hook")]
            return last([name for name in names if mcp_name in re.sub("[^a-z]", "", name.lower())]), last([hook_name])
    except MemoraDBError as error:
        raise Problem(f"{error.message} {error.hint or ''}".strip()) from None


def _model_advice(opener: Callable[[], memoradb.Database], store: str | None) -> str | None:
    """Say how many memories wait for the model, or which model would find more. ``store`` is None for a server's."""
    from memoradb.memory.operations.embedding import embedder

    try:
        with opener() as database:
            deadline = monotonic() + MODEL_SECONDS
            progress = database.memory.run(embedder, {})
            while not (progress.ready or progress.error) and monotonic() < deadline:
                time.sleep(0.1)
                progress = database.memory.run(embedder, {})
    except MemoraDBError:  # a server may refuse this token
        return None

    def choose(model: str) -> str:
        data = ["--data", store] if store and not is_same(store, own_store()) else []
        line = shell_line([NAME, "memory", "reembed", model, *data], "powershell")
        if not store:
            return f"Run `{line}` on the server."
        return f"Run `{line}`." if has_embed_extra() else f"`{line}` needs an extra. {extra_hint('embed')}"

    if not (progress.wanted or progress.active):
        return f"Recall compares words alone; a model would find by meaning too. {choose(proposed_model())}"
    if progress.outdated:
        folder = re.sub("@[0-9a-f]{12}.*", "", progress.wanted or "")
        problem = "The model runs without the length or prompts that sentence-transformers saved in its folder."
        return f"{problem} {choose(folder)} Repeat any prefixes that you gave."
    if progress.waiting:
        return f"Memories that the model has yet to embed: {progress.waiting:,}. Recall finds them by their words."
    if progress.unread < UNREAD_MAX:
        return None
    problem = f"The model cannot read the script of {progress.unread:.0%} of the latest memories."
    if (progress.active or "").startswith(SHORT_NAMES["multilingual"]):
        return f"{problem} `{NAME} memory reembed` also takes other models."
    return f"{problem} {choose('multilingual')}"
