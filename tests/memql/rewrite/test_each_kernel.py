"""Each kernel alone, against the reference interpreter: see ``each_switch``."""

from __future__ import annotations

import pytest

from memoradb.memql.rewrite.switches import KERNEL, switches
from tests import campaigns
from tests.memql.rewrite.each_switch import check_switch


@campaigns.seeds(quick=40, soak=1_000)
@pytest.mark.parametrize("name", [name for name in switches() if name.startswith(KERNEL)])
def test_a_kernel_changes_no_answer(name: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    check_switch(name, seeds, monkeypatch)
