"""Enters a group's target and machines in the register of copies."""

from __future__ import annotations

from functools import partial

from msgspec.structs import replace

from memoradb.memory.sync.confirmations import has_confirmed, is_given_up
from memoradb.memory.sync.state import State, groups
from memoradb.storage.engine import Engine
from memoradb.storage.erasure.register import Copy, Kind, Register


def _only_receives(state: State) -> bool:
    return bool(state.settings.get("receive_only"))


def target(state: State) -> Copy:
    """Return a group's target, as it is before any round."""
    return Copy(Kind.TARGET, state.settings["target"], is_upstream=_only_receives(state))


def _machines(state: State) -> list[Copy]:
    machine = partial(Copy, Kind.MACHINE, is_upstream=_only_receives(state))
    return [
        machine(name, followed_us=time_us, id=store, segment=state.seen.get(store, 0))
        for store, (name, time_us) in state.machines.items()
        if store != state.store
    ]


def of_groups(storage: Engine) -> list[Copy]:
    """List the copies of all groups. A store that was just restored or upgraded has no records of them."""
    return [copy for state in groups(storage.snapshot().notes) for copy in (target(state), *_machines(state))]


def _known_target(register: Register, state: State) -> Copy:
    return replace(register.get(target(state)), is_upstream=_only_receives(state))


def followed(register: Register, state: State) -> dict[str, int]:
    """Return the last erasure here that each other store has confirmed."""
    return {copy.id: copy.erasure for copy in map(register.get, _machines(state))}


def given_up(register: Register, state: State) -> dict[str, int]:
    """Return the stores that are given up here, each with its last segment at that time."""
    return {copy.id: copy.segment for copy in map(register.get, _machines(state)) if copy.is_given_up}


def record_round(register: Register, state: State, erasure: int, now_us: int) -> None:
    """Record a round that has succeeded, and has left nothing of ``erasure`` in the target."""
    known = _known_target(register, state)
    erasure = known.erasure if known.is_upstream else max(erasure, known.erasure)
    register.record(replace(target(state), erasure=erasure, followed_us=now_us))
    for machine in _machines(state):
        known = register.get(machine)
        confirmed = state.erasure if has_confirmed(state, machine.id) else known.erasure
        is_gone = is_given_up(state, machine.id) or (known.is_given_up and known.segment == machine.segment)
        register.record(replace(machine, erasure=confirmed, is_given_up=is_gone))


def record_failure(register: Register, state: State, problem: str) -> None:
    """Record why sync has stopped."""
    register.record(replace(_known_target(register, state), problem=problem))


def record_leaving(register: Register, state: State) -> None:
    """Give up a group's copies, which later erasures cannot reach. Without a segment, the group never hears that."""
    for copy in (target(state), *_machines(state)):
        register.record(replace(register.get(copy), problem="", is_given_up=True, segment=0))
