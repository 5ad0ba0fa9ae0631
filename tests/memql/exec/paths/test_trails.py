"""Chunks of trails."""

import numpy as np

from memoradb.memql.exec.paths.trails import Trails


def test_a_single_chunk_is_not_copied():
    chunk = Trails.at(np.arange(3))
    assert Trails.together([chunk]) is chunk
