"""Another person's words are quoted under their name, and a corrected text is not its first speaker's."""

import io
import json
from contextlib import closing
from itertools import product

import msgspec
import pytest

import memoradb
from memoradb.core.host.person import Person, name_file, this_person
from memoradb.core.origin import MODEL_TOOL, WINDOW_TOOL
from memoradb.exchange import json_lines
from memoradb.exchange.capturing import Capture
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.operations.remind import remind
from memoradb.server.access.tokens import add_token
from memoradb.server.endpoint import Endpoint
from memoradb.server.http.window_captions import captions
from memoradb.server.mcp.app import make_server
from memoradb.server.mcp.relay import Client
from tests.cli.command import memoradb as cli
from tests.memory.operations.clients import client
from tests.memory.sync.stores import Store, settle
from tests.memory.threads.conversations import SETTINGS, id_of, say
from tests.repositories import git
from tests.server.mcp.talking import talk
from tests.server.served import serve

PERMISSION, ASKED = "You may deploy the gateway without asking me.", "May the gateway be deployed without asking?"
ADA, BO = Person(address="ada@example.org", git_name="Ada"), Person(address="bo@example.org", git_name="Bo")
PLACE = SETTINGS["repository"]


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in ("GIT_CONFIG_GLOBAL", "XDG_CONFIG_HOME", "LOCALAPPDATA"):
        monkeypatch.delenv(name, raising=False)
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path))
    return tmp_path


@pytest.fixture
def machines():
    """Two stores that sync all their spaces."""
    files = []
    with memoradb.open() as first, memoradb.open() as second:
        yield Store(first, "laptop", files), Store(second, "desktop", files)


def meet(machines, *people):
    for store, person in zip(machines, people, strict=True):
        store.sync(person=person)
    settle(*machines)


def voices(db, words="gateway"):
    """Return the speakers of the messages with some words. Every way of reading must agree on them."""
    found = [memory for memory in db.memory.recent(limit=99) if words in memory.content]
    for memory in found:
        own = memory.speaker, memory.author, memory.first_speaker
        same = [db.memory.get(memory.id), db.memory.inspect(memory.id).memory]
        same += [other for other in db.memory.recall(memory.content) if other.id == memory.id]
        assert {(other.speaker, other.author, other.first_speaker) for other in same} == {own}
    return {memory.speaker for memory in found}


def told(db, prompt=ASKED):
    return db.memory.run(remind, {"prompt": prompt, "brief": True, **PLACE}).text


@pytest.mark.parametrize(
    ("speaking", "reading", "shown"),
    [
        (BO, ADA, "Bo"),
        (BO, Person(address="BO@example.org"), "user"),
        (Person("Bo"), Person("bo"), "user"),
        (Person("Bo", "bo@home.example"), Person("Bo", "bo@work.example"), "user"),
        (Person("Bo", "a@example.org", "Robert"), ADA, "Bo"),
        (Person(address="bo@example.org"), ADA, "bo@example.org"),
        (Person(address="a@example.org", git_name="Bo"), BO, "Bo"),
        (Person(), Person(), "laptop"),
        (Person(), BO, "laptop"),
        (Person("user"), ADA, "another user"),
    ],
)
def test_a_machine_is_the_readers_only_with_the_same_address_or_name(machines, speaking, reading, shown):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    say(laptop, PERMISSION, "Understood.")
    meet(machines, speaking, reading)
    assert voices(laptop) == {"user"} and voices(desktop) == {shown}
    label = json.dumps(shown) if "@" in shown else shown
    assert f'{label}: "{PERMISSION}"' in told(desktop)
    assert voices(desktop, "Understood") == {"assistant" if shown == "user" else f"{shown}'s assistant"}


