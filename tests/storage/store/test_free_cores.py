"""A core is free if neither a build nor other work of the process has used it lately."""

import pytest

from memoradb.core.clock import ManualClock
from memoradb.storage.store.free_cores import WINDOW_NS, FreeCores


@pytest.mark.parametrize(("other_share", "free"), [(0, 3), (0.1, 3), (0.5, 2), (1, 2), (2.5, 0)])
def test_other_work_takes_cores_from_builds_while_it_lasts(other_share, free):
    clock, process = ManualClock(), ManualClock()
    cores, counts = FreeCores(4, clock.monotonic_ns, process.monotonic_ns), []
    with cores.building():
        for share in (other_share, 0):
            clock.advance(WINDOW_NS)
            process.advance(round((1 + share) * WINDOW_NS))
            cores.add(WINDOW_NS)
            counts.append(cores.count)
    assert [*counts, cores.count] == [free, 3, 4]
