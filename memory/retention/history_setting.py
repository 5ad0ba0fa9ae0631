"""The store's own setting of ``history``, for a store that no server or program opens with one."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from memoradb.core.errors import ArgumentError, ConfigurationError, HistoryUnavailable
from memoradb.core.temporal.datetimes import at_instant
from memoradb.core.text.periods import DAY_US, UNITS_HINT
from memoradb.storage.checkpoint.retention import STORED, Retention, stored_form, stored_setting

if TYPE_CHECKING:
    from ..call import Call


def checked(call: Call, given: str | None) -> str:
    """Return the store's setting after a change to ``given``, which is None for no change."""
    if given is None:
        return stored_setting(call.written_notes)
    refusal = ArgumentError(f"history is `all` or a duration, not {given!r}.", hint=UNITS_HINT)
    try:
        retention = Retention.parse(given)
    except ConfigurationError:
        raise refusal from None
    if not (retention.is_all or retention.duration_us):  # a size would give deleted text no deadline
        raise refusal
    if call.state.engine.storage.checkpointer is None:
        raise ArgumentError("This database writes no files, so it cannot store `history`.")
    return "all" if retention.is_all else stored_form(given)


def store(call: Call, setting: str) -> None:
    """Replace the setting in the caller's transaction."""
    call.context.writer.put_note(STORED, None if setting == "all" else setting)


def loss(call: Call, setting: str) -> str | None:
    """Say what a new setting takes from the history, or return None if it is no shorter than the stored one."""
    new_us = Retention.parse(setting).duration_us
    old_us = Retention.parse(stored_setting(call.written_notes)).duration_us
    if new_us is None or (old_us is not None and old_us <= new_us):
        return None
    text = f"Undo, restoring a memory and AS OF will reach back only {_in_words(new_us)}."
    history = call.state.engine.storage.history
    since_us = call.context.now_ns // 1_000 - new_us
    first = history.commit_at(history.horizon + 1) if history.horizon < call.context.position else None
    if first is None or first.time_us > since_us:
        return f"{text} No change is that old yet."
    text += f" The changes from {_day(first.time_us, call.zone)} to {_day(since_us, call.zone)} expire now"
    with suppress(HistoryUnavailable):  # a wrong clock has obscured their number
        text += f" ({history.transaction_at(history.position_at(since_us)) - first.transaction + 1:,})"
    return f"{text}."


def overriding(call: Call, setting: str) -> list[str]:
    """Return a warning if the process that has the store open does not follow a stored setting."""
    given = _given(call)
    if given is None or given == Retention.parse(setting):
        return []
    return ["The program or server that has the store open uses its own `history` instead."]


def _given(call: Call) -> Retention | None:
    checkpointer = call.state.engine.storage.checkpointer
    return None if checkpointer is None else checkpointer.given_retention


def _in_words(duration_us: int) -> str:
    """Spell a duration out.

    >>> _in_words(180 * 10**6), _in_words(36 * 3_600 * 10**6), _in_words(DAY_US)
    ('3 minutes', '1.5 days', '1 day')
    """
    units = (("day", DAY_US), ("hour", 3_600 * 10**6), ("minute", 60 * 10**6))
    name, unit_us = next((unit for unit in units if duration_us >= unit[1]), ("second", 10**6))
    return f"{duration_us / unit_us:,g} {name}{'' if duration_us == unit_us else 's'}"


def _day(time_us: int, zone: str | None) -> str:
    return str(at_instant(time_us * 1_000, zone or 0))[:10]
