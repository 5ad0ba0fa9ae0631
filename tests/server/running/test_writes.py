"""A write has one outcome however often it is sent, and that outcome is its own sender's."""

import asyncio
from itertools import count
from types import SimpleNamespace

import pytest

from memoradb.core.caller import Caller
from memoradb.core.errors import ProposalDropped, StorageError
from memoradb.core.origin import FINGERPRINT, Origin
from memoradb.core.spaces import Spaces
from memoradb.server.options import RequestOptions, restricted, to_headers
from memoradb.server.request import Request
from memoradb.server.running.attempts import OUTDATED
from memoradb.server.running.writes import Write, identified
from memoradb.storage.transactions.commit_pipeline import CommitPipeline
from tests.server.served import serve

CREATE = "CREATE (n:Note {text: $text}) RETURN n.space AS space, rand() AS chance"
TEA = {"text": "Tea"}
ADA, BO = Spaces.of("ada"), Spaces.of("bo")
KEYS = map(str, count())


def send(served, options, text=CREATE, parameters=TEA, **headers):
    return served.request("POST", "/query", {"query": text, "parameters": parameters}, to_headers(options) | headers)


def notes(served):
    return served.database.execute("MATCH (n:Note) RETURN count(n)").value()


@pytest.mark.parametrize("token", [None, "shared"])
def test_equal_keys_of_two_spaces_are_two_writes_and_each_gets_its_own_answer(token):
    with serve(token=token) as served:

        def write(spaces):
            signed = {"Authorization": f"Bearer {token}"} if token else {}
            return send(served, restricted(RequestOptions(key="1"), spaces), **signed).json()["rows"][0]

        senders = [ADA, BO, Spaces.of(""), None]
        first = [write(spaces) for spaces in senders]
        assert [space for space, _ in first] == ["ada", "bo", None, None]
        assert [write(spaces) for spaces in senders] == first
        assert notes(served) == len(senders)


def id_of(caller=Caller(), text=CREATE, parameters=TEA, origin=None, transaction=None, **options):  # noqa: B008
    request = Request(text, parameters, transaction, origin=origin, options=RequestOptions(**options))
    task = SimpleNamespace()
    found = asyncio.run(identified(caller, request, task, workers=None)).request
    assert task.request == found
    return found


def test_a_key_holds_for_one_token_space_and_text():
    requests = [
        {"caller": Caller(token=token, spaces=spaces), "key": key, "text": text}
        for token in (None, "a", "b")
        for spaces in (None, ADA, BO)
        for key in ("1", "2")
        for text in (CREATE, "CREATE ()")
    ]
    ids = [id_of(**request).partition(FINGERPRINT)[0] for request in requests]
    assert len(set(ids)) == len(requests)
    assert [id_of(**request).partition(FINGERPRINT)[0] for request in requests] == ids


def test_a_caller_that_reaches_all_spaces_has_the_keys_of_its_token():
    assert id_of(Caller(token="a", spaces=Spaces(home="ada")), key="1") == id_of(Caller(token="a"), key="1")


def test_the_ids_stay_as_they_were_so_that_a_retry_is_known_after_an_upgrade():
    assert id_of(Caller(token="a", spaces=ADA), key="1") == f"650d0947cfe566ceaa10c50b{FINGERPRINT}3c71105a99381a69"


def test_requests_without_a_key_are_never_taken_for_each_other():
    assert len({id_of() for _ in range(20)}) == 20


def test_parameters_tell_a_reused_key_from_a_repetition_in_any_order():
    one, reordered, other = (
        id_of(parameters=parameters, key="1").split(FINGERPRINT)
        for parameters in ({"a": 1, "b": b"x"}, {"b": b"x", "a": 1}, {"a": 1, "b": b"y"})
    )
    assert one == reordered
    assert one[0] == other[0] and one[1] != other[1]


def test_a_commit_is_told_by_its_transaction_unless_our_client_has_sent_it():
    assert id_of(text="", transaction="a", key="1") != id_of(text="", transaction="b", key="1")
    assert FINGERPRINT not in id_of(text="", transaction=7, key="1") + id_of(key="1", after=0)


@pytest.mark.parametrize(
    ("caller", "may_name_any"),
    [
        (Caller(token="a"), True),
        (Caller(spaces=ADA), True),
        (Caller(token="a", spaces=ADA, is_forwarded=True), True),
        (Caller(token="a", spaces=ADA), False),
    ],
)
def test_a_restricted_token_cannot_name_the_request_of_another(caller, may_name_any):
    named = [id_of(caller, origin=Origin(request=request), key="1") for request in ("theirs", "theirs", "other")]
    assert (named[0] == "theirs") == may_name_any
    assert named[0] == named[1] != named[2]


