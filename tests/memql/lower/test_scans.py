"""Files that MemoraDB did not write: their own keys, names and types, partitions, and no ids of relationships."""

import pytest

from tests.memql.lower.judge import duck
from tests.memql.lower.traps import check_foreign_files


@pytest.mark.parametrize("name", ["part-{}.parquet", "same name/{}/a[1].parquet"])
def test_foreign_files_give_exact_patterns(name, tmp_path):
    check_foreign_files(tmp_path, name, duck())
