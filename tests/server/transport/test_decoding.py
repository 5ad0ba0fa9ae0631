"""Decoding in pieces equals decoding at once."""

import asyncio
import json
import random

import msgspec
import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import QueryMemoryExceeded, RemoteProtocolError
from memoradb.core.origin import Origin
from memoradb.core.ram import garbage
from memoradb.core.temporal.datetimes import Date
from memoradb.server.formats.messages import Run, decode_value, from_frame, from_large_frame, to_frame, to_wire
from memoradb.server.mcp import large
from memoradb.server.transport import decoding
from memoradb.server.transport.traffic import Payload
from tests.waiting import eventually


def a_text(rng):
    return "".join(rng.choices('ab"\\,:[]{} \né😀u', k=rng.choice((0, 1, 3, 60))))


def a_value(rng, depth=3):
    kind = rng.randrange(5 if depth else 2)
    if kind < 2:
        return a_text(rng) if kind else rng.choice((None, True, 0, -1.5e30, 2**63 - 1))
    items = [a_value(rng, depth - 1) for _ in range(rng.randrange(6))]
    return {a_text(rng): item for item in items} if kind == 2 else items


def damaged(rng, data):
    at, byte = rng.randrange(len(data)), bytes([rng.choice(b',:"\\[]{} 1\xc1\x91\xff')])
    return data, data[:at], data[:at] + data[at + 1 :], data[:at] + byte + data[at:], data[:-1] + b", " + data[-1:]


def outcome(decode, data, **options):
    try:
        return repr(decode(data, **options))
    except (*decoding.MALFORMED, RemoteProtocolError):
        return "refused"


def test_sound_and_damaged_messages_decode_as_in_one_call(monkeypatch):
    monkeypatch.setattr(decoding, "WINDOW_BYTES", 40)
    rng = random.Random(1)
    for _ in range(400):
        value = a_value(rng)
        text = json.dumps(value, ensure_ascii=rng.random() < 0.5, indent=rng.choice((None, 1)))
        for data in damaged(rng, text.encode()):
            assert outcome(decoding.decode_json, data) == outcome(msgspec.json.decode, data), data
        for data in damaged(rng, msgspec.msgpack.encode(value)):
            assert outcome(decode_value, data, in_pieces=True) == outcome(decode_value, data), data


SHAPES = {
    "numbers": lambda: [1] * 300_000,
    "nested": lambda: {"a": [[{"b": [[1]] * 150_000}]]},
    "keys": lambda: dict.fromkeys(map(str, range(50_000))),
    "text": lambda: 'aé😀\\"' * 50_000,
}


@pytest.mark.parametrize("shape", SHAPES)
def test_every_shape_is_decoded_in_runs_with_checks_between(shape, monkeypatch):
    checks, value = [], SHAPES[shape]()
    monkeypatch.setattr(decoding, "check_cancelled", lambda: checks.append(1))
    for is_ascii in (True, False):
        assert decoding.decode_json(json.dumps(value, ensure_ascii=is_ascii).encode()) == value
        assert 4 < len(checks) < 500
        checks.clear()
    assert decode_value(msgspec.msgpack.encode(value), in_pieces=True) == value
    assert 4 < len(checks) < 500


@pytest.mark.parametrize("limit_ms", [5, 10_000])
def test_decoding_a_tool_call_ends_at_its_time_limit(monkeypatch, limit_ms):
    clock, check = ManualClock(), decoding.check_cancelled
    monkeypatch.setattr(large, "_clock", clock)
    monkeypatch.setattr(decoding, "check_cancelled", lambda: (clock.sleep(10**6), check()))
    sent = {"parameters": {"rows": [{"a": "}"}] * 50_000}, "timeout_ms": limit_ms}
    message = {"method": "tools/call", "params": {"arguments": sent, "_meta": {}}, "id": 7}
    text, _kept = asyncio.run(large.detach(Payload([json.dumps(message).encode()])))
    arguments, spent_ns = large.attached(json.loads(text)["params"]["arguments"])
    assert json.loads(text)["id"] == 7
    assert spent_ns == 6 * 10**6 if limit_ms == 5 else arguments == sent


@pytest.mark.parametrize(
    ("own", "server_ms", "seconds"), [({}, 2_000, 3), ({"timeout_ms": 9_000}, 2_000, 3), ({}, None, 11)]
)
def test_decoding_a_tool_call_ends_at_the_default_limits(monkeypatch, own, server_ms, seconds):
    clock, check = ManualClock(), decoding.check_cancelled
    monkeypatch.setattr(large, "_clock", clock)
    monkeypatch.setattr(decoding, "check_cancelled", lambda: (clock.sleep(10**9), check()))
    message = {"method": "tools/call", "params": {"arguments": {"parameters": {"rows": [1] * 500_000}, **own}}}
    _, kept = asyncio.run(large.detach(Payload([json.dumps(message).encode()]), server_ms))
    assert kept.decoding_ns == seconds * 10**9 and not kept.arguments["parameters"]


def test_a_large_frame_keeps_its_types():
    frame = to_frame(Run(1, "q", to_wire({"a": [Date(1), b"x" * 70_000]}), origin=Origin("me", answer=b"a")))
    assert from_large_frame(frame) == from_frame(frame)


def test_a_lack_of_memory_is_our_error(monkeypatch):
    monkeypatch.setattr(decoding, "_whole_elements", lambda window: bytearray(1 << 62))
    with pytest.raises(QueryMemoryExceeded):
        decoding.decode_json(json.dumps([1] * 50_000).encode())


def test_a_large_message_is_freed_in_steps_but_not_what_is_still_used(monkeypatch):
    freed = []
    monkeypatch.setattr(decoding, "FREED_BYTES_MIN", 0)
    monkeypatch.setattr(garbage, "free_gradually", lambda owned: (freed.append(len(owned)), owned.clear()))
    kept = decoding.decode_json(json.dumps([[1] * 50_001, [2] * 50_002]).encode())[1]
    eventually(lambda: 50_001 in freed)
    assert kept == [2] * 50_002
