"""Streaming JSON, wherever its pieces and the file itself end."""

import json

import pytest

from memoradb.exchange.json_records import Partial, records

RECORDS = [{"a": 'x"}]\\😀\n', "b": [-1.5e-7, None, {}]}, {"a": True}, {"a": 123456}]
ENCODED = list(map(json.dumps, RECORDS))


@pytest.mark.parametrize("text", [json.dumps(RECORDS), json.dumps({"n": 12, "results": RECORDS}), "\r\n".join(ENCODED)])
@pytest.mark.parametrize("size", [1, 7, 1000])
def test_every_prefix_yields_its_whole_records_and_reports_the_cut(text, size):
    for end in range(1, len(text) + 1):
        cut, damage = text[:end], []
        pieces = (cut[start : start + size] for start in range(0, end, size))
        found = [one for one in records(next(pieces), pieces, damage.append) if not isinstance(one, Partial)]
        assert found == RECORDS[: sum(one in cut for one in ENCODED)]
        assert bool(damage) != (cut == text or cut.splitlines()[-1] in ENCODED)


@pytest.mark.parametrize("head", ["[", '{"results": ['])
def test_a_record_is_yielded_before_the_file_is_read(head):
    pieces = iter([ENCODED[0] + ","] * 100)
    assert next(records(head, pieces, pytest.fail)) == RECORDS[0]
    assert len(list(pieces)) > 95
