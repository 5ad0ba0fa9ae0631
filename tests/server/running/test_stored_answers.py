"""A repeated write gets its first answer, or learns why there is none."""

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.origin import PARTIAL_ANSWER
from memoradb.server.running import stored_answers
from memoradb.server.running.attempts import COMMITTED
from memoradb.server.running.stored_answers import KEPT_ROWS_MAX, MESSAGE_MAX, kept_answer, kept_error, kept_result
from memoradb.storage.history import Answered

ROWS = "UNWIND range(1, $count) AS n RETURN n"


def result_of(count):
    with memoradb.open() as db:
        return db.query_engine.execute(ROWS, {"count": count})


@pytest.mark.parametrize("count", [0, 3, KEPT_ROWS_MAX])
def test_a_kept_answer_has_the_rows_and_the_place_of_the_first_attempt(count):
    again = kept_result(Answered(7, 9, kept_answer(result_of(count))), ROWS)
    assert [n for (n,) in again.rows()] == list(range(1, count + 1))
    assert (again.summary.position, again.summary.transaction) == (9, 7)


def test_an_answer_is_kept_whole_or_not_at_all(monkeypatch):
    assert kept_answer(result_of(KEPT_ROWS_MAX + 1)) == b""
    whole = kept_answer(result := result_of(3))
    for limit, expected in ((len(whole), whole), (len(whole) - 1, b"")):
        monkeypatch.setattr(stored_answers, "ANSWER_BYTES_MAX", limit)
        assert kept_answer(result) == expected


@pytest.mark.parametrize(
    ("answer", "kind"),
    [(b"", errors.ConnectionLost), (None, errors.ConnectionLost), (bytes([*PARTIAL_ANSWER]), errors.OutcomeUnknown)],
)
def test_a_write_without_its_answer_says_that_it_has_committed(answer, kind):
    with pytest.raises(kind, match="transaction 7") as raised:
        kept_result(Answered(7, 9, answer), ROWS)
    assert raised.value.detail == COMMITTED


def test_a_kept_error_is_raised_again_with_the_start_of_its_message():
    answer = kept_error(errors.UniqueViolation("x" * (MESSAGE_MAX + 1), hint="Use MERGE."))
    with pytest.raises(errors.UniqueViolation) as raised:
        kept_result(Answered(7, 9, answer), ROWS)
    assert (raised.value.message, raised.value.hint) == ("x" * MESSAGE_MAX, "Use MERGE.")
