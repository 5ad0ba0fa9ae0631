"""The real worker thread, with commands as models, killed holders and a cluster."""

import json
import shlex
import shutil
import subprocess
import sys
import threading

import pytest

import memoradb
from memoradb.cluster.local import LocalCluster
from memoradb.core.errors import ConfigurationError
from memoradb.memory.distilling import models, prompts
from tests.cli.command import memoradb as cli
from tests.memory.distilling.scripted import fact, noting_each
from tests.waiting import eventually

MOVED = "I moved to Lisbon last week"
ANSWER = json.dumps({"memories": [fact("The user lives in Lisbon", "moved to Lisbon")]})
FACTS = "MATCH (m:Memory)-[:BASED_ON]->(s) WHERE m.distilled IS NOT NULL RETURN s.content ORDER BY s.content"
PROMPT = prompts.for_facts([], [])


def python(code):
    return [sys.executable, "-c", code]


@pytest.fixture
def run(tmp_path):
    return lambda *words, data=tmp_path / "store": cli("memory", *words, "--data", str(data))


def test_a_command_is_chosen_distils_shows_its_cost_and_is_undone(run, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "my model.py").write_text(f"import sys; sys.stdin.read(); print({ANSWER!r})")
    run("add", MOVED, "--session", "monday")
    assert "No language model is chosen" in str(run("distil").exception)
    assert "last ten minutes: 1" in run("model", "--command", f"{shlex.quote(sys.executable)} 'my model.py'").output
    done = run("distil")
    assert (done.exit_code, "monday: 1 stored, 0 dropped" in done.output) == (0, True)
    assert "Requests today: 1 of 100" in run("model", "status").output == run("distilling").output
    assert "The user lives in Lisbon" in run("recall", "Where does the user live?").output
    (last,) = json.loads(run("model", "--format", "json").output)["runs"]
    assert "Removed: 1" in run("undo-run", last["id"]).output
    assert "takes it back" not in run("undo-run", last["id"]).output
    assert run("model", "none").output.startswith("Model: none")


def test_the_last_request_of_the_budget_is_waited_for(run, model):
    model.otherwise = noting_each
    run("add", MOVED, "--session", "a"), run("add", "My sister is called Ines", "--session", "b")
    run("model", "small", "--endpoint", model.url, "--requests", "1")
    done = run("distil")
    assert (done.exit_code, "a: 1 stored" in done.output, "waits for tomorrow" in done.output) == (1, True, True)


def test_a_copy_of_a_store_does_not_run_its_command_nor_does_a_statement(run, tmp_path):
    trace = tmp_path / "ran"
    command = python(f"open({str(trace)!r}, 'w'); print({ANSWER!r})")
    run("add", MOVED, "--session", "monday")
    run("model", "--command", shlex.join(command))
    trace.unlink()
    shutil.copytree(tmp_path / "store", tmp_path / "copy")
    assert "not chosen in this directory" in run("distil", data=tmp_path / "copy").output
    with memoradb.open(tmp_path / "store") as db:
        db.memory.model(command=[*command, "other"])
    assert "not chosen in this directory" in run("distil").output
    assert not trace.exists()


@pytest.mark.parametrize(
    ("words", "told"),
    [
        (["small"], "a name with an endpoint"),
        (["--command", "no-such-program"], "no program"),
        (["--command", "cat | cat"], "without a shell"),
        (["--command", "'"], "a program and its arguments"),
        (["--command", "cat --api-key sk-abcdefghijklmnop1234567890"], "may hold no key"),
        (["--command", "echo hi"], "test question was 'hi'"),
        (["--command", shlex.quote(__file__)], "not executable"),
        (["--command", "false"], "exited with status 1"),
        (["small", "--endpoint", "http://me:secret@127.0.0.1/v1"], "without user"),
    ],
)
def test_a_model_that_does_not_work_is_not_chosen(run, tmp_path, words, told):
    memoradb.open(tmp_path / "store").close()
    refused = run("model", *words)
    assert (refused.exit_code > 0, told in f"{refused.output}{refused.exception}") == (True, True)
    assert "Model: none" in run("model").output


