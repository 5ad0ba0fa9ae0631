"""A call of each memory operation."""

from copy import deepcopy
from unittest.mock import patch

import pytest

import memoradb
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation import Operation
from memoradb.memql.options import Options
from tests.docs.doc_memory import EXAMPLES
from tests.docs.doc_runner import steady_database
from tests.ports import free_port


def ask_from_a_phone(db):
    """Record a question, which some of the manual's examples look for."""
    db.execute("CALL memory.recall('tea')", options=Options(origin=memoradb.Origin("Phone")))


@pytest.fixture(scope="module")
def memory_calls():
    """The operations and inputs of the manual's examples, with the ids that a steady database gives."""
    calls, checked = [], Operation.checked
    examples = EXAMPLES | {"undoSpan": "CALL memory.undoSpan(datetime() - duration('P1D'))"}
    examples["model"] = f"CALL memory.model('unused', {{endpoint: 'http://127.0.0.1:{free_port()}', requests: 0}})"

    def record(operation, given):
        calls.append((operation, deepcopy(given)))
        return checked(operation, given)

    with steady_database() as db:
        ask_from_a_phone(db)
        with patch.object(Operation, "checked", record):
            for name in sorted(OPERATIONS, key=lambda name: name == "undoSpan"):  # last, since it undoes the others
                db.execute(examples[name])
    return calls
