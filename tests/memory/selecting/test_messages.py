"""A single memory is read by value and several by column, and both ways agree."""

import numpy as np
import pytest

import memoradb
from memoradb.memory.model.restrictions import have
from memoradb.memory.selecting.messages import _PARTS, _codes


@pytest.mark.parametrize("others", [[], [0, False, 1.5, [], ["prompt"]]], ids=["strings", "mixed"])
def test_a_property_is_read_alike_alone_and_among_others(others):
    values = ["prompt", None, "", "unknown", *others]
    with memoradb.open() as db:
        db.execute("UNWIND $values AS value CREATE ({message: value})", {"values": values})
        view, slots = db.query_engine.storage.snapshot(), np.arange(-1, len(values))
        present = [False, *(value is not None for value in values)]
        codes = [0, *(_PARTS.index(value) if value == "prompt" else 0 for value in values)]
        for batches in ([slots], np.split(slots, len(slots))):
            assert np.concatenate([have(view, batch, "message") for batch in batches]).tolist() == present
            assert np.concatenate([_codes(view, batch, "message", _PARTS) for batch in batches]).tolist() == codes