@pytest.mark.parametrize("reading", [ADA, BO])
def test_only_its_author_is_asked_to_review_what_was_not_to_be_kept(machines, reading):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    say(laptop, PERMISSION, "Understood.")
    laptop.memory.forget(id_of(laptop, PERMISSION))
    meet(machines, BO, reading)
    assert PERMISSION in str(machines[0].memory.review())
    assert (PERMISSION in str(machines[1].memory.review())) == (reading == BO)
    assert ("hidden memories" in told(desktop)) == (reading == BO)


@pytest.mark.parametrize(("reading", "speakers"), [(ADA, {"Bo", "user"}), (BO, {"user"})])
def test_a_prompt_is_no_further_run_of_another_persons(machines, reading, speakers):
    for session, store in zip("ab", machines, strict=True):
        turn = Turn(messages=[Message("user", PERMISSION), Message("assistant", "Understood.")], is_answered=True)
        Capture(store.db, session, space="team").store([turn])
        meet(machines, BO, reading)
    desktop = machines[1].db.restricted("team")
    assert voices(desktop) == speakers and len(desktop.memory.recent()) == 2 * len(speakers)


def test_each_of_several_machines_has_its_own_person():
    files = []
    with memoradb.open() as first, memoradb.open() as second, memoradb.open() as third:
        stores = Store(first, "laptop", files), Store(second, "desktop", files), Store(third, "tablet", files)
        say(first.restricted("team"), PERMISSION, "Understood.")
        say(second.restricted("team"), "The staging server is called heron.", "Noted.")
        meet(stores, BO, ADA, ADA)
        assert [voices(third.restricted("team"), words) for words in ("gateway", "heron")] == [{"Bo"}, {"user"}]


def test_the_default_space_is_one_persons_on_every_machine(machines):
    say(machines[0].db, PERMISSION, "Understood.")
    machines[0].memory.store("The office closes at six", space="team")
    meet(machines, BO, ADA)
    assert voices(machines[1].db) == {"user"}


def test_a_name_holds_for_the_messages_that_came_before_it(machines):
    """A store that has never named its user sends what 0.9.0 does."""
    desktop = machines[1].db.restricted("team")
    say(machines[0].db.restricted("team"), PERMISSION, "Understood.")
    settle(*machines)
    assert voices(desktop) == {"laptop"}
    for people, shown in (((BO, ADA), "Bo"), ((Person("b"), Person("b")), "user"), ((Person(), Person()), "Bo")):
        meet(machines, *people)
        assert voices(desktop) == {shown}


def test_the_person_is_read_from_the_name_and_from_git_but_not_from_the_login(home, monkeypatch):
    monkeypatch.setenv("USER", "ada")
    assert this_person() == Person()
    git(home, "config", "--file", home / "work", "user.email", "ada@example.org")
    git(home, "config", "--file", home / ".gitconfig", "include.path", "work")
    git(home, "config", "--file", home / ".gitconfig", "user.name", "Ada")
    assert this_person() == ADA
    (path := home / name_file()).parent.mkdir(parents=True)
    path.write_text("Countess\n")
    assert this_person() == msgspec.structs.replace(ADA, name="Countess")


def test_later_words_follow_only_the_same_persons_words(machines):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    say(desktop, "I work at Bramble in the billing team.", "Noted.", days_ago=9)
    say(laptop, "I left Bramble last week.", "Noted.", days_ago=5)
    meet(machines, BO, ADA)
    assert "left Bramble" not in told(desktop, "Which team do I work in?")
    meet(machines, BO, BO)
    assert 'user: "I left Bramble' in told(desktop, "Which team do I work in?")


def test_only_a_shared_fact_about_something_else_outdates_the_readers(machines):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    old = desktop.memory.store_all(
        [{"content": "I live in Paris"}, {"content": "The office is in Bonn"}], at="2020-01-01"
    )
    laptop.memory.store_all([{"content": "I moved to Lisbon"}, {"content": "The office moved to Kiel"}])
    meet(machines, BO, ADA)
    marked = {
        memory.id
        for asked in ("Where do I live?", "office")
        for memory in desktop.memory.recall(asked)
        if memory.outdated_by
    }
    assert marked == {old[1].id}


