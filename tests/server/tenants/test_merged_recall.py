"""Recall over several databases."""

import pytest

import memoradb
from memoradb.core import errors
from memoradb.server.access.tokens import add_token
from memoradb.server.tenants.merged_recall import FIT_POWER
from tests.cli.command import memoradb as cli

from ..several_databases import both, several

TEXTS = {
    "ada": ["Ada drinks green tea in the morning.", "Ada has a violin.", "Ada grows roses. " * 200 + "And green peas."],
    "team": ["The team orders green tea from Kyoto each morning.", "The team meets on Monday."],
    "bo": ["Bo has a green bicycle."],
}
ASKED = "green tea in the morning"


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    folder = tmp_path_factory.mktemp("databases")
    with several(folder, *TEXTS, open_max=2, token="admin") as served:
        for name, texts in TEXTS.items():
            with memoradb.connect(served.wire_url, database=name, token="admin") as client:
                client.memory.store_all([{"content": text} for text in texts])
        yield served


@both
def test_the_hits_of_all_are_merged_by_score_and_fit_and_name_their_database(served, url):
    each = []
    for name in TEXTS:
        with memoradb.connect(getattr(served, url), database=name, token="admin") as client:
            each += [(-hit.score * hit.fit**FIT_POWER, name, hit.id) for hit in client.memory.recall(ASKED)]
    with memoradb.connect(getattr(served, url), token="admin") as client:
        found = client.memory.recall(ASKED, databases=[*TEXTS, "ada"])
        assert [(hit.database, hit.id) for hit in found] == [hit[1:] for hit in sorted(each)]
        assert {hit.database for hit in found[:2]} == {"ada", "team"} and len(found) == 4
        assert client.memory.recall(ASKED, databases=[*TEXTS], skip=1, limit=2) == found[1:3]
        assert {hit.database for hit in client.memory.recall(ASKED, databases=[*TEXTS], min_fit=0.6)} == {"ada", "team"}


def test_the_route_and_the_command_take_databases(served):
    body, headers = {"question": ASKED, "databases": ["bo"]}, {"Authorization": "Bearer admin"}
    assert b'"database":"bo"' in served.request("POST", "/api/v1/memory/recall", body, headers).body
    recall = "memory", "recall", "--url", served.http_url, "--token", "admin", "--databases", "ada", "--databases", "bo"
    shown = cli(*recall, "green").output
    assert "database ada" in shown and "database bo" in shown and "... " in shown
    assert cli(*recall, "quokka").output == "No memories found.\n"


def test_a_database_that_is_missing_or_forbidden_fails_the_recall_by_name(served):
    limited = add_token(served.database.storage.path, "limited", databases=("ada", "team"))
    with memoradb.connect(served.wire_url, token=limited) as client:
        assert client.memory.recall(ASKED, databases=["ada", "team"])
        with pytest.raises(errors.AuthenticationError, match="`bo`"):
            client.memory.recall(ASKED, databases=["ada", "bo"])
        with client.transaction() as transaction, pytest.raises(errors.ConfigurationError, match="stays"):
            transaction.memory.recall(ASKED, databases=["team"])
        for wrong in ([], [f"n{number}" for number in range(65)], [1]):
            with pytest.raises(errors.MemQLError, match="`databases`"):
                client.memory.recall(ASKED, databases=wrong)
        with pytest.raises(errors.ArgumentError, match="statement of your own"):
            client.execute("CALL memory.recall('tea', {databases: ['team']})")
    with (
        memoradb.connect(served.wire_url, token="admin") as client,
        pytest.raises(errors.DatabaseNotFound, match="`cy`"),
    ):
        client.memory.recall(ASKED, databases=["ada", "cy"])
    with memoradb.open() as one, pytest.raises(errors.ArgumentError, match="several databases"):
        one.memory.recall(ASKED, databases=["ada"])
