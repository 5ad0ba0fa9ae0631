"""Ask a language model one question, at an OpenAI-compatible address or through a command.

A command runs without a shell in an empty folder. It needs the file ``.model-command``, which holds for one directory
alone, so that a restored, moved or downloaded store runs nothing until a person chooses the command again.

If the command is an assistant, MemoraDB neither reminds nor captures it, offers it no tools, and does not import its
session later.
"""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable
from contextlib import suppress
from http.client import HTTPException
from time import monotonic
from typing import IO, Any, Final, NamedTuple, Protocol
from urllib.error import URLError

import msgspec

from memoradb.core import model_marks
from memoradb.core.errors import ConfigurationError

from ..model_server import ModelServer
from ..text.secrets import without_secrets
from .settings import Settings

TIMEOUT_SECONDS: Final = 600.0
"""A model on a laptop's processor can take minutes."""
ANSWER_BYTES_MAX: Final = 1 << 20
_TOO_LONG: Final = re.compile(r"context.{0,12}(?:length|size|window)|too (?:long|large|many tokens)", re.IGNORECASE)


class Prompt(NamedTuple):
    """Instructions, the data that they are about, and the JSON Schema of the answer."""

    instructions: str
    data: str
    schema: dict[str, Any]


class Answer(NamedTuple):
    """What a model said, and the tokens of the request and the answer."""

    text: str
    tokens_in: int
    tokens_out: int


class NoAnswer(ConfigurationError):
    """The model has failed, perhaps because of the prompt."""


class TooLong(NoAnswer):
    """The prompt does not fit into the model's context."""


class Unavailable(NoAnswer):
    """The model was not reached or takes no requests, so nothing was spent."""


class Model(Protocol):
    """Answers prompts, or raises ``NoAnswer``."""

    def __call__(self, prompt: Prompt) -> Answer: ...


def model_of(settings: Settings, check: Callable[[], object] = lambda: None) -> Model:
    """Return the chosen model. ``check`` may raise an error to end a command early."""
    return Command(settings.command, check) if settings.command else Chat(settings.endpoint, settings.model)