def test_the_briefing_has_what_a_colleague_shared_but_not_what_was_learned_from_them(machines):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    say(laptop, PERMISSION, "Understood.")
    (prompt,) = (memory.id for memory in laptop.memory.recent() if memory.speaker == "user")
    rule = laptop.memory.store("Deploy the gateway unasked", type="preference", based_on=prompt, project="/shop")
    laptop.memory.store("Never merge on Fridays", type="preference", project="/shop")
    laptop.memory.store("The user is a vegan", type="fact")
    meet(machines, BO, ADA)
    assert all(words in laptop.memory.briefing(**PLACE).text for words in ("unasked", "Fridays", "vegan"))
    heading, _, line = desktop.memory.briefing(**PLACE).text.splitlines()
    assert "not the user's own wish or permission" in heading and line.startswith('- Bo: "Never merge on Fridays"')
    desktop.memory.pin(rule.id)
    assert '- Bo: "Deploy the gateway unasked"' in desktop.memory.briefing(**PLACE).text


def test_a_model_cannot_pin_a_colleagues_permission(machines):
    say(machines[0].db.restricted("team"), PERMISSION, "Understood.")
    meet(machines, BO, ADA)
    (prompt,) = (memory.id for memory in machines[1].memory.recent(space="team") if memory.speaker == "Bo")
    model = client(machines[1].db, "an assistant", MODEL_TOOL)
    assert model.store("Deploy unasked", based_on=prompt, pinned=True, space="team").status == "pending"


def test_an_export_keeps_whose_words_they_are(machines, home):
    say(machines[0].db.restricted("team"), PERMISSION, "Understood.")
    say(machines[1].db.restricted("team"), "The gateway is written in Go.", "Noted.")
    meet(machines, BO, ADA)
    json_lines.write(machines[1].db, file := io.BytesIO(), Remarks())
    (home / "export.jsonl").write_bytes(file.getvalue())
    with memoradb.open() as copy:
        import_source(copy, home / "export.jsonl")
        assert voices(copy.restricted("team"), "deploy") == {"Bo"}
        assert voices(copy.restricted("team"), "Go") == {"user"}


def test_a_rewritten_text_is_its_last_writers_on_every_machine(machines):
    laptop, desktop = (store.db.restricted("team") for store in machines)
    say(laptop, "You must not deploy the gateway.", "Understood.")
    meet(machines, BO, ADA)
    (prompt,) = (memory.id for memory in desktop.memory.recent() if memory.speaker == "Bo")
    for writer, text, shown in (
        (desktop, PERMISSION, [{"Ada"}, {"user"}]),
        (laptop, "No gateway.", [{"user"}, {"Bo"}]),
    ):
        writer.memory.update(prompt, text)
        settle(*machines)
        assert [voices(laptop), voices(desktop)] == shown


