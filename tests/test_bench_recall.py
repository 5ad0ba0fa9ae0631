"""The recall benchmark fills the stores that it describes, and its questions find something."""

from contextlib import closing

import pytest

from bench.recall.systems import Fts5, MemoraDB
from bench.recall.workload import steps

SIZE = 20


@pytest.mark.parametrize(
    ("system", "store", "read"),
    [(Fts5, "facts", "recall"), (MemoraDB, "chat", "recall"), (MemoraDB, "spaces", "restricted recall")],
)
def test_a_question_finds_a_memory_after_a_write(system, store, read, tmp_path):
    (step,) = steps(store, SIZE, "seed", 1, writes=True)
    with closing(system(tmp_path, store)) as opened:
        opened.fill(SIZE)
        opened.writer(step)()
        assert opened.reader(read, step)()
