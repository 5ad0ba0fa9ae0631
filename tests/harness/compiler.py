"""Fail any test in which the compiler meets a bug of its own, which the batch engine's right answer would hide."""

from __future__ import annotations

import logging
from collections.abc import Iterator

import pytest

LOGGER = "memoradb.memql.compiled"


class BugLog(logging.Handler):
    """Collects the bugs that the compiler logs in this process."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.messages: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.messages.append(record.getMessage())


class CompilerCheck:
    """A plugin of pytest. It listens for the whole run, so that it also covers fixtures of a wider scope."""

    def __init__(self) -> None:
        self._log = BugLog()
        logging.getLogger(LOGGER).addHandler(self._log)

    @pytest.fixture(autouse=True)
    def compiler_bugs(self) -> Iterator[list[str]]:
        """Yield the messages. A test that plants a bug removes those that it expects."""
        messages = self._log.messages
        yield messages
        if messages:
            text = "\n".join(messages)
            messages.clear()
            pytest.fail(text, pytrace=False)

    def pytest_unconfigure(self) -> None:
        logging.getLogger(LOGGER).removeHandler(self._log)
