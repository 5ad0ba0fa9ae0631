"""A store's own model: behind an endpoint on the loopback interface, or downloaded."""

import re
import shlex
import threading
from pathlib import Path

import numpy as np
import pytest
from click.testing import CliRunner

import memoradb
from memoradb.cli.memory import memory
from memoradb.core.errors import ConfigurationError, EmbedderUnavailable
from memoradb.memory import model_server
from memoradb.memory.embed import endpoint, questions, switching
from memoradb.memory.embed.choice import SHORT_NAMES, Choice
from memoradb.memory.embed.models import Model, pinned
from memoradb.memory.embed.upkeep import VectorUpkeep
from tests.memory.embed.models import downloads, known, stand_in
from tests.server.served import serve
from tests.waiting import eventually


@pytest.fixture
def served(monkeypatch):
    with stand_in() as state:
        monkeypatch.setattr(endpoint, "sleep", state.pauses.append)
        monkeypatch.setattr(questions, "WAIT_SECONDS", 60)
        yield state


def run(folder, *words):
    return CliRunner().invoke(memory, [*words, "--data", str(folder)], catch_exceptions=False).output


def run_page(folder, heading, url=""):
    """Run the first commands below a heading of the page on embedding models."""
    page = (Path(__file__).parents[3] / "docs/memory/embedders.md").read_text("utf-8").split(f"# {heading}")[1]
    lines = re.sub(r"http\S+", url, page.split("```bash\n")[1].split("```")[0]).replace("\\\n", "").splitlines()
    return [run(folder, *shlex.split(line)[2:]) for line in lines][-1]


@pytest.mark.parametrize("heading", ["OpenAI", "Ollama"])
def test_the_commands_of_the_pages(tmp_path, served, heading):
    assert "Recall uses" in (output := run_page(tmp_path, heading, served.url)) and "embed" in output


def test_later_holders_recall_by_meaning_and_stay_silent_otherwise(tmp_path, served):
    assert "a@2" in run(tmp_path, "reembed", "a", "--endpoint", served.url, "--revision", "2")
    with pytest.MonkeyPatch.context() as patch:  # the command that stores ends before the memory has its vector
        patch.setattr(VectorUpkeep, "start", lambda self: None)
        run(tmp_path, "store", "a dog barks")
    assert "barks" in run(tmp_path, "recall", "Hund?", "--format", "json")
    with memoradb.open(tmp_path) as db:
        assert (known(db), known(db, "Steuern?")) == (["a dog barks"], [])
        assert "words alone" in run(tmp_path, "reembed", "none")
        assert not known(db)


def test_an_import_says_that_its_memories_wait_for_the_model(tmp_path, served):
    for name in ("dogs", "cats"):
        (tmp_path / f"{name}.md").write_text(f"The {name} sleep.")
    assert "reembed" not in run(tmp_path / "store", "import", str(tmp_path / "dogs.md"))
    run(tmp_path / "store", "reembed", "a", "--endpoint", served.url)
    assert "how many wait: memoradb memory reembed" in run(tmp_path / "store", "import", str(tmp_path / "cats.md"))


@pytest.mark.parametrize("ending", ["resumed", "cancelled", "unmoved"])
def test_recall_works_throughout_an_interrupted_switch(tmp_path, served, ending, monkeypatch):
    with memoradb.open(tmp_path) as db:
        *_, newest = db.memory.store_all([{"content": f"text {number}"} for number in range(33)])
        run(tmp_path, "reembed", "a", "--endpoint", served.url)
        served.refuse = lambda model, input: model == "bb" and "text 0" in input and 429
        assert "429" in run(tmp_path, "reembed", "bb", "--endpoint", served.url)
        eventually(lambda: db.execute("MATCH (m:Memory) RETURN count(m.next_embedding) = 32").value())
        db.memory.update(newest.id, "a dog barks")
        eventually(lambda: db.execute("MATCH (m:Memory) RETURN count(m.embedder) = 33").value())
        assert known(db) == ["a dog barks"]
    served.refuse, served.requests = served.refuse if ending == "cancelled" else lambda **_: None, []
    if ending == "unmoved":
        with monkeypatch.context() as patch:
            patch.setattr(switching.ChosenUpkeep, "_tidy", lambda self: None)
            with memoradb.open(tmp_path) as db:
                eventually(lambda: db.execute("CALL memory.embedder() YIELD active RETURN active = 'bb'").value())
                assert known(db) == ["a dog barks"]
    model = "a" if ending == "cancelled" else "bb"
    assert f"uses {model}." in run(tmp_path, "reembed", model, "--endpoint", served.url)
    assert not any("text 5" in texts for texts in served.requests)
    with memoradb.open(tmp_path) as db:
        assert db.execute("MATCH (m:Memory) RETURN DISTINCT [m.embedder, m.next_embedding]").value() == [model, None]
        assert db.execute("SHOW VECTOR INDEXES YIELD name").value() == "memory_embedding"
        assert known(db) == ["a dog barks"]