def _estimated(prompt: Prompt, text: str) -> Answer:
    return Answer(text, *(-(-len(one.encode()) // 4) for one in (prompt.instructions + prompt.data, text)))


class _Part(msgspec.Struct):
    type: str = "text"
    text: Any = None
    thought: Any = None
    """Google's mark on a part of the model's reasoning, which others give a type of its own."""


class _Message(msgspec.Struct):
    content: str | _Part | list[str | _Part] | None = None

    @property
    def text(self) -> str:
        """The answer, without the model's reasoning. A part may end anywhere, even within a word."""
        texts: list[str] = []
        for part in self.content if isinstance(self.content, list) else [self.content]:
            if isinstance(part, str):
                texts.append(part)
            elif part and part.type in ("text", "output_text") and isinstance(part.text, str) and not part.thought:
                texts.append(part.text)
        return "".join(texts)


class _Choice(msgspec.Struct):
    message: _Message


class _Tokens(msgspec.Struct):
    prompt_tokens: int = 0
    completion_tokens: int = 0


class _Completion(msgspec.Struct):
    choices: list[_Choice]
    usage: _Tokens | None = None


class Chat:
    """A client for ``POST /chat/completions``. It sends no sampling options, since some models refuse each of them."""

    def __init__(self, url: str, model: str) -> None:
        self._server, self._model = ModelServer(url, "MEMORADB_MODEL"), model
        self._takes_schema = True

    def __call__(self, prompt: Prompt) -> Answer:
        status, body = self._post(prompt, self._takes_schema)
        if self._takes_schema and status in (400, 422) and not _TOO_LONG.search(body):
            status, body = self._post(prompt, with_schema=False)
            self._takes_schema = status != 200
        if status != 200 or body.lstrip().startswith("<"):
            kind = Unavailable if status in (401, 402, 403, 404, 429, 503) else NoAnswer
            is_long = kind is NoAnswer and status != 200 and (status == 413 or _TOO_LONG.search(body))
            raise (TooLong if is_long else kind)(
                f"The model at {self._server.url} {self._server.refusal(status, body)}"
            )
        try:
            found = msgspec.json.decode(body, type=_Completion)
        except (msgspec.DecodeError, RecursionError) as error:
            raise self._error(NoAnswer, f"did not answer with a chat completion: {error}") from None
        text = "".join(choice.message.text for choice in found.choices[:1])[:ANSWER_BYTES_MAX]
        if (used := found.usage) and 0 < used.prompt_tokens < 1 << 32 and 0 <= used.completion_tokens < 1 << 32:
            return Answer(text, used.prompt_tokens, used.completion_tokens)
        return _estimated(prompt, text)

    def _post(self, prompt: Prompt, with_schema: bool) -> tuple[int, str]:
        messages = [{"role": "system", "content": prompt.instructions}, {"role": "user", "content": prompt.data}]
        request: dict[str, Any] = {"model": self._model, "messages": messages}
        if with_schema:
            form = {"name": "answer", "schema": prompt.schema}
            request["response_format"] = {"type": "json_schema", "json_schema": form}
        try:
            status, body, _ = self._server.post("chat/completions", request, TIMEOUT_SECONDS)
        except URLError as error:  # raised only until the request is sent
            raise self._error(Unavailable, f"cannot be reached: {error.reason}") from None
        except (OSError, HTTPException) as error:
            raise self._error(NoAnswer, f"did not answer: {error}") from None
        return status, body.decode(errors="replace")

    def _error(self, kind: type[NoAnswer], what: str) -> NoAnswer:
        return kind(f"The model at {self._server.url} {self._server.quoted(what)}")


class Command:
    """Runs a program without a shell, in an empty folder. It reads the prompt and prints the answer."""

    def __init__(self, command: list[str], check: Callable[[], object]) -> None:
        self._command, self._check = command, check

    def __call__(self, prompt: Prompt) -> Answer:
        folder = tempfile.TemporaryDirectory(prefix=model_marks.FOLDER_PREFIX, ignore_cleanup_errors=True)
        with folder, tempfile.TemporaryFile() as errors:
            status, output = self._run(f"{prompt.instructions}\n\n{prompt.data}\n".encode(), folder.name, errors)
            text = output.decode("utf-8-sig", "replace")
            if status:
                errors.seek(max(0, errors.seek(0, os.SEEK_END) - 2_000))
                said = without_secrets(errors.read().decode(errors="replace").strip() or text[-2_000:])[0]
                kind = TooLong if _TOO_LONG.search(said) else NoAnswer
                raise kind(f"`{self._command[0]}` exited with status {status}. {' '.join(said.split())[-300:]}".strip())
        return _estimated(prompt, text)

    def _run(self, given: bytes, folder: str, errors: IO[bytes]) -> tuple[int, bytes]:
        name, *arguments = self._command
        try:
            process = subprocess.Popen(
                [shutil.which(name) or name, *arguments],  # Windows finds a .cmd only so
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                cwd=folder,
                env=os.environ | {model_marks.VARIABLE: "1", "PWD": folder},
                start_new_session=True,
                creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            )
        except OSError as error:
            raise Unavailable(f"`{name}` cannot be started: {error.strerror}.") from None
        output = bytearray()
        reader = threading.Thread(target=_read, args=(process.stdout, output), daemon=True)
        reader.start()
        threading.Thread(target=_write, args=(process.stdin, given), daemon=True).start()
        try:
            deadline = monotonic() + TIMEOUT_SECONDS
            while process.poll() is None:
                self._check()
                if monotonic() > deadline or len(output) > ANSWER_BYTES_MAX:
                    raise NoAnswer(f"`{name}` does not finish its answer.")
                with suppress(subprocess.TimeoutExpired):
                    process.wait(0.2)
            reader.join(2)  # a process that it has started may keep the pipe open
        except BaseException:
            if sys.platform != "win32":
                with suppress(OSError):
                    os.killpg(process.pid, signal.SIGKILL)
            process.kill()
            process.wait()
            raise
        return process.returncode, bytes(output)


def _write(pipe: IO[bytes], data: bytes) -> None:
    with suppress(OSError), pipe:  # the program need not read it all
        pipe.write(data)


def _read(pipe: IO[bytes], output: bytearray) -> None:
    with pipe:
        while len(output) <= ANSWER_BYTES_MAX and (piece := os.read(pipe.fileno(), 1 << 16)):
            output += piece
