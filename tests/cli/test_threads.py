"""Commands limit the threads of BLAS, and the library leaves that to its host."""

import os
import subprocess
import sys

import pytest

COMMAND = """
import atexit, os, sys
from memoradb.__main__ import main
assert "numpy" not in sys.modules and dict(os.environ).keys().isdisjoint({names} - {given})
atexit.register(lambda: print(os.environ.get("OPENBLAS_NUM_THREADS"), os.environ.get("OMP_NUM_THREADS")))
main()
"""


@pytest.mark.parametrize(
    ("given", "expected"), [({}, "1 1"), ({"OPENBLAS_NUM_THREADS": "3"}, "3 1"), ({"OMP_NUM_THREADS": "3"}, "None 3")]
)
def test_a_command_defaults_to_one_thread_before_numpy_loads(given, expected):
    names = {"OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS"}
    variables = {name: value for name, value in os.environ.items() if name not in names} | given
    command = [sys.executable, "-c", COMMAND.format(names=names, given=set(given)), "--version"]
    done = subprocess.run(command, env=variables, capture_output=True, text=True, check=True)
    assert done.stdout.splitlines()[-1] == expected
