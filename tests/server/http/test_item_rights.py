"""The simple API works for whoever may write, and an id is unique within its writer's spaces."""

from base64 import b64encode
from itertools import permutations

import pytest

from memoradb.server.access.tokens import add_token
from tests.server.served import serve

VECTOR = [1.0] * 128
WRITERS = ("admin", "editor", "ada", "bo")


@pytest.fixture
def api(tmp_path):
    with serve(path=tmp_path) as served:
        yield served


@pytest.fixture
def send(api, tmp_path):
    """Return a function that sends a request as a caller, and gives its status and its body."""
    api.database.execute("CREATE USER ed SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
    api.database.execute("GRANT ROLE editor TO ed")
    limits = {"admin": {}, "reader": {"read_only": True}, "ada": {"spaces": ("ada",)}, "bo": {"spaces": ("bo",)}}
    headers = {name: f"Bearer {add_token(str(tmp_path), name, **own)}" for name, own in limits.items()}
    headers["editor"] = "Basic " + b64encode(b"ed:a long password").decode()

    def send(caller, path, body=None):
        answer = api.request("POST" if body else "GET", f"/api/v1/{path}", body, {"Authorization": headers[caller]})
        return answer.status, answer.json()

    return send


def names(api, kind):
    return api.database.execute(f"SHOW {kind} YIELD name WHERE name STARTS WITH 'item'").column("name")


@pytest.mark.parametrize("writers", list(permutations(WRITERS, 2)))
def test_vectors_are_found_whoever_writes_first(api, send, writers):
    for number, writer in enumerate(writers):
        one, other = 2 * number, 2 * number + 1
        for identity in (one, other):
            assert send(writer, "nodes", {"id": identity})[0] == 201
            assert send(writer, "vectors", {"id": identity, "dims": VECTOR})[0] == 201
        status, answer = send(writer, f"vectors/{one}/similar")
        assert status == 200 and other in [node["id"] for node in answer["similar"]]
    assert names(api, "CONSTRAINTS") == (["item_id"] if writers[0] in ("admin", "editor") else [])


def test_a_reader_creates_nothing(api, send):
    api.database.execute("CREATE (:Item {id: 1, embedding: $vector})", {"vector": VECTOR})
    assert send("reader", "vectors/1/similar")[0] == 400 and not names(api, "INDEXES")
    assert send("ada", "vectors/1/similar")[0] == 404 and not names(api, "CONSTRAINTS")


@pytest.mark.parametrize("has_indexes", [True, False], ids=["through the API", "as 0.7.0 left it"])
def test_an_id_of_two_spaces_is_refused_only_to_whoever_sees_both(api, send, has_indexes):
    for space in ("ada", "bo"):
        if has_indexes:
            assert send(space, "nodes", {"id": 1, "owner": space})[0] == 201
        else:
            api.database.execute("CREATE (:Item {id: 1, owner: $space, space: $space})", {"space": space})
    assert send("admin", "nodes", {"id": 2})[0] == send("admin", "vectors", {"id": 2, "dims": VECTOR})[0] == 201
    assert send("admin", "vectors/2/similar")[0] == 200
    assert send("admin", "edges", {"from": 2, "to": 3})[0] == 404

    position = api.database.bookmark
    for request in [
        ("nodes", {"id": 1, "owner": "admin"}),
        ("edges", {"from": 2, "to": 1}),
        ("vectors", {"id": 1, "dims": VECTOR}),
        ("batch", {"nodes": [{"id": 3}, {"id": 1}]}),
        ("nodes/1",),
        ("nodes/1/related",),
        ("vectors/1/similar",),
        ("query/hybrid", {"node_id": 1}),
    ]:
        status, answer = send("admin", *request)
        assert status == 409 and "Several nodes have the id 1" in answer["detail"], request
    assert api.database.bookmark == position

    for space in ("ada", "bo"):
        assert send(space, "nodes", {"id": 1, "seen": True})[0] == 201
        assert send(space, "nodes/1")[1]["properties"] == {"owner": space, "seen": True, "space": space}
    assert api.database.execute("MATCH (n:Item {id: 1}) RETURN count(n)").value() == 2
