"""Restrictions hold for each audience and are inherited. ``tests/server/test_withheld_stores.py`` tries every tool."""

import json
import random
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError
from memoradb.core.origin import MODEL_TOOL, WINDOW_TOOL
from memoradb.core.spaces import Spaces
from memoradb.exchange.importing import import_source
from memoradb.memory.model.access import TABLE, Access, Audience, Restriction
from memoradb.memory.operations.remind import remind
from memoradb.memory.storing.withholding import needs_guard
from memoradb.memql.options import Options
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.storage.store.hidden import hidden_in
from tests.cli.command import memoradb as command
from tests.exchange.claude_records import Transcript
from tests.memory.distilling.sessions import typed
from tests.memory.operations.clients import client
from tests.ports import free_port

FOR_MODELS = Spaces(hides_withheld=True)
JSON = {"Content-Type": "application/json"}
REPOSITORY = {"current_project": "/shop", "branch": "main"}
SALARY, QUESTION = "My salary is 91000 euros", "What is my salary in euros?"


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


@pytest.fixture
def model(db):
    return client(db, "assistant", MODEL_TOOL)


def snapshot(db):
    return db.backend.local().query_engine.storage.store.snapshot()


def change(db, id, clause):
    db.execute(f"MATCH (m:Memory {{id: $id}}) {clause}", {"id": id})


def said(db, text=SALARY, **options):
    return db.memory.store(text, **{"speaker": "user", "source": "user_input", "session": "chat"} | options).id


def derived(db, source, kind="fact"):
    if kind == "summary":
        db.memory.approve(id := db.memory.summarise(session="chat").id)
        return id
    id = db.memory.store("The salary is 91000 euros", type=kind, based_on=source, importance=5).id
    if kind == "fact":
        change(db, id, "SET m.distilled = 'run'")
    return id


def unasked(db, **place):
    return db.memory.briefing(**place).text + db.memory.run(remind, {"prompt": QUESTION, **place}).text


def queried(db):
    """Return all that a model's statements read of the present and the past."""
    options = Options(caller=Caller(is_model=True, spaces=FOR_MODELS if needs_guard(snapshot(db)) else None))
    statements = ["CALL db.changes(0)", "MATCH (n) CALL db.history(n) YIELD before, after RETURN before, after"]
    for transaction in set(db.execute("CALL db.changes(0)").column("transaction")):
        statements.append(f"AS OF TRANSACTION {transaction} MATCH (n) RETURN properties(n)")
    return str([db.execute(statement, options=options).rows for statement in statements])


@pytest.mark.parametrize("kind", ["fact", "preference", "summary"])
@pytest.mark.parametrize("mark", ["excluded = 'rewound'", "withheld = true"])
def test_derived_text_follows_a_later_restriction_of_its_source(db, model, kind, mark):
    id = derived(db, source := said(db), kind)
    assert model.get(id) and "91000" in unasked(db)
    change(db, source, f"SET m.{mark}")
    assert "91000" not in unasked(db) + db.memory.context(QUESTION).text + str(model.recent()) + queried(db)
    assert id in [memory.id for memory in db.memory.recent()]
    change(db, source, "REMOVE m.excluded, m.withheld")
    assert model.get(id)


def test_a_summary_quotes_nothing_that_is_off_the_record(db):
    db.memory.store("We ship on Fridays", session="chat")
    said(db, f"Off the record: {SALARY}")
    said(db, "Understood.", speaker="assistant", source=None)
    assert "91000" not in db.memory.summarise(session="chat").content


@pytest.mark.parametrize(("project", "is_given"), [(None, False), ("/other", True)])
def test_a_fact_from_a_chat_without_a_project_stays_out_of_repositories(db, project, is_given):
    id = derived(db, said(db, "I earn well", project=project))
    assert ("91000" in unasked(db, **REPOSITORY)) == is_given and "91000" in unasked(db)
    db.memory.pin(id)
    assert "91000" in unasked(db, **REPOSITORY)


def test_a_rule_from_a_personal_prompt_is_personal(db):
    derived(db, source := said(db, project="/shop"), "preference")
    assert "91000" in db.memory.briefing(**REPOSITORY).text
    change(db, source, "SET m.personal = true")
    assert "91000" not in db.memory.briefing(**REPOSITORY).text


