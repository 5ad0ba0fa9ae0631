"""Models as settings of a server."""

import json
import threading
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

import memoradb
from memoradb.bucket import bucket
from memoradb.bucket.places import store_at
from memoradb.core.errors import ConfigurationError, QueryWarning
from memoradb.memory.embed import hashed, imposed, models, questions, scale
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.models import Models
from memoradb.server.settings import Settings
from memoradb.server.tenants import databases
from memoradb.server.tenants.bucket_databases import StoredDatabases
from tests.memory.distilling import scripted
from tests.memory.embed.models import SAME, downloads, known
from tests.ports import free_port
from tests.server.served import Served
from tests.waiting import eventually

DOG = "a dog barks"


@pytest.fixture
def local(monkeypatch, tmp_path):
    """A local model that needs no download, and records its loads and texts."""
    state = SimpleNamespace(name=str(tmp_path / "model"), loads=0, texts=[], is_missing=False)

    def files(choice):
        if state.is_missing:
            raise ConfigurationError("no such file")
        return tmp_path, "1"

    def embed(texts):
        state.texts += texts
        return hashed.embed_many([SAME.get(text, text) for text in texts])

    def load(choice):
        files(choice)
        state.loads += 1
        return embed

    monkeypatch.setattr(models, "_files", files)
    monkeypatch.setattr(models, "_load", load)
    monkeypatch.setattr(imposed, "RETRY_SECONDS", 0.01)
    monkeypatch.setattr(questions, "WAIT_SECONDS", 60)
    return state


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Start a server over the test's store, and yield it with clients of two databases."""
    monkeypatch.setattr(bucket, "PAUSE_NS", 0)
    monkeypatch.setattr(bucket, "PAUSE_OPENINGS", 0)

    @contextmanager
    def start(open_max=10, **settings):
        models._runners.clear()  # as in a new process
        config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, **settings)
        with (
            StoredDatabases(store_at(str(tmp_path / "store")), str(tmp_path / "cache")) as stored,
            running(stored.front, config, lambda server: server.add_databases(stored, open_max)) as server,
            memoradb.connect(config.http_url(), database="ada") as ada,
            memoradb.connect(config.http_url(), database="bo") as bo,
        ):
            ada.execute("CREATE DATABASE ada IF NOT EXISTS")
            bo.execute("CREATE DATABASE bo IF NOT EXISTS")
            yield Served(stored.front, server), ada, bo

    return start


def progress(db):
    return db.execute("CALL memory.embedder()").to_dicts()[0]


def wait_for_vectors(db):
    eventually(lambda: progress(db)["ready"])
    eventually(lambda: db.execute("MATCH (m:Memory) RETURN count(m.embedding) = count(m)").value())


def is_failing(served):
    return json.loads(served.request("GET", "/api/v1/metrics").body)["model_failing"]


def chat(db, sessions):
    for number in range(sessions):
        db.memory.store(f"My shop {number} opens at nine.", type="observation", speaker="user", session=f"s{number}")


def distilling(model, **more):
    return {"distilling_model": "m", "distilling_endpoint": model.url, "distilling_tasks": "facts", **more}


def test_one_copy_serves_all_databases_from_their_first_question(start, local, monkeypatch):
    monkeypatch.setattr(questions, "GLANCE_SECONDS", 0)
    with start(open_max=1, embedding_model=local.name) as (served, ada, bo):
        for db, text in ((ada, DOG), (bo, "taxes are due")):
            db.memory.store(text)
            wait_for_vectors(db)
        assert (known(ada), known(bo), known(ada)) == ([DOG], [], [DOG])
        assert local.loads == local.texts.count(scale.SAMPLES[0]) == 1
        assert not is_failing(served)


def test_a_server_without_the_model_says_so_keeps_the_vectors_and_recovers(start, local, caplog):
    with start(embedding_model=local.name) as (_, ada, _):
        ada.memory.store(DOG)
        wait_for_vectors(ada)
    local.is_missing, local.texts = True, []
    with start(embedding_model=local.name) as (served, ada, _):
        assert is_failing(served) and "no such file" in progress(ada)["error"] and "no such file" in caplog.text
        ada.memory.store("taxes are due")
        with pytest.warns(QueryWarning, match="only words"):
            assert ada.memory.recall("dog") and not known(ada)
        answer = served.request("POST", "/db/ada/api/v1/memory/recall", {"question": "a pet"})
        assert "only words" in answer.json()["note"]
        local.is_missing = False
        wait_for_vectors(ada)
        assert known(ada) == [DOG] and DOG not in local.texts
        eventually(lambda: not is_failing(served))


