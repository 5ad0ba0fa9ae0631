"""A request's answer, rights, quotas, log and metrics do not depend on whether it was answered synchronously."""

import json
import sys
from contextlib import closing, contextmanager
from datetime import UTC, datetime
from functools import partial
from http.client import HTTPConnection

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.server.access.tokens import add_token, revoke_token
from memoradb.server.core import SessionCore
from memoradb.server.http.base import Routes
from memoradb.server.http.short_query import QueryRoutes, ShortQuery
from memoradb.server.wire.listener import WireConnection
from tests.server import ways_in
from tests.server.http.item_requests import GRAPH, item_requests
from tests.server.served import serve
from tests.waiting import eventually

READ = "MATCH (p:Person {id: $id}) RETURN p.id, p.n, 6 / $id AS part"
ADD = "MATCH (p:Person {id: $id}) SET p.n = p.n + 6 / $id RETURN p.n"
CREATE = "UNWIND range($id, $last) AS i CREATE (:Person {id: i, n: 0})"
TEXT = "RETURN apoc.text.repeat('é', $id) AS text"
STEPS = [
    *((CREATE, {"id": first, "last": last}) for first, last in [(0, 1), (2, 3), (3, 3), (4, 999)]),
    *((text, {"id": id}) for text in (READ, ADD) for id in (1, 2, 0, -5, "1")),
    (READ, {}),
    *((TEXT, {"id": length}) for length in (1, 2, 100_000)),
]
COUNTED = ("statements", "errors", "by_protocol", "by_principal")