def test_only_a_persons_pin_lifts_an_exclusion(db, model):
    model.pin(id := said(db, key="salary"))
    change(db, id, "SET m.excluded = 'private'")
    with pytest.raises(ArgumentError, match="did not want remembered"):
        model.pin(id)
    assert "91000" not in model.briefing().text + unasked(db) + db.memory.context(QUESTION).text
    db.memory.pin(id)
    assert "91000" in model.briefing().text and not model.recall(QUESTION)
    db.memory.pin(id, pinned=False)
    assert "91000" not in str(model.store("Anything", key="salary", pinned=True)) + model.briefing().text


def test_allow_query_lifts_the_guard_for_statements_only(db, model):
    change(db, said(db), "SET m.excluded = 'private'")
    db.memory.set_policy(allow_query=True)
    assert "91000" in queried(db) and not model.recent()


def test_the_history_has_old_texts_but_no_secret_that_was_taken_out(db):
    text = "Log in to staging with plumtree88"
    secret, port = db.memory.store(text, episode=text, reason=text).id, db.memory.store("The port is 5544").id
    said(db, "Try `plumtree88`.")
    db.memory.update(port, "The port is 6655")
    assert "plumtree88" in queried(db)
    db.memory.update(secret, "The staging password is in the vault")
    assert "plumtree88" not in queried(db)
    said(db, "Was it plumtree88?")
    read = queried(db)
    assert "plumtree88" not in read and "5544" in read and "vault" in read


@pytest.mark.parametrize("is_pinned", [False, True])
def test_a_rule_cannot_cite_a_prompt_that_was_taken_back(db, model, is_pinned):
    (prompt,) = typed(db, "push it and open a draft pull request")
    model.learn(current_project="/shop")
    db.memory.pin(prompt, pinned=is_pinned)
    change(db, prompt, "SET m.excluded = 'rewound'")
    with pytest.raises(ArgumentError, match="taken back"):
        model.store("Open pull requests as drafts", based_on=prompt, permits=False)


def test_reviving_a_memory_keeps_the_stored_marks_of_its_correction(db):
    id = db.memory.store("Staging listens on port 6655").id
    change(db, said(db, "Use 5544"), f"MATCH (n {{id: '{id}'}}) CREATE (m)-[:REPEATS {{after: 'correction'}}]->(n)")
    db.memory.forget(id, "archive")
    db.memory.revive(id)
    assert db.execute("MATCH ()-[r:REPEATS]->() RETURN count(r)").value() == 1


def test_a_personal_successor_is_not_told_in_a_repository(db):
    old = db.memory.store("Meet at noon", type="preference", project="/shop").id
    assert "noon" in db.memory.briefing(session="s", **REPOSITORY).text
    db.memory.store("No meetings during dialysis", supersedes=old, personal=True, project="/shop")
    told = db.memory.run(remind, {"prompt": "fix the linter", "session": "s", **REPOSITORY}).text
    assert old in told and "dialysis" not in told


def test_the_guard_hides_the_same_step_by_step_as_at_once(db):
    chance, ids = random.Random(86), [said(db)]
    clauses = (
        *("SET m.excluded = 'rewound'", "REMOVE m.excluded", "SET m.withheld = true", "SET m.pinned = true"),
        *("SET m.distilled = 'run'", "SET m:Preference", "MATCH (m)-[r:BASED_ON]-() DELETE r"),
        "CREATE (:Memory:Summary)-[:BASED_ON]->(m)",
        "CREATE (:Memory)-[:REPEATS]->(m)",
    )
    for step in range(150):
        if chance.random() < 0.25:
            ids.append(said(db, f"Step {step}", session=f"s{step % 9}", based_on=chance.choice(ids)))
        else:
            change(db, chance.choice(ids), chance.choice(clauses))
        view = snapshot(db)
        assert view.guarded(FOR_MODELS).hidden.nodes == hidden_in(view, FOR_MODELS, view.store.lineage(), None).nodes