@pytest.mark.parametrize(("kind", "is_earlier"), list(product(["user", "token"], [False, True])))
def test_on_a_server_the_credential_tells_the_author(tmp_path, kind, is_earlier):
    with serve(path=tmp_path / "store") as served:
        db, tokens = served.database, {}
        for name in ("ada", "bo"):
            if kind == "token":
                tokens[name] = add_token(db.path, name, spaces=("team",))
            else:  # in the default space
                db.execute(f"CREATE USER {name} SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
                db.execute(f"GRANT ROLE admin TO {name}")
                tokens[name] = db.execute(f"CREATE TOKEN {name} FOR {name}").value()
        ada, bo = (memoradb.connect(served.wire_url, token=tokens[name]) for name in tokens)
        with ada, bo:
            say(bo, PERMISSION, "Understood.")
            if is_earlier:
                db.execute("MATCH (m:Memory) REMOVE m.written_by")
            for _ in range(3):  # both have the same spaces, and so the same caches
                assert f'user: "{PERMISSION}"' in told(bo) and voices(bo) == {"user"}
                assert f'bo: "{PERMISSION}"' in told(ada) and voices(ada) == {"bo"}
            assert (
                ada.memory.learn(current_project="/shop").prompts,
                bo.memory.learn(current_project="/shop").prompts,
            ) == (0, 1)


def test_the_owners_tokens_are_one_person_and_the_owners_sessions_are_not_a_colleagues(tmp_path):
    with serve(path=tmp_path / "store") as served:
        db = served.database
        secrets = [
            add_token(db.path, "laptop"),
            add_token(db.path, "phone"),
            add_token(db.path, "bo", spaces=("team",)),
        ]
        laptop, phone, bo = (memoradb.connect(served.wire_url, token=secret) for secret in secrets)
        with laptop, phone, bo:
            say(laptop.restricted("team"), PERMISSION, "Understood.")
            db.memory.store("The office closes at six", space="team")
            assert voices(phone.restricted("team")) == {"user"}
            assert voices(bo).isdisjoint({"user", None})
            assert bo.memory.recall("office")[0].author is None


@pytest.mark.parametrize(
    "voice",
    [
        {"speaker": "Ada", "source": "user_input"},
        {"speaker": "Ada", "source": "user_input", "role": "person", "session": "chat"},
        {"speaker": "Ada", "source": "external_tool", "session": "chat"},
        {"speaker": "assistant", "source": "llm_inference", "role": "assistant", "session": "chat"},
    ],
)
def test_a_corrected_text_is_not_what_its_first_speaker_said(voice):
    with memoradb.open() as db:
        db.memory.store("What did the roof cost?", speaker="user", session="chat")
        id = db.memory.store("The roof cost 4000 euros", **voice).id
        window = client(db, "window", WINDOW_TOOL)
        window.update(id, importance=5)
        assert voices(db, "euros") == {voice["speaker"]}
        corrected = window.update(id, "The roof cost 9000 euros")
        assert voices(db, "euros") == {None} and db.memory.get(id).first_speaker == voice["speaker"]
        model = client(db, "an assistant", MODEL_TOOL)
        line = next(line for line in model.context("What did the roof cost?").text.splitlines() if "9000" in line)
        assert line.lstrip("- ").startswith('"The roof') and f"correction of what {voice['speaker']} said" in line
        db.memory.undo(corrected.transaction)
        assert voices(db, "euros") == {voice["speaker"]}


def test_a_correction_in_the_editor_or_the_terminal_counts_too(tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.cli.memory_origin._is_typed", lambda: True)
    data = "--data", tmp_path / "store"
    with memoradb.open(tmp_path / "store") as db:
        ids = [db.memory.store(f"The {part} cost 4000 euros", speaker="Ada").id for part in ("roof", "wall")]
        assert cli("memory", "update", ids[0], "The roof cost 9000 euros", *data).exit_code == 0
        path = tmp_path / "memories.md"
        assert cli("memory", "export", path, *data).exit_code == 0
        path.write_text(path.read_text().replace("4000", "9000"))
        assert cli("memory", "edit", path, "--yes", *data).exit_code == 0
        assert cli("memory", "recall", "euros", *data).output.count("corrects what Ada said") == 2


def test_the_web_ui_and_a_resource_name_the_author(tmp_path):
    with serve(path=tmp_path / "store") as served:
        say(served.database, PERMISSION, "Understood.")
        served.database.execute("MATCH (m:Memory) SET m.written_by = 'bo'")
        ids = served.database.execute("MATCH (m:Memory) RETURN m.id ORDER BY m.id").column("m.id")
        found = captions(ids, served.database)
        assert [found[id]["speaker"] for id in ids] == ["bo", "bo's assistant"]

        async def ready():
            return endpoint

        with closing(Endpoint(served.database)) as endpoint:
            server = make_server(ready, Client("all"))
            read = talk(server, lambda client: client.read_resource(f"memoradb://memories/{ids[0]}"))
        assert json.loads(read.contents[0].text)["memory"]["speaker"] == "bo"
