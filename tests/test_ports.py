"""Test runs on one machine do not compete for ports."""

import sys

from tests.end_to_end.checkout import ROOT, run
from tests.ports import free_port


def test_another_process_gets_other_ports():
    ours = {free_port() for _ in range(2_000)}
    code = "from tests.ports import free_port; print(*(free_port() for _ in range(2_000)))"
    assert ours.isdisjoint(map(int, run(sys.executable, "-c", code, cwd=ROOT).stdout.split()))