def test_a_server_that_is_no_model_does_not_replace_one(run, model):
    run("model", "small", "--endpoint", model.url)
    model.answers = ["Hello", (200, "<!DOCTYPE html><p>Welcome")]
    assert "was 'Hello'" in str(run("model", "other", "--endpoint", model.url).exception)
    assert "200 with a web page" in str(run("model", "other", "--endpoint", model.url).exception)
    told = str(run("model", "other", "--endpoint", model.url.removesuffix("/v1")).exception)
    assert f"with a web page. Did you mean {model.url}?" in told and "<" not in told
    assert "Model: small" in run("model").output


@pytest.mark.parametrize(
    ("code", "told"),
    [
        ("import sys; sys.exit('Please log in')", "status 1. Please log in"),
        ("import time; time.sleep(600)", "does not finish"),
        ("while True: print('y' * 1000)", "does not finish|exited"),
    ],
)
def test_a_command_that_fails_hangs_or_never_stops_is_ended(monkeypatch, code, told):
    monkeypatch.setattr(models, "TIMEOUT_SECONDS", 0.5 if "sleep" in code else 100)
    with pytest.raises(ConfigurationError, match=told):
        models.Command(python(code), lambda: None)(PROMPT._replace(data="x" * 1_000_000))


def test_a_command_that_is_an_assistant_gets_no_reminder_and_no_tools(tmp_path):
    with memoradb.open(tmp_path) as db:
        db.memory.pin(db.memory.store("Ada likes tea").id)
        event = json.dumps({"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Who likes tea?"})
        hook = [sys.executable, "-m", "memoradb", "memory", "hook", "--capture", "--data", str(tmp_path)]
        for environment in ("None", "{'HOME': '/nowhere'}"):  # some clients pass on few variables
            start = f"import subprocess as s; s.run({hook}, input={event!r}, text=True, env={environment})"
            assert models.Command(python(start), lambda: None)(PROMPT).text == ""
        with pytest.raises(ConfigurationError, match="gets no memory tools"):
            models.Command([sys.executable, "-m", "memoradb", "mcp", "--data", str(tmp_path)], lambda: None)(PROMPT)
        assert db.execute("MATCH (m:Memory) RETURN count(*)").value() == 1


def test_killed_holders_lose_no_session_and_do_none_twice(run, model, tmp_path):
    texts = [f"Message {letter * 9}" for letter in "abcdefgh"]
    with memoradb.open(tmp_path / "store") as db:
        for text in texts:
            db.memory.add(text, session=text)
        db.memory.model("small", endpoint=model.url, tasks="facts")

    def killing(seconds):
        def answer(request):
            threading.Timer(seconds, holder.kill).start() if seconds else (holder.kill(), holder.wait())
            return noting_each(request)

        return answer

    model.otherwise = noting_each
    for seconds in (0, 0.002, 0.01, 0.03):
        model.answers = [killing(seconds)]
        holder = subprocess.Popen([sys.executable, "-m", "memoradb", "memory", "distil", "--data", tmp_path / "store"])
        holder.wait()
    assert run("distil").exit_code == 0
    with memoradb.open(tmp_path / "store") as db:
        assert db.execute(FACTS).column("s.content") == texts
        assert len(texts) < len(model.requests) <= db.memory.distilling().requests


def test_only_the_leader_distils_and_its_successor_goes_on(model, tmp_path):
    model.otherwise = noting_each
    with LocalCluster(tmp_path) as cluster:
        follower = cluster.followers()[0]
        with memoradb.open(follower.data) as db:
            db.memory.model("small", endpoint=model.url, tasks="facts")
            for count, text in enumerate((MOVED, "My sister is called Ines"), 1):
                db.memory.add(text, session=text)
                db.memory.distil()
                eventually(lambda count=count: len(db.execute(FACTS).rows) == count)
                if count == 1:
                    cluster.leader().kill()
            assert (len(model.requests), db.memory.distilling().requests) == (2, 2)