def test_the_setting_replaces_the_choice_of_a_database_while_the_server_runs(local):
    with memoradb.open() as db:
        db.memory.store(DOG)
        for name, active in (("a", "a@1"), ("b", "b@1"), ("none", None)):
            settings = distilling(SimpleNamespace(url=f"http://127.0.0.1:{free_port()}/v1"), embedding_model=name)
            with running(db, ServerConfig(http_port=0, wire_port=0, mcp_port=0, **settings)):
                wait_for_vectors(db)
                assert progress(db)["active"] == active
                for procedure in ("reembed", "model"):
                    with pytest.raises(ConfigurationError, match="The server chooses"):
                        db.execute(f"CALL memory.{procedure}('none')")
        db.execute("CALL memory.reembed('none')")
        assert db.memory.distilling().model is None


def test_each_database_has_a_budget_that_outlasts_its_server(start):
    with scripted.serving() as model:
        alone = threading.Lock()

        def answer(request):
            assert alone.acquire(blocking=False)
            threading.Event().wait(0.05)
            alone.release()
            return scripted.noting_each(request)

        model.otherwise = answer
        for budget, sessions in ((2, 4), (3, 0)):
            with start(**distilling(model, distilling_requests=budget, distilling_concurrency=1)) as (_, ada, bo):
                for db in (ada, bo):
                    chat(db, sessions)
                    db.memory.distil()
                eventually(lambda: not (ada.memory.distilling().busy or bo.memory.distilling().busy))
                assert len(ada.memory.distilling().runs) == len(bo.memory.distilling().runs) == budget
                assert len(model.requests) == 2 * budget


def test_an_idle_database_stays_open_until_a_failing_model_has_distilled_it(start, monkeypatch):
    monkeypatch.setattr(databases, "REVIEW_SECONDS", 0.02)
    with scripted.serving() as model, start(**distilling(model)) as (served, ada, bo):
        registry, model.otherwise = served.server.endpoint.databases, (404, "no such model")
        chat(ada, 1)
        ada.memory.distil()
        bo.memory.distil()
        eventually(lambda: is_failing(served))
        monkeypatch.setattr(databases, "IDLE_SECONDS", 0)
        eventually(lambda: not registry.is_open("bo"))
        assert registry.is_open("ada") and "no such model" in ada.memory.distilling().error
        model.otherwise = scripted.noting_each
        ada.memory.distil()
        eventually(lambda: not registry.is_open("ada"))
        assert ada.memory.distilling().runs[0].stored == 1 and not is_failing(served)


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ({"embedding_revision": "1"}, "needs embedding_model"),
        ({"embedding_model": "m", "embedding_endpoint": "localhost"}, "An endpoint is"),
        ({"distilling_endpoint": ""}, "Give both"),
        ({"distilling_tasks": "facts,poems"}, "not `poems`"),
        ({"distilling_context": 5}, "at least 1000"),
    ],
)
def test_wrong_settings_are_refused(flags, message):
    valid = {"distilling_model": "m", "distilling_endpoint": "http://localhost/v1"}
    with pytest.raises(ConfigurationError, match=message):
        Models(Settings(valid | flags, {}).server_config())


def test_a_folder_in_the_settings_file_is_relative_to_that(tmp_path):
    (file := tmp_path / "server.toml").write_text('embedding_model = "./model"')
    assert Settings({}, {}, str(file)).server_config().embedding_model == str(tmp_path / "model")


@downloads
def test_the_english_model(start):
    with start(embedding_model="english") as (_, ada, _):
        ada.memory.store("My puppy is called Rex.")
        eventually(lambda: progress(ada)["ready"], 600)
        wait_for_vectors(ada)
        assert ada.memory.recall("dog")
