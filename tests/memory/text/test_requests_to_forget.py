"""The quick test for signs lets every kind of request through."""

import pytest

from memoradb.memory.text.off_record import is_off_record

REQUESTS = (
    "Don't remember that.",
    "Never memorise this.",
    "Do not keep it in your memory",
    "Forget this chat",
    "Erase my address from your memory",
    "Off the record",
    "Merk dir das nicht",
    "Bitte das nicht speichern.",
    "Das nicht merken!",
)


@pytest.mark.parametrize("request_", REQUESTS)
def test_each_kind_of_request_is_found_in_either_case(request_):
    assert is_off_record(request_, True) and is_off_record(request_.upper(), True)
    assert not is_off_record(request_, False)
