"""A single memory is read by value and several by column, and both ways agree."""

import numpy as np
import pytest

import memoradb
from memoradb.memory.documents.values import PARTS, codes
from memoradb.memory.model.restrictions import have


@pytest.mark.parametrize("others", [[], [0, False, 1.5, [], ["prompt"]]], ids=["strings", "mixed"])
def test_a_property_is_read_alike_alone_and_among_others(others):
    values = ["prompt", None, "", "unknown", *others]
    with memoradb.open() as db:
        db.execute("UNWIND $values AS value CREATE ({message: value})", {"values": values})
        view, slots = db.query_engine.storage.snapshot(), np.arange(-1, len(values))
        present = [False, *(value is not None for value in values)]
        expected = [0, *(PARTS.index(value) if value == "prompt" else 0 for value in values)]
        for batches in ([slots], np.split(slots, len(slots))):
            assert np.concatenate([have(view, batch, "message") for batch in batches]).tolist() == present
            assert np.concatenate([codes(view, batch, "message", PARTS) for batch in batches]).tolist() == expected
