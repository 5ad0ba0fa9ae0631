"""Replay etcd's Raft test traces against our core, comparing every message, vote and commit in order.

``make data ONLY=raft`` clones the files, and ``tests/external.py`` locates them. Each is compared twice: without log
lines, to check the protocol, and with them, byte for byte.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from memoradb.consensus.raft.messages import AppendReply
from tests.consensus.raft.trace_cluster import TraceCluster
from tests.consensus.raft.trace_files import Directive, directives
from tests.consensus.raft.trace_pure import MembershipTrace, quorum_output
from tests.external import RAFT_TRACES

_LOGGED = re.compile(r"^\s*(DEBUG|INFO|WARN|ERROR) ")


def files(folder: str) -> list[Path]:
    """Return the traces of one kind, from a checkout of etcd-io/raft or from a copy with one folder per kind."""
    upstream = "testdata" if folder == "interaction" else f"{folder}/testdata"
    found = sorted(path for place in (folder, upstream) for path in (RAFT_TRACES.path / place).glob("*.txt"))
    assert found or RAFT_TRACES.is_missing, RAFT_TRACES.instructions
    return found


def without_log(text: str) -> str:
    lines = [line for line in text.splitlines() if not _LOGGED.match(line)]
    return "\n".join(lines) or "ok"


def compare(path: Path, directive: Directive, found: str, *, whole: bool = True) -> None:
    expected = directive.expected
    if not whole:
        found, expected = without_log(found), without_log(expected)
    assert found.splitlines() == expected.splitlines(), f"{path.name}:{directive.line} {directive.command}"


@RAFT_TRACES.required
@pytest.mark.parametrize("grade", ["protocol", "bytes"])
@pytest.mark.parametrize("path", files("interaction"), ids=lambda path: path.stem)
def test_interaction_traces(path: Path, grade: str) -> None:
    cluster = TraceCluster()
    for directive in directives(path):
        compare(path, directive, cluster.run(directive), whole=grade == "bytes")


@RAFT_TRACES.required
@pytest.mark.parametrize("path", files("confchange"), ids=lambda path: path.stem)
def test_membership_traces(path: Path) -> None:
    members = MembershipTrace()
    for directive in directives(path):
        compare(path, directive, members.run(directive))


@RAFT_TRACES.required
@pytest.mark.parametrize("path", files("quorum"), ids=lambda path: path.stem)
def test_quorum_traces(path: Path) -> None:
    for directive in directives(path):
        compare(path, directive, quorum_output(directive))


def test_the_driver_reports_a_reply_from_a_non_member_as_etcd_does(tmp_path: Path) -> None:
    (tmp_path / "trace").write_text("add-nodes 1 voters=(1) index=2\n----\n\ndeliver-msgs 1\n----\n")
    add, deliver = directives(tmp_path / "trace")
    cluster = TraceCluster()
    cluster.run(add)
    cluster.messages.append(AppendReply(2, 1, 1, 2))
    assert cluster.run(deliver).splitlines()[1:] == ["raft: cannot step as peer not found"]
