"""A simulation depends only on its seed, not on the process, the hash seed or earlier runs."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]

PROGRAM = """
import sys
from hashlib import sha256
from memoradb.consensus.codec import encode
from memoradb.fuzz.simulator.campaign import run
from memoradb.fuzz.simulator.recorder import Recorder
from memoradb.fuzz.simulator.scenario import scenario

storage = sys.argv[1] == "storage"
for seed in map(int, sys.argv[2:]):
    recorder = Recorder()
    cluster, error = run(scenario(seed, storage), recorder)
    assert error is None, error
    trace = sha256(recorder.text().encode())
    for letter in recorder.letters:
        trace.update(encode(letter.message))
    states = sorted(node.host.state_hash().hex() for node in cluster.reachable)
    print(seed, cluster.events, len(recorder.letters), trace.hexdigest(), *states)
"""


def traces(hash_seed: str, host: str, *seeds: int) -> list[str]:
    """Run the seeds in a new process and return one trace line for each."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "src"), "PYTHONHASHSEED": hash_seed}
    found = subprocess.run(
        [sys.executable, "-c", PROGRAM, host, *map(str, seeds)],
        env=environment,
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )
    assert found.returncode == 0, found.stderr
    return found.stdout.splitlines()


@pytest.mark.parametrize(("host", "seeds"), [("memory", (1, 2, 3)), ("storage", (3,))])
def test_the_same_seed_gives_the_same_run_in_every_process(host: str, seeds: tuple[int, ...]) -> None:
    """Messages, times and Raft events match, although the second process uses another hash seed and run order."""
    one = traces("0", host, *seeds)
    other = traces("4711", host, *reversed(seeds))
    assert one == other[::-1]
    assert len({line.split()[3] for line in one}) == len(seeds)