@contextmanager
def server(path, is_synchronous=True, **config):
    """Yield a server and its manual clock, by which every statement is short from its second run."""
    clock = ManualClock()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(memoradb, "open", partial(memoradb.open, clock=clock))
        if not is_synchronous:
            patch.setattr(SessionCore, "usage", lambda *_: None)
            patch.setattr(QueryRoutes, "start_request", Routes.start_request)
        with serve(path=path, bolt=True, **config) as served:
            served.database.execute("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
            yield served, clock
            assert bool(served.server.core.served.on_loop) == is_synchronous


def outcome(client, text, parameters):
    try:
        result = client.execute(text, parameters)
    except MemoraDBError as error:
        return error.code, error.message
    return result.columns, result.rows, result.summary.counters, result.summary.position


def observed(path, url, is_synchronous):
    """Return all that clients and operators see of one series of requests."""
    seen, lines = {}, []
    with server(path, is_synchronous, token="an administrator's token", log_statements=True) as (served, clock):
        endpoint, connect = served.server.endpoint, partial(ways_in.connect, getattr(served, url))
        endpoint.log.write = lines.append
        reader = add_token(str(path), "reader", read_only=True)
        brief = add_token(str(path), "brief", expires=datetime.fromtimestamp(1, UTC))
        with connect(token=served.config.token) as client:
            seen["alone"] = [outcome(client, *step) for step in STEPS]
            with client.begin() as transaction:
                seen["inside"] = [outcome(transaction, text, {"id": 3}) for text in (ADD, READ, ADD)]
            for name, token, end in [
                ("revoked", reader, partial(revoke_token, str(path), "reader")),
                ("expired", brief, partial(clock.advance, SECOND_NS)),
            ]:
                with connect(token=token) as other:
                    seen[f"before it is {name}"] = [outcome(other, text, {"id": 1}) for text in (ADD, READ)]
                    end()
                    seen[name] = outcome(other, READ, {"id": 1})
            for id in range(-9, 0):  # after these it counts as short again
                client.execute(CREATE, {"id": id, "last": id})
            client.execute("ALTER DATABASE * SET QUOTA REQUESTS 3")
            limited = [(CREATE, {"id": 1000, "last": 1999}), (ADD, {"id": 1}), (READ, {"id": 1}), (READ, {"id": 1})]
            seen["limited"] = [outcome(client, *step) for step in limited]
        seen["metrics"] = [getattr(endpoint.core.served, name) for name in COUNTED], endpoint.quotas.refusals
    seen["log"] = list(map(json.loads, b"".join(lines).splitlines()))
    return seen


@ways_in.every
def test_the_same_requests_give_the_same_answers_rights_quotas_logs_and_metrics(tmp_path, url):
    seen = observed(tmp_path / "a", url, is_synchronous=True)
    assert seen == observed(tmp_path / "b", url, is_synchronous=False)
    assert "valid token" in seen["revoked"][1] and "expired" in seen["expired"][1]
    assert "may only read" in seen["before it is revoked"][0][1]
    assert ["QUOTA REQUESTS" in found[1] for found in seen["limited"]] == [False, False, False, True]
    assert len(seen["log"]) > len(STEPS)


@pytest.mark.parametrize("config", [{}, {"cors_origins": "http://localhost:1"}])
def test_http_answers_have_the_same_status_headers_and_bytes(config):
    body = {"query": "RETURN 1 / $n", "parameters": {"n": 1}}
    headers = [
        {},
        {"Host": "elsewhere.invalid"},
        {"Host": "localhost, localhost"},
        {"Origin": "http://localhost:1"},
        {"Origin": "http://localhost:2"},
        {"Content-Encoding": "gzip"},
        {"Accept": "application/vnd.memoradb+msgpack"},
        {"Memoradb-Bookmark": "99"},
        {"Memoradb-Read": "soon"},
        {"Connection": "close"},
    ]
    bodies = [body, b"", b"[]", b"{", body | {"parameters": {"n": 0}}, {"query": body["query"], "params": {"n": 1}}]
    requests = [("POST", "/query", given, {}) for given in bodies] + [("POST", "/query", body, h) for h in headers]
    requests += [("POST", "/db/other/query", body, {}), ("POST", "/query", body | {"padding": "x" * 500}, {})]
    for id in range(3):
        requests += [("POST", "/api/v1/nodes", {"id": id, "label": "a"}, {}), ("GET", f"/api/v1/nodes/{id}", None, {})]

    def answers(is_synchronous):
        with server(None, is_synchronous, body_bytes_max=400, **config) as (served, _):
            found = [served.request(*request) for request in requests]
        return [(got.status, got.headers.keys(), dict(got.headers, Date=""), got.body) for got in found]

    assert answers(True) == answers(False)


def test_the_rest_routes_give_the_same_answers_rights_quotas_logs_and_metrics(tmp_path):
    def seen(path, is_synchronous):
        lines, requests = [], list(item_requests(seed=1, count=60))
        with server(path, is_synchronous, log_statements=True) as (served, _):
            endpoint = served.server.endpoint
            endpoint.log.write = lines.append
            for statement in GRAPH:
                served.database.execute(statement)
            found = [served.request(*request) for request in requests]
            read = partial(served.request, "GET", "/api/v1/nodes/1", None)
            found += [read({"If-None-Match": read().headers["Etag"]}), read({"Host": "elsewhere.invalid"})]
            reader = {"Authorization": f"Bearer {add_token(str(path), 'reader', read_only=True)}"}
            found += [served.request(*request, headers) for request in requests[:15] for headers in (reader, {})]
            served.database.execute("ALTER DATABASE * SET QUOTA REQUESTS 1")
            found += [read(reader), read(reader)]
            metrics = [getattr(endpoint.core.served, name) for name in COUNTED]
        assert {got.status for got in found} == {200, 201, 304, 400, 401, 403, 404, 429}
        answers = [(got.status, got.headers.keys(), dict(got.headers, Date=""), got.body) for got in found]
        return [*answers, metrics, *b"".join(lines).splitlines()]

    assert seen(tmp_path / "a", True) == seen(tmp_path / "b", False)


def test_a_short_rest_request_needs_no_handler(monkeypatch):
    posts = {"nodes": {"id": 1}, "edges": {"from": 1, "to": 2}, "vectors": {"id": 1, "dims": [1, 2, 3]}}
    requests = [("POST", f"/api/v1/{path}", body) for path, body in (*posts.items(), ("query/hybrid", {"node_id": 1}))]
    requests += [("GET", f"/api/v1/{path}") for path in ("nodes/1", "nodes/1/related?depth=2", "vectors/1/similar")]
    with server(None) as (served, _):
        for statement in GRAPH:
            served.database.execute(statement)
        for request in requests * 2:
            served.request(*request)
        monkeypatch.setattr(Routes, "find_handler", None)
        assert {served.request(*request).status for request in requests} == {200, 201}


def test_an_http_connection_may_change_its_credential_with_every_request(tmp_path):
    with server(tmp_path) as (served, _), closing(HTTPConnection("127.0.0.1", served.config.http_port)) as connection:

        def status(token):
            connection.request("POST", "/query", b'{"query": "CREATE ()"}', {"Authorization": f"Bearer {token}"})
            with connection.getresponse() as response:
                response.read()
                return response.status

        assert [status("none"), status("none")] == [200, 200]
        writer, reader = add_token(str(tmp_path), "writer"), add_token(str(tmp_path), "reader", read_only=True)
        assert list(map(status, ["none", writer, writer, reader, writer, "none"])) == [401, 200, 200, 400, 200, 401]


def count_calls(monkeypatch, owner, name):
    """Return a list that gets the number of Python calls inside each call of a method."""
    counts, method = [], getattr(owner, name)

    def counted(*arguments):
        events = []
        sys.setprofile(lambda frame, event, _: events.append((event, frame.f_globals.get("__name__", ""))))
        try:
            result = method(*arguments)
        finally:
            sys.setprofile(None)
        counts.append(sum(event == "call" and not module.startswith("tornado") for event, module in events))
        return result

    monkeypatch.setattr(owner, name, counted)
    return counts


@pytest.mark.parametrize(
    ("url", "owner", "callback", "calls_max"),
    [("wire_url", WireConnection, "data_received", 120), ("http_url", ShortQuery, "_try_to_answer", 165)],
)
def test_a_lookup_is_answered_in_its_callback_with_few_calls(tmp_path, monkeypatch, url, owner, callback, calls_max):
    with server(tmp_path) as (served, _), memoradb.connect(getattr(served, url)) as client:
        client.execute(CREATE, {"id": 1, "last": 100})
        look_up = partial(client.execute, "MATCH (p:Person {id: $id}) RETURN p.id, p.n", {"id": 7})
        for _ in range(3):
            look_up()
        monkeypatch.setattr("memoradb.server.session.Session.run", None)
        counts = count_calls(monkeypatch, owner, callback)
        for _ in range(3):  # a garbage collection may add calls to one of them
            assert look_up().rows == [(7, 0)]
        eventually(lambda: len(counts) == 3)
        assert min(counts) <= calls_max


@ways_in.every
def test_a_transaction_outlives_a_change_of_the_catalogue_that_leaves_its_rights(tmp_path, url):
    with server(tmp_path) as (served, _):
        token = add_token(str(tmp_path), "reader", read_only=True)
        with ways_in.connect(getattr(served, url), token=token) as client, client.begin() as transaction:
            assert transaction.execute("RETURN 1").value() == 1
            served.database.execute("CREATE ROLE other")
            assert transaction.execute("RETURN 1").value() == 1
