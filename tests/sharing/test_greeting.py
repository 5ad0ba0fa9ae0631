"""Mutual authentication in the handshake between joiner and holder."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.sharing.greeting import NONCE_BYTES, Stranger, answer, join, reply, welcome
from memoradb.sharing.holder import from_text, note, parse

JOINER, HOLDER = b"j" * NONCE_BYTES, b"h" * NONCE_BYTES
WANTED = {"protocol": "wire", "pid": "7"}


class Side:
    """One side of a greeting: takes bytes, gives bytes, and ends with a result or an exception."""

    def __init__(self, exchange: Any) -> None:
        self._exchange = exchange
        self._held = b""
        self._wants = 0
        self.said = b""
        self.result: Any = None
        self.is_over = False
        self._go(None)

    def _go(self, given: bytes | None) -> None:
        try:
            step = next(self._exchange) if given is None else self._exchange.send(given)
            while isinstance(step, bytes):
                self.said += step
                step = next(self._exchange)
            self._wants = step
        except StopIteration as done:
            self.result, self.is_over = done.value, True

    def hear(self, data: bytes) -> None:
        self._held += data
        while not self.is_over and self._wants <= len(self._held):
            given, self._held = self._held[: self._wants], self._held[self._wants :]
            self._go(given)


def talk(joiner: Side, holder: Side, change: Callable[[bytes], bytes] = bytes) -> None:
    """Run both sides to completion, applying ``change`` to the bytes that the holder receives."""
    heard = {id(joiner): 0, id(holder): 0}
    while True:
        news = False
        for speaker, listener in ((joiner, holder), (holder, joiner)):
            said = speaker.said[heard[id(speaker)] :]
            heard[id(speaker)] += len(said)
            if said:
                news = True
                listener.hear(change(said) if listener is holder else said)
        if not news:
            return


def test_both_know_the_secret_and_the_holder_hears_what_is_wanted() -> None:
    joiner, holder = Side(join("secret", JOINER, WANTED)), Side(welcome("secret", HOLDER))
    talk(joiner, holder)
    assert joiner.is_over and holder.result == WANTED
    said, heard = Side(reply({"joined": "3"})), Side(answer())
    heard.hear(said.said)
    assert heard.result == {"joined": "3"}


def test_an_impostor_learns_nothing_but_a_random_number() -> None:
    joiner, impostor = Side(join("secret", JOINER, WANTED)), Side(welcome("guess", HOLDER))
    with pytest.raises(Stranger):
        talk(joiner, impostor)
    assert joiner.said == JOINER


def test_who_does_not_know_the_secret_is_not_heard() -> None:
    holder = Side(welcome("secret", HOLDER))
    holder.hear(JOINER)
    with pytest.raises(Stranger):
        holder.hear(bytes(32) + b"\x00\x03a b")


def test_a_proof_cannot_be_sent_back_to_who_made_it() -> None:
    """A reflection attack: an impostor replays the holder's own proof."""
    holder = Side(welcome("secret", HOLDER))
    holder.hear(HOLDER)
    with pytest.raises(Stranger):
        holder.hear(holder.said[NONCE_BYTES:])


@given(st.integers(0, 200), st.integers(1, 255))
def test_a_changed_byte_ends_the_greeting_or_changes_what_is_wanted_alone(place: int, by: int) -> None:
    at = 0

    def change(said: bytes) -> bytes:
        nonlocal at
        changed = bytes(b ^ (by if at + i == place else 0) for i, b in enumerate(said))
        at += len(said)
        return changed

    joiner, holder = Side(join("secret", JOINER, WANTED)), Side(welcome("secret", HOLDER))
    if place < 2 * NONCE_BYTES:
        with pytest.raises(Stranger):
            talk(joiner, holder, change)
    else:
        talk(joiner, holder, change)


def test_a_note_tells_who_holds_a_directory() -> None:
    holder = parse(f"4711\n{note(1234, 'secret')}\n")
    assert (holder.pid, holder.port, holder.secret, holder.door) == (4711, 1234, "secret", 1)
    assert holder.since > 0 and holder.command and not holder.is_exposed


@given(st.text())
def test_any_text_is_a_holder_of_whom_less_is_known(text: str) -> None:
    assert parse(text).pid >= 0


@given(st.dictionaries(st.from_regex(r"[a-z]+", fullmatch=True), st.text(st.characters(codec="utf-8"))))
def test_fields_come_back_whatever_the_values_are_but_for_white_space(fields: dict[str, str]) -> None:
    from memoradb.sharing.holder import to_text

    assert from_text(to_text(fields)) == {name: " ".join(value.split()) for name, value in fields.items()}
