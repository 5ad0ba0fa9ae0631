"""A vector graph's library leaves other C++ libraries in the process working."""

import subprocess
import sys

import pytest

PROGRAM = """
from memoradb.core.numeric import hnsw
hnsw._usearch()
import pyarrow
print(pyarrow.scalar(0, pyarrow.timestamp("s", "+01:00")).as_py())
"""


def test_arrow_reads_time_zones_after_usearch_was_loaded():
    pytest.importorskip("pyarrow")
    assert subprocess.check_output([sys.executable, "-c", PROGRAM], text=True).strip() == "1970-01-01 01:00:00+01:00"