def test_a_first_attempt_is_refused_if_the_table_of_requests_begins_after_it():
    with serve() as served:
        floor = served.database.storage.store.requests.floor = served.query("CREATE ()").json()["summary"]["position"]
        refused = send(served, RequestOptions(key="old", after=floor - 1)).json()
        assert (refused["error"], notes(served)) == (ProposalDropped.__name__, 0)
        assert OUTDATED in refused.values()
        for key, after in (("just in time", floor), ("later", floor + 1)):
            assert send(served, RequestOptions(key=key, after=after)).status == 200


@pytest.mark.parametrize("is_repeated", [False, True])
def test_a_failure_is_final_only_if_an_earlier_attempt_may_still_arrive(served, is_repeated):
    key = next(KEYS)
    divide = f"OPTIONAL MATCH (n:Divisor{key}) WITH count(n) AS count CREATE ({{quotient: 1 / count}})"
    failed = send(served, RequestOptions(key=key, repeated=is_repeated), divide)
    served.query(f"CREATE (:Divisor{key})")
    again = send(served, RequestOptions(key=key), divide)
    assert failed.status != 200
    assert again.status == (failed.status if is_repeated else 200)


def test_batches_that_were_committed_before_a_failure_do_not_run_again():
    batches = "UNWIND [1, 0] AS n CALL (n) { CREATE (:Note {n: 1 / n}) } IN TRANSACTIONS OF 1 ROW"
    with serve() as served:
        first, second = (send(served, RequestOptions(key="1", repeated=True), batches).json() for _ in range(2))
        assert "zero" in first["detail"]
        assert (second["error"], notes(served)) == ("OutcomeUnknown", 1)


@pytest.mark.parametrize(
    ("statement", "commits"), [("MATCH (n) RETURN count(n)", 0), ("CREATE ()", 1), ("CREATE (n) DELETE n", 1)]
)
def test_a_transaction_with_a_key_enters_the_log_once_and_only_if_it_has_written(served, statement, commits):
    before, key = served.database.storage.position, {"Idempotency-Key": next(KEYS)}
    name = served.request("POST", "/api/v1/transactions", {}).json()["id"]
    served.query(statement, transaction=name)
    for _ in range(1 + commits):
        assert served.request("POST", f"/api/v1/transactions/{name}/commit", {}, key).status == 200
    assert served.database.storage.position == before + commits


def test_a_commit_that_was_ruled_out_stays_lost(served):
    before, key = served.database.storage.position, {"Idempotency-Key": next(KEYS)}
    for _ in range(2):
        answer = served.request("POST", "/api/v1/transactions/unknown/commit", {}, key).json()
        assert (answer["error"], served.database.storage.position) == ("TransactionLost", before + 1)


@pytest.mark.parametrize(
    ("statement", "is_repeated", "expected"),
    [
        ("CREATE ()", False, ["commit", "committed", "committed"]),
        ("CREATE ({x: 1 / $zero})", False, ["confirm", "confirm"]),
        ("CREATE ({x: 1 / $zero})", True, ["check_leads", "commit", "committed", "committed"]),
        (None, False, ["commit", "committed", "committed"]),
    ],
)
def test_no_outcome_is_told_before_it_is_durable_and_a_leader_could_ask_its_majority(
    served, monkeypatch, statement, is_repeated, expected
):
    steps, commit, position = [], CommitPipeline.commit, served.database.storage.position + 1

    async def committed(_, at):
        is_durable = served.database.storage.position >= at
        steps.append("committed" if at == position and is_durable else at)

    async def confirm(_):
        steps.append("confirm")

    def committing(engine, transaction, wait=True):
        steps.append("commit")
        return commit(engine, transaction, wait)

    monkeypatch.setattr(served.server.endpoint.route, "commits_alone", False)  # as on a leader
    monkeypatch.setattr(Write, "_committed", committed)
    monkeypatch.setattr(Write, "_confirm", confirm)
    monkeypatch.setattr(Write, "_check_leads", lambda _: steps.append("check_leads"))
    monkeypatch.setattr(CommitPipeline, "commit", committing)
    options = RequestOptions(key=next(KEYS), repeated=is_repeated)
    if statement is None:
        name = served.request("POST", "/api/v1/transactions", {}).json()["id"]
        served.query("CREATE ()", transaction=name)
    for _ in range(2):
        if statement is None:
            served.request("POST", f"/api/v1/transactions/{name}/commit", {}, to_headers(options))
        else:
            send(served, options, statement, {"zero": 0})
    assert steps == expected


@pytest.mark.parametrize("failure", [None, StorageError("The log is gone.")])
def test_a_repetition_whose_first_outcome_cannot_be_read_is_in_doubt(served, monkeypatch, failure):
    def outcome(*_):
        if failure:
            raise failure

    options = RequestOptions(key=next(KEYS))
    send(served, options)
    monkeypatch.setattr(served.database.storage.pipeline, "outcome", outcome)
    assert send(served, options).json()["error"] == "OutcomeUnknown"