@pytest.mark.parametrize("status", [500, 502, 400])
def test_long_texts_that_a_server_fails_on_are_shortened(served, status):
    served.refuse = lambda model, input: max(map(len, input)) > 600 and status
    texts, embed = ["word " * (800 if number % 5 else 1) for number in range(8)], endpoint.Endpoint(served.url, "a")
    assert embed(texts) == embed([text[:500] for text in texts])
    assert len(served.pauses) < endpoint.ATTEMPTS


def test_a_switch_finishes_without_the_texts_that_always_fail(tmp_path, served, monkeypatch):
    monkeypatch.setattr("memoradb.memory.embed.upkeep.REFUSALS_MAX", 1)
    with memoradb.open(tmp_path) as db:
        db.memory.store_all([{"content": text} for text in ("a dog barks", "bad weather", "bad luck")])
        run(tmp_path, "reembed", "a", "--endpoint", served.url)
        served.refuse = lambda model, input: model == "bb" and any(text.startswith("bad") for text in input) and 500
        assert re.search(r"uses bb\.\n.*: 2\n$", run(tmp_path, "reembed", "bb", "--endpoint", served.url))
        status = "CALL memory.embedder() YIELD waiting, skipped, error RETURN [waiting, skipped, error]"
        assert db.execute(status).value() == [0, 2, None]
        assert known(db) == ["a dog barks"] and db.memory.recall("weather")[0].content == "bad weather"
        db.execute("MATCH (m {content: 'bad luck'}) DETACH DELETE m")
        assert db.execute(status).value() == [0, 1, None]
        served.refuse = lambda model, input: None
        assert run(tmp_path, "reembed", "bb", "--endpoint", served.url).endswith("uses bb.\n")
        assert db.execute("MATCH (m:Memory) RETURN DISTINCT m.embedder").value() == "bb"


@pytest.mark.parametrize(("status", "shortest"), [(500, 0), (503, 0), (400, 0), (401, 0), (429, 10)])
def test_an_outage_skips_and_shortens_no_text(served, status, shortest):
    with memoradb.open(None) as db:
        db.memory.store(text := "word " * 100)
        upkeep = VectorUpkeep(db, Model(Choice("a", "", served.url)))
        served.refuse = lambda model, input: len(input[0]) > shortest and status
        assert [upkeep.step() for _ in range(7)][-1] == 60
        assert (upkeep.waiting, upkeep.skipped) == (1, 0) and str(status) in str(upkeep.error)
        served.refuse, served.requests = lambda model, input: None, []
        assert upkeep.step() == 0.0 and [text] in served.requests


def test_only_a_process_that_opens_the_directory_chooses_the_model(tmp_path, served):
    call = "CALL memory.reembed('a', $options) YIELD wanted RETURN wanted"
    with serve(path=tmp_path) as server:
        for url in (server.http_url, server.wire_url):
            with memoradb.connect(url) as client:
                for statement in (call, f"CALL () {{ {call} }} IN TRANSACTIONS RETURN wanted"):
                    with pytest.raises(memoradb.MemoraDBError, match="may not choose"):
                        client.execute(statement, {"options": {"endpoint": served.url}})
        assert server.request("POST", "/api/v1/memory/reembed", {"model": "a", "endpoint": served.url}).status == 404
        assert not served.requests
        assert "uses a." in run(tmp_path, "reembed", "a", "--endpoint", served.url)


def test_another_length_under_the_same_name_is_noticed(tmp_path, served):
    run(tmp_path, "store", "a dog barks")
    run(tmp_path, "reembed", "a", "--endpoint", served.url)
    served.padding = 2
    with memoradb.open(tmp_path) as db:
        eventually(lambda: db.execute("MATCH (m:Memory) RETURN size(m.embedding) = 258").value())
        served.padding = 3
        db.memory.store("tea")
        eventually(lambda: db.execute("MATCH (m:Memory) RETURN min(size(m.embedding)) = 259").value())
        assert known(db) == ["a dog barks"]


