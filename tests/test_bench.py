"""``python -m bench`` starts every benchmark that the Makefile names."""

import re
import sys
from pathlib import Path

import pytest

from bench.__main__ import programs
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment

ROOT = Path(__file__).parents[1]


def test_the_makefile_names_only_programs_that_exist():
    makefile = (ROOT / "Makefile").read_text("utf-8")
    named = re.findall(r"python -m bench((?: [a-z]+)+)", makefile)
    named += re.findall(r"(?m)^(?:options|before|after)\.(\w+)", makefile)
    assert named and {tuple(words.split()) for words in named} <= set(programs())


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="several benchmarks need Linux")
@pytest.mark.parametrize("name", sorted(map(" ".join, programs())))
def test_a_program_loads_and_describes_itself(name):
    assert run(sys.executable, "-m", "bench", *name.split(), "--help", cwd=ROOT, env=environment()).stdout.strip()
