"""Ask a language model one question, at an OpenAI-compatible address or through a command.

A command runs without a shell in an empty folder. It needs the file ``.model-command``, which holds for one directory
alone, so that a restored, moved or downloaded store runs nothing until a person chooses the command again.

If the command is an assistant, MemoraDB neither reminds nor captures it, offers it no tools, and does not import its
session later. Claude Code and Codex also lose all their other tools; see ``assistants``.
"""

from __future__ import annotations

import re
import tempfile
from collections.abc import Callable
from http.client import HTTPException
from typing import Any, Final, NamedTuple, Protocol
from urllib.error import URLError

import msgspec

from memoradb.core.host import model_marks

from ..model_server import ModelServer, Response
from .assistants import ask_without_tools
from .commands import Runner
from .failures import NoAnswer, TooLong, Unavailable
from .launchers import recognised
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
        response = self._post(prompt, self._takes_schema)
        if self._takes_schema and response.status in (400, 422) and not _TOO_LONG.search(response.start):
            response = self._post(prompt, with_schema=False)
            self._takes_schema = response.status != 200
        if response.status != 200 or response.is_page:
            raise self._refusal(response)
        try:
            found = msgspec.json.decode(response.body.decode(errors="replace"), type=_Completion)
        except (msgspec.DecodeError, RecursionError) as error:
            raise self._error(NoAnswer, f"did not answer with a chat completion: {error}") from None
        text = "".join(choice.message.text for choice in found.choices[:1])[:ANSWER_BYTES_MAX]
        if (used := found.usage) and 0 < used.prompt_tokens < 1 << 32 and 0 <= used.completion_tokens < 1 << 32:
            return Answer(text, used.prompt_tokens, used.completion_tokens)
        return _estimated(prompt, text)

    def _post(self, prompt: Prompt, with_schema: bool) -> Response:
        messages = [{"role": "system", "content": prompt.instructions}, {"role": "user", "content": prompt.data}]
        request: dict[str, Any] = {"model": self._model, "messages": messages}
        if with_schema:
            form = {"name": "answer", "schema": prompt.schema}
            request["response_format"] = {"type": "json_schema", "json_schema": form}
        try:
            return self._server.post("chat/completions", request, TIMEOUT_SECONDS)
        except URLError as error:  # raised only until the request is sent
            raise self._error(Unavailable, f"cannot be reached: {error.reason}") from None
        except (OSError, HTTPException) as error:
            raise self._error(NoAnswer, f"did not answer: {error}") from None

    def _refusal(self, response: Response) -> NoAnswer:
        kind, status = NoAnswer, response.status
        if response.is_busy or response.is_out_of_credit or status in (401, 403, 404):
            kind = Unavailable
        elif status == 413 or (status != 200 and _TOO_LONG.search(response.start)):
            kind = TooLong
        error = kind(f"The model at {self._server.url} {self._server.refusal(response)}")
        error.retry_seconds = response.retry_seconds
        return error

    def _error(self, kind: type[NoAnswer], what: str) -> NoAnswer:
        return kind(f"The model at {self._server.url} {self._server.quoted(what)}")


class Command:
    """Runs a program without a shell, in an empty folder. It reads the prompt and prints the answer."""

    def __init__(self, command: list[str], check: Callable[[], object]) -> None:
        self._command, self._check = command, check

    def __call__(self, prompt: Prompt) -> Answer:
        given = f"{prompt.instructions}\n\n{prompt.data}\n"
        with tempfile.TemporaryDirectory(prefix=model_marks.FOLDER_PREFIX, ignore_cleanup_errors=True) as folder:
            runner = Runner(folder, self._check, TIMEOUT_SECONDS)
            if assistant := recognised(self._command):
                ended = ask_without_tools(assistant, runner, given)
            else:
                ended = runner.run(self._command, given)
        if len(ended.output) > ANSWER_BYTES_MAX:
            raise NoAnswer(f"`{self._command[0]}` does not finish its answer.")
        if ended.status:
            kind = TooLong if _TOO_LONG.search(ended.complaint) else NoAnswer
            raise kind(f"`{self._command[0]}` exited with status {ended.status}. {ended.complaint[-300:]}".strip())
        return _estimated(prompt, ended.output)
