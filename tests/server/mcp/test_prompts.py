"""Which prompts a client is offered."""

import asyncio
from unittest.mock import Mock

import pytest

from memoradb.server.mcp import app


@pytest.mark.parametrize(
    ("operation", "names"), [("store", {"memory_context", "learn_rules"}), ("recall", {"memory_context"})]
)
def test_learning_is_offered_only_with_a_tool_that_stores(monkeypatch, operation, names):
    monkeypatch.setattr(app, "tools_of", lambda client: [Mock(operation=operation)])
    handlers = app.Handlers(Mock(), Mock(spaces=(), read_spaces=(), repeated=(), folder=""))
    listed = asyncio.run(handlers.list_prompts(Mock(request=None), None))
    assert {prompt.name for prompt in listed.prompts} == set(handlers._prompt_names) == names
