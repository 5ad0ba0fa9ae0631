"""Messages in the shapes of OpenAI's and Anthropic's APIs."""

from itertools import product
from types import SimpleNamespace

import pytest

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import at_instant
from memoradb.memory.text.chat_messages import read_message, read_messages

CALL = {"id": "1", "type": "function", "function": {"name": "weather", "arguments": "{}"}}


def part(text, kind="text", **more):
    return {"type": kind, "text": text, **more}


@pytest.mark.parametrize(
    ("message", "text"),
    [
        ({"role": "user", "content": " Hi "}, "Hi"),
        ({"role": "user", "content": [part("A"), {"type": "image_url", "image_url": {}}, part("B")]}, "A\n\nB"),
        ({"role": "assistant", "content": None, "refusal": "No."}, "No."),
        ({"role": "assistant", "content": None, "audio": {"id": "a", "transcript": "Hi"}}, "Hi"),
        ({"type": "message", "role": "user", "content": [part("Hi", "input_text")]}, "Hi"),
        ({"role": "assistant", "content": [part("Hi", "output_text")]}, "Hi"),
        ({"role": "assistant", "content": [{"type": "thinking", "thinking": "Hm"}, part("Hi")]}, "Hi"),
        ({"role": "assistant", "content": [part("It is "), part("red", citations=[{}]), part(".")]}, "It is red."),
        (SimpleNamespace(role="assistant", content=[SimpleNamespace(type="text", text="Hi")]), "Hi"),
        ({"role": "assistant", "content": [part("Hm", "reasoning_text"), part("Hi", "Text")]}, "Hi"),
        ({"type": "human", "content": "Hi"}, "Hi"),
        ({"role": "system", "content": "Be brief."}, None),
        ({"role": "developer", "content": "Be brief."}, None),
        ({"role": "assistant", "tool_calls": [CALL]}, None),
        ({"role": "tool", "tool_call_id": "1", "content": "Rain"}, None),
        ({"role": "user", "content": [{"type": "tool_result", "content": [part("Rain")]}]}, None),
        ({"type": "reasoning", "summary": [], "content": [part("Hm", "reasoning_text")]}, None),
        ({"type": "function_call_output", "call_id": "1", "output": "Rain"}, None),
    ],
)
def test_only_what_was_said_is_read(message, text):
    said = read_message(message)
    assert (said and said.text) == text


def test_the_usual_shape_is_read_as_any_other():
    times = (None, "", "2026-03-01", 1_772_361_000, at_instant(0, 0))
    for values in product(("user", "assistant", "AI", "tool"), (" Hi ", " ", None, ["Hi"]), (None, "", "Bo", 7), times):
        message = dict(zip(("role", "content", "name", "at"), values, strict=True))
        assert read_messages([message]) == list(filter(None, [read_message(message)]))


@pytest.mark.parametrize("time", [1_772_361_000, 1_772_361_000.0, 1_772_361_000_000])
def test_a_number_is_seconds_or_milliseconds(time):
    assert str(read_message({"role": "user", "content": "Hi", "timestamp": time}).at).startswith("2026-03-01T10:30")


@pytest.mark.parametrize(
    ("message", "cause"),
    [
        (7, "no `role`"),
        ({"content": "Hi"}, "no `role`"),
        (part("Hi"), "no `role`"),
        ({"role": "Ada", "content": "Hi"}, "not 'Ada'"),
        ({"role": "user", "text": "Hi"}, "no `content`"),
        ({"role": "user", "content": {"parts": ["Hi"]}}, "list of parts"),
        ({"role": "user", "content": "Hi", "time": float("nan")}, "since 1970"),
    ],
)
def test_another_shape_is_refused_with_the_cause(message, cause):
    with pytest.raises(ArgumentError, match=cause):
        read_message(message)
