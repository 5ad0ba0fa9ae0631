"""A few holders killed under load; ``make sweep-sharing`` kills a hundred."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

import memoradb
from tests import campaigns

SCRIPT = Path(__file__).with_name("holder_killer.py")


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows has no fork")
@campaigns.seeds(quick=3, soak=100)
def test_no_call_is_lost_or_done_twice_when_holders_are_killed(seeds: range) -> None:
    environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
    command = [sys.executable, SCRIPT, "--kills", str(len(seeds)), "--processes", "4", "--seed", str(seeds.start)]
    done = subprocess.run(command, capture_output=True, text=True, env=environment, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.startswith(f"{len(seeds)} holders killed")
