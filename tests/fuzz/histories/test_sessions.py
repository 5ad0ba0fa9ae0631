import pytest

from memoradb.fuzz.histories import Operation, check_monotonic_reads, check_read_your_writes
from memoradb.fuzz.histories.text import parse_text
from tests.fuzz.histories.known import cases


@pytest.mark.parametrize(("file", "text", "expected"), cases("sessions"))
def test_known_histories(file: str, text: str, expected: str) -> None:
    history = parse_text(text, Operation)
    names = check_read_your_writes(history).names + check_monotonic_reads(history).names
    assert names == ([] if expected == "valid" else [expected])