def test_the_architecture_shows_the_table():
    text = (Path(__file__).parents[3] / "docs/design/memory.md").read_text("utf-8")
    for audience, rules in TABLE.items():
        is_filter = audience in list(Audience)[-3:]
        columns = [Restriction.PERSONAL, Restriction.ARCHIVE] if is_filter else list(Restriction)
        assert rules.keys() <= set(columns)
        cells = [rules.get(restriction, Access.YES).value for restriction in columns]
        assert f"| {audience.name.lower().replace('_', ' ')} | {' | '.join(cells)} |" in text


def test_a_removed_secret_of_several_words_is_read_in_no_other_message(db):
    id = db.memory.store('The password is "plum tree kettle"', keep_secrets=True).id
    said(db, "Try plum tree kettle there.")
    db.memory.update(id, "Ask Ada")
    assert "kettle" not in queried(db)


def _by_http(db, port, operation, inputs):
    with closing(HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("POST", f"/api/v1/memory/{operation}", json.dumps(inputs), JSON)
        response = connection.getresponse()
        assert response.status == 200
        return response.read().decode()


def _by_terminal(db, port, operation, inputs):
    first, *others = inputs.items()
    options = [word for name, value in others for word in (f"--{name}", value)]
    ran = command("memory", operation, first[1], *options, "--data", db.path)
    assert ran.exit_code == 0, ran.output
    return ran.output


WAYS = {
    "Python": lambda db, port, operation, inputs: str(getattr(db.memory, operation)(**inputs)),
    "HTTP": _by_http,
    "terminal": _by_terminal,
    "web UI": lambda db, port, operation, inputs: str(getattr(client(db, "ada", WINDOW_TOOL), operation)(**inputs)),
}


def test_no_search_by_any_way_has_a_private_or_rewound_turn_and_every_list_has_them(tmp_path):
    session = Transcript(tmp_path)
    fork = session.turn("Where does the ferry cache live?", "The ferry cache is on disk.")
    session.turn("No, put the ferry cache in Redis", "The ferry cache is in Redis.")
    port = free_port()
    with memoradb.open(tmp_path / "db") as db, running(db, ServerConfig(http_port=port, bolt_port=0, mcp_port=0)):
        import_source(db, session.path)
        session.prompt("Test the ferry cache", parentUuid=fork)
        session.reply("The ferry cache is tested.")
        import_source(db, session.path)
        said(db, "When does the ferry leave?")
        said(db, "The ferry leaves at nine.", speaker="assistant", source=None)
        said(db, "Off the record: I take the ferry to Quokka Labs")
        said(db, "The ferry to Quokka Labs is slow.", speaker="assistant", source=None)
        excluded = dict(db.execute("MATCH (m:Memory) WHERE m.excluded IS NOT NULL RETURN m.id, m.content").rows)
        assert len(excluded) == 4
        # Each of these would be quoted beside a message that is found.
        said(db, "Is there a lighthouse ferry?", session="first")
        reply = said(db, "It goes to Quokka.", speaker="assistant", source=None, session="first")
        prompt = said(db, "Is Quokka far?", session="second")
        said(db, "Take the lighthouse ferry.", speaker="assistant", source=None, session="second")
        for id in (reply, prompt):
            change(db, id, "SET m.excluded = 'private'")

        for way, ask in WAYS.items():
            for text in ("Where does the ferry cache live?", "When does the ferry leave?", "lighthouse ferry"):
                searches = [("recall", {"question": text}), ("recall", {"question": text, "statuses": "active"})]
                searches += [("similar", {"to": text}), ("context", {"task": text})]
                for operation, inputs in searches:
                    found = ask(db, port, operation, inputs)
                    assert "ferry" in found and "Redis" not in found and "Quokka" not in found, (way, inputs)
            for id, content in excluded.items():
                assert content in ask(db, port, "get", {"id": id}), way
        for listed in (
            db.memory.recent(limit=99),
            db.memory.recall(limit=99),
            db.memory.browse(search="ferry").memories,
        ):
            assert all(content in str(listed) for content in excluded.values())


def test_an_erasure_still_shows_a_private_turn_that_says_the_same(db):
    private = said(db, f"Off the record: {SALARY}")
    assert private in str(db.memory.erase(db.memory.store(SALARY).id, dry_run=True))
