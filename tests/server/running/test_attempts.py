"""The one loop that sends requests again."""

import pytest

from memoradb.core import errors
from memoradb.server.options import RequestOptions
from memoradb.server.running.attempts import COMMITTED, OUTDATED, Attempts

LOST, REFUSED = errors.ConnectionLost("Gone."), errors.NotLeader("No.")


def send(*failures, options=RequestOptions(), writes=True, reached=True, patience=9):  # noqa: B008
    """Fail in these ways at the positions 1, 2 and so on. Return the options of each attempt."""
    left, sent = list(failures), []
    attempts = Attempts(options, lambda error: error if len(failures) - len(left) >= patience else None, writes)
    while True:
        with attempts:
            if reached or not left:
                sent.append(attempts.sending(len(sent) + 1))
            if not left:
                return [(one.after, one.repeated) for one in sent]
            raise left.pop(0)


def test_the_position_stays_that_of_the_first_attempt_that_may_have_had_an_effect():
    assert send(REFUSED, LOST, REFUSED) == [(1, False), (2, False), (2, True), (2, True)]
    assert send(LOST, writes=False) == [(None, False)] * 2
    assert send(LOST, reached=False) == [(1, False)]


@pytest.mark.parametrize("last", [REFUSED, errors.DeadlineExceeded("Late."), errors.AuthenticationError("Who?")])
def test_after_a_lost_answer_no_error_denies_an_effect(last):
    with pytest.raises(errors.OutcomeUnknown):
        send(LOST, last, patience=2)
    with pytest.raises(type(last)):
        send(REFUSED, last, patience=2)


@pytest.mark.parametrize("last", [errors.UniqueViolation("Twice."), errors.ConnectionLost("Large.", detail=COMMITTED)])
def test_an_outcome_that_the_server_has_recorded_is_final(last):
    with pytest.raises(type(last)) as raised:
        send(LOST, last)
    assert raised.value is last


def test_only_the_sender_that_chose_the_position_may_choose_a_later_one():
    outdated = errors.ProposalDropped("Old.", detail=OUTDATED)
    assert send(outdated) == [(1, False), (2, False)]
    with pytest.raises(errors.ProposalDropped):
        send(outdated, options=RequestOptions(after=0))


def test_a_client_that_has_named_a_position_or_an_earlier_attempt_is_believed():
    assert send(REFUSED, options=RequestOptions(after=0)) == [(0, False)] * 2
    assert send(REFUSED, options=RequestOptions(repeated=True)) == [(1, True)] * 2


def test_a_broken_protocol_is_retried_only_if_nothing_was_sent():
    broken = errors.ProtocolError("Garbled.")
    assert send(broken, reached=False) == [(1, False)]
    with pytest.raises(errors.ProtocolError):
        send(broken)


def test_an_attempt_that_reached_no_server_leaves_no_doubt_although_the_one_before_was_sent():
    attempts = Attempts(RequestOptions(), lambda _: None)
    with attempts:
        attempts.sending(1)
        raise REFUSED
    with attempts:
        raise LOST
    assert not attempts.is_in_doubt


@pytest.mark.parametrize("error", [KeyError("A bug."), errors.DeadlineExceeded("Late.")])
def test_other_errors_are_not_retried(error):
    with pytest.raises(type(error)):
        send(error, reached=False)


def test_giving_up_may_report_another_error():
    with pytest.raises(errors.DeadlineExceeded), Attempts(RequestOptions(), lambda _: errors.DeadlineExceeded("Late.")):
        raise REFUSED
