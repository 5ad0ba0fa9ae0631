"""The default memory limit follows the process's own control group."""

import sys

import pytest

from memoradb.core.host.machine import machine_memory, private_bytes


@pytest.mark.parametrize(
    ("groups", "files"),
    [
        ("0::/", {"memory.max": "5000"}),
        ("0::/system.slice/a.service", {"system.slice/a.service/memory.max": "5000", "other/memory.max": "1"}),
        ("0::/a/b", {"a/b/memory.max": "max", "a/memory.max": "5000", "memory.max": "9000"}),
        ("5:cpu:/x\n4:memory:/a", {"memory/a/memory.limit_in_bytes": "5000", "memory/x/memory.limit_in_bytes": "1"}),
        ("4:memory:/docker/only-on-the-host", {"memory/memory.limit_in_bytes": "5000"}),
    ],
)
def test_the_least_limit_of_the_group_and_its_ancestors_counts(tmp_path, groups, files):
    for name, text in [("proc/self/cgroup", groups), *((f"sys/fs/cgroup/{name}", files[name]) for name in files)]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert machine_memory(tmp_path) == 5000


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells")
def test_the_private_memory_includes_what_is_allocated():
    held = b"x" * 50_000_000
    assert len(held) < private_bytes() < machine_memory()