def test_similar_uses_the_model_and_commands_say_when_it_is_missing(tmp_path, served, monkeypatch):
    monkeypatch.setattr("memoradb.memory.storing.items.WRITER_WAIT_SECONDS", 60)
    for words in (["a dog barks"], ["a dog barks!", "--space", "other"], ["tea is hot"]):
        run(tmp_path, "store", *words)
    run(tmp_path, "reembed", "a", "--endpoint", served.url)
    with memoradb.open(tmp_path) as db:
        db.backend.local().chosen_models.catch_up(30)
        for found in (db.memory.similar("Hund?"), db.memory.store("Hund?").similar):
            assert [(one.content, one.why) for one in found] == [("a dog barks", "near in meaning")]
    served.refuse = lambda model, input: 401
    for command in ("recall", "similar", "context", "store"):
        assert "only words" in run(tmp_path, command, "hot tea")


@pytest.mark.filterwarnings("ignore:.*only words")
def test_a_hanging_embedder_does_not_stall_recall(monkeypatch):
    monkeypatch.setattr(questions, "WAIT_SECONDS", 0.01)
    end = threading.Event()
    with memoradb.open(None, embedder=lambda texts: end.wait()) as db:
        db.memory.store("tea")
        assert known(db, "tea") == ["tea"]
        monkeypatch.setattr(questions, "WAIT_SECONDS", 1e6)
        assert known(db, "tea") == ["tea"]
    end.set()


def test_requests_are_retried_halved_and_cached(served):
    busy = [429, 500]
    served.refuse = lambda model, input: busy.pop() if busy else len("".join(input)) > 300 and 413
    model, texts = Model(Choice("a", endpoint=served.url)), ["\ud800", "x" * 600]
    assert (model.embed_many(texts) == model.embed_many(texts)).all()
    assert (served.pauses, served.requests[3:]) == ([7, 7], [["?"], ["x" * 600], ["x" * 300]])


def test_a_request_has_a_time_limit(served, monkeypatch):
    monkeypatch.setattr(model_server, "monotonic", iter(range(0, 10_000, 100)).__next__)
    with pytest.raises(EmbedderUnavailable, match="does not end"):
        endpoint.Endpoint(served.url, "a")(["tea"])


@pytest.mark.parametrize("status", [302, 401])
def test_a_key_goes_to_its_own_address_only_and_is_never_shown(served, monkeypatch, status):
    served.refuse = lambda **_: status
    monkeypatch.setenv("OPENAI_API_KEY", "one")
    monkeypatch.setenv("MEMORADB_EMBEDDER_KEY", "two")
    for url, shown in ((served.url + "0", "null"), (served.url, r"Bearer \*")):
        monkeypatch.setenv("MEMORADB_EMBEDDER_URL", url)
        with pytest.raises(ConfigurationError, match=f"answered {status}.*{shown}"):
            endpoint.Endpoint(served.url, "a")(["tea"])


@downloads
def test_the_forward_pass_agrees_with_onnxruntime():
    """The expected numbers are from Xenova/all-MiniLM-L6-v2."""
    model = Model(pinned(Choice("sentence-transformers/all-MiniLM-L6-v2")))
    expected = [[427, -629, -47, 398], [641, 636, 421, -247], [-68, -119, 259, 27]]
    found = model.embed_many(["Ada moved to Lisbon.", "Größe 北京 🙂", "a long story " * 200])
    assert np.allclose(found[:, :4] * 10_000, expected, atol=4)


@downloads
@pytest.mark.parametrize("name", ["english", "multilingual"])
def test_only_the_multilingual_model_reads_other_scripts(name):
    asking = questions.Questions(Model(pinned(Choice(SHORT_NAMES[name]))))
    asking.calibrate()
    texts = "请推荐一本书", "책을 추천해 주세요", "Где ключи?", "أين المفاتيح", "Πού είναι τα κλειδιά"
    assert {*map(asking.reads, texts)} == {name == "multilingual"}


@downloads
def test_the_pages_with_real_models(tmp_path):
    assert "peanuts" in run_page(tmp_path, "Recall by meaning")
    run(tmp_path, "reembed", "multilingual")
    assert "peanuts" in run(tmp_path, "context", "Welche Nüsse vertrage ich nicht?", "--format", "json")
    assert "peanuts" not in run(tmp_path, "context", "Wann fährt der Zug?", "--format", "json")
    assert "all-MiniLM-L6-v2@" in run_page(tmp_path, "Other local models")
