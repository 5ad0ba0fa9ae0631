"""Under gevent, background work lets the program's other greenlets run."""

import json
import subprocess
import sys

import pytest

from tests import campaigns
from tests.storage.background import under_gevent

WAIT_SECONDS_MAX = 0.25
WAIT_SHARE_MAX = 0.1


@campaigns.SAMPLED
@pytest.mark.timeout(1800)
def test_no_index_build_or_checkpoint_holds_up_a_greenlet_for_long(tmp_path):
    nodes = campaigns.count(sample=40_000, soak=1_000_000)
    command = [sys.executable, under_gevent.__file__, str(tmp_path), str(nodes), *under_gevent.WORK]
    lines = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()
    assert len(lines) == len(under_gevent.WORK)
    for name, seconds, longest_wait in map(json.loads, lines):
        assert longest_wait <= max(WAIT_SECONDS_MAX, WAIT_SHARE_MAX * seconds), name
