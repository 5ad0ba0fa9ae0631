"""Three real members survive dropped packets, signals and a full disk, in namespaces of their own."""

from pathlib import Path

import pytest

from memoradb.core.errors import ConfigurationError
from memoradb.fuzz.histories import Operation
from memoradb.fuzz.processes import sandbox
from memoradb.fuzz.processes.campaign import campaign, judge


def test_real_members_lose_nothing_and_serve_no_stale_read(tmp_path: Path) -> None:
    if reason := sandbox.obstacle():
        pytest.skip(reason)
    found = campaign(
        tmp_path, 1, ["isolation", "full disk", "paused engine", "killed voter", "fast clock", "hanging sync"]
    )
    assert found.is_sound, found
    assert found.writes and found.reads and found.stall_seconds


@pytest.mark.parametrize(
    ("outside", "interfaces"), [("", ""), ("net:[1] mnt:[3]", ""), ("net:[3] mnt:[2]", ""), ("net:[3] mnt:[4]", "lo")]
)
def test_a_sandbox_refuses_namespaces_that_are_not_new(
    monkeypatch: pytest.MonkeyPatch, outside: str, interfaces: str
) -> None:
    commands: list[tuple[str, ...]] = []
    monkeypatch.setattr(sandbox, "_run", lambda *command: commands.append(command) or interfaces)
    monkeypatch.setattr(sandbox, "_namespaces", lambda: {"net:[1]", "mnt:[2]"})
    monkeypatch.setenv(sandbox._OUTSIDE, outside)
    with pytest.raises(ConfigurationError, match="only in new namespaces"):
        sandbox.Sandbox()
    assert all("show" in command for command in commands)


def test_lost_and_doubled_writes_stale_reads_and_unequal_states_are_noticed() -> None:
    def read(at: int, *values: int) -> Operation:
        return Operation(2, "read", 0, result=values, invoked=at, returned=at)

    write = Operation(1, "append", 0, 7, invoked=1, returned=2)
    assert judge([write, read(3, 7)], [read(9, 7)], 1).is_sound
    assert judge([write], [], 1).lost == 1
    assert judge([write], [read(9, 7, 7)], 1).doubled == 1
    assert not judge([write, read(3)], [read(9, 7)], 1).is_sound
    assert not judge([write], [read(9, 7)], 2).is_sound
