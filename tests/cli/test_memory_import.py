"""``memoradb memory import`` and ``export``, joined to a store that an assistant holds."""

import gzip
import json
import zipfile
from contextlib import nullcontext
from pathlib import Path

import pytest

from memoradb import open as open_database
from memoradb.exchange import importing
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.cli.command import memoradb
from tests.cli.importing import (
    bring,
    current,
    db,
    write,
)
from tests.exchange.exports import AGENTS, CHATGPT, EXPORTS, MEM0, NOTE, SERVER_MEMORY, chat
from tests.memory.text.links import LINK
from tests.ports import free_port

__all__ = ["db"]  # fixtures


def graph(db, of_source=None):
    """Describe all of a store, or else its memory graph as it would be with one source for every memory."""

    def shown(element):
        labels, values = sorted(getattr(element, "labels", None) or [element.type]), dict(element.properties)
        if of_source and "Memory" in labels:
            values["sources"] = [of_source]
            values.pop("former", None)  # like other history, it is not exported
            values.pop("errata", None)  # a copy has this in its place
        return labels, sorted(values.items())

    nodes = "a:!MemorySource" if of_source else "a"
    rows = db.execute(f"MATCH ({nodes}) OPTIONAL MATCH (a)-[r]->(b) RETURN a, r, b").rows
    return sorted(repr([shown(one) for one in row if one is not None]) for row in rows)


def check_restored(copy, expected, export):
    """Check that a copy differs from its original only in that the export is the one source of all its memories."""
    (source,) = copy.memory.sources()
    assert (source.name, copy.execute("MATCH (s:MemorySource) RETURN s.id").column("s.id")) == (export, [source.id])
    assert copy.execute("MATCH (m:Memory) RETURN DISTINCT m.sources").column("m.sources") == [[source.id]]
    assert graph(copy, of_source=export) == expected


@pytest.mark.parametrize("name", EXPORTS)
def test_a_format_is_found_by_content_and_a_second_import_changes_nothing(db, name):
    export, texts = EXPORTS[name]
    bring(write("export.dat", json.dumps(export)))
    assert list(current(db)) == texts
    ids = list(current(db).values())
    db.memory.update(ids[-1], "Corrected")
    db.memory.forget(ids[0], "retract")
    before = graph(db)
    assert "1 left removed" in bring(write("later.json", json.dumps(export, indent=2).encode("utf-16")))
    assert graph(db) == before


def test_server_memory_continues_after_bad_lines_and_revives_nothing(db):
    lines = '{"type":"entity","na\n{"entityType":1}\n{"other":1}\n' + SERVER_MEMORY
    shown = bring(write("memory.jsonl", lines), status=3)
    assert "line 1: it is cut off" in shown and "record 2" in shown and "record 3" in shown
    assert "Acme" in db.memory.recall("Where does Zoë work?")[0].content
    db.memory.forget(db.memory.recall("tea")[0].id, "retract")
    before = graph(db)
    assert " 0 added" in bring(write("memory.jsonl", SERVER_MEMORY))
    assert graph(db) == before


def test_a_continued_conversation_continues_its_session(db):
    bring(write("c.json", [chat("a", "Yes", "Sure?")]))
    assert "1 added, 2 already" in bring(write("c.json", [chat("a", "Yes", "Sure?", "Yes")]))
    found = db.execute("MATCH (a)-[:NEXT*2]->(b)-[:IN_SESSION]->(s) RETURN a.role, b.at.year, s.title")
    assert list(found.rows) == [("person", 2023, "Trip")]
    assert "3 added" in bring("c.json", "--space", "work")


def test_abandoned_branches_are_counted_and_come_on_request(db):
    shown = bring(write("c.json", [CHATGPT]))
    assert "branches (1)\n    --branches imports them" in shown
    assert "attached files (1)" in shown and "tool calls (1)" in shown
    assert "1 added" in bring("c.json", "--branches")
    assert "In Denmark" in current(db)


def test_odd_messages_and_refused_records_cost_only_themselves(db):
    odd = chat("a", "half \ud83d", "lost", "kept")
    odd["mapping"]["2"]["message"]["content"] = 7
    odd["mapping"]["0"]["parent"] = "3"
    export = [odd, {"source": "a", "relationship": "", "target": "b"}, MEM0 | {"created_at": "1/2/24"}]
    report = json.loads(bring(write("c.json", export), "--format", "json", status=3))
    assert list(current(db)) == ["half \ufffd", "kept", "Likes crêpes"]
    assert (len(report["failed"]), len(report["warnings"])) == (2, 3)


@pytest.mark.parametrize("method", [zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED])
def test_a_cut_archive_keeps_whole_conversations_and_the_full_one_adds_the_rest(db, method):
    with zipfile.ZipFile("full.zip", "w", method) as archive:
        archive.writestr("user.json", '{"email": "a"}')
        archive.writestr("__MACOSX/._user.json", b"\0\5")
        archive.writestr("memories.jsonl.gz", gzip.compress(json.dumps(MEM0).encode()))
        archive.writestr("conversations-000.json", json.dumps([chat("a", "One")]))
        archive.writestr("conversations-001.json", json.dumps([chat("b", "Two"), chat("c", str(7**2000))]))
    assert "cut off" in bring(write("cut.zip", Path("full.zip").read_bytes()[:-700]), status=3)
    assert list(current(db)) == ["One", "Two"]
    assert "2 added, 2 already" in bring("full.zip")


def test_a_cut_agent_file_keeps_whole_messages(db):
    bring(write("a.af", json.dumps(AGENTS).partition("greet")[0]), status=3)
    assert list(current(db)) == ["Hi"]


def test_what_is_no_export_fails(db):
    for content in ("", "[", '{"a": 1}', "<html>", "[" * 100_000, b"\x89PNG\0\0", b"PK\3\4", '{"memoradb": "x"}'):
        assert "Failed" in bring(write("a.json", content), status=1)
    assert not graph(db)


def test_an_older_export_does_not_replace_a_newer_memory(db):
    bring(write("old.json", [MEM0]), write("new.json", [MEM0 | {"memory": "Likes tea", "updated_at": "2025-01-01"}]))
    bring("old.json")
    assert list(current(db)) == ["Likes tea"]


def test_notes_bring_their_dates_links_and_tags(db):
    write("n/Ada.md", NOTE), write("n/bo.md", ""), write("n/.trash/Old.md", "Gone")
    assert "missing notes (1)\n    Ada.md: Cy D" in bring("n")
    assert [text[:14] for text in current(db)] == ["Ada\ncity: Malm", "Ada\nKnows [[pe", "Ada > Code\n```"]
    names = "MATCH (m)-[:ABOUT]->(n) WHERE m.at.year = 2024 RETURN n.name, count(*)"
    expected = {"Ada": 3, "Bo": 1, "Cy D": 1, "people": 3, "rowing": 1}
    assert dict(db.execute(names).rows) == expected | {"old friends": 3}
    assert " 0 added" in bring(write("n/Ada.md", NOTE.replace("old friends", "family")))
    assert dict(db.execute(names).rows) == expected | {"family": 3}


def test_a_changed_note_ends_only_its_own_untouched_paragraphs(db):
    bring(write("n/A.md", "Paris\n\nWrong\n\nTypo"), write("other/A.md", "Other"))
    db.memory.forget(current(db)["A\nWrong"], "retract")
    db.memory.update(current(db)["A\nTypo"], "Mine")
    Path("n").rename("moved")
    assert " 0 added" in bring("moved")
    for city in ("Rome", "Paris"):
        bring(write("moved/A.md", f"{city}\n\nWrong"))
        assert set(current(db)) == {f"A\n{city}", "Mine", "A\nOther"}


def test_encodings_are_recognised_or_asked_for(db):
    for encoding in ("utf-8-sig", "utf-16", "utf-16-be", "utf-32"):
        bring(write("A.md", "Grüße\r\n“café”".encode(encoding)))
        assert list(current(db)) == ["A\nGrüße\n“café”"]
    for text, encoding in (
        ("Café", "cp1252"),
        ("Живёт в Риме", "cp1251"),
        ("東京に住む", "shift_jis"),
        ("住在北京", "gbk"),
        ("Wałęsa", "cp1250"),
    ):
        assert "--encoding" in bring(write("A.md", text.encode(encoding)), status=1)
        bring("A.md", "--encoding", encoding)
        assert list(current(db)) == [f"A\n{text}"]


def test_an_export_is_lossless_even_if_it_first_arrives_cut(db, monkeypatch):
    bring(write("c.json", [CHATGPT]), write("Ada.md", NOTE), write("m.jsonl", SERVER_MEMORY))
    for city in ("Paris", "Rome", "Rome"):
        db.memory.store(city, subject="Ada", predicate="lives_in", object=city, functional=True, space="s")
    for type in ("concept", "skill"):
        db.memory.forget(db.memory.store("Twice\r\n\u2028\0", type=type).id, "retract")
    source = db.memory.store("Rain", episode="It rains", trust=1).id
    db.memory.update(source, "Snow")
    db.memory.store("Stay", type="decision", based_on=source, task="Plan", steps=[{"tool": "look", "ok": True}])
    db.execute(
        "MATCH (m {content: 'Paris'}) SET m:`My own`, m.span = duration('P1D'), m.embedding = [0.1, 2.0] "
        "CREATE (m)-[:`my link` {day: date('2020-01-01')}]->(m), (m)-[:`my link`]->(m)"
    )
    whole = memoradb("memory", "export", "--data", "data").stdout_bytes
    monkeypatch.setattr(importing, "BATCH_MEMORIES", 1)
    with open_database("copy", durability="relaxed") as copy:
        bring(write("e", b"\n".join(whole.split(b"\n")[:-9])), to=("--data", "copy"), status=3)
        bring(write("e", whole), to=("--data", "copy"))
        check_restored(copy, graph(db, of_source="e"), "e")
        assert [m.id for m in copy.memory.recall("Malmö")] == [m.id for m in db.memory.recall("Malmö")]


def test_merging_exports_neither_duplicates_nor_revives(db):
    def send():
        memoradb("memory", "export", "e.jsonl", "--force", "--data", "other")
        bring("e.jsonl")

    with open_database("other", durability="relaxed") as other:
        paris, wrong, _ = (other.memory.store(text).id for text in ("Paris", "Wrong", "Both"))
        db.memory.forget(db.memory.store("Both").id, "retract")
        send()
        db.memory.forget(wrong, "retract")
        other.memory.update(paris, "Rome", mode="changed")
        send()
    assert list(current(db)) == ["Rome"]


def test_markdown_is_exported_for_edit_and_never_overwritten(db):
    db.memory.store("Bo rows")
    for path in ("m.md", "folder/"):
        assert [memoradb("memory", "export", path, "--data", "data").exit_code for _ in range(2)] == [0, 1]
        assert "memory edit" in bring(path, status=1)
        assert "Nothing was changed" in memoradb("memory", "edit", path, "--data", "data").stdout


def test_import_and_export_work_on_a_server(db):
    ports = {"http": free_port(), "memoradb": free_port()}
    with running(db, ServerConfig(http_port=ports["http"], wire_port=ports["memoradb"], mcp_port=0)):
        for scheme, port in ports.items():
            url = ("--url", f"{scheme}://127.0.0.1:{port}")
            assert "2 added" in bring(write("c.json", [chat(scheme, "One", "Two")]), to=url)
            before = graph(db, of_source=scheme)
            memoradb("memory", "export", scheme, *url)
            db.execute("MATCH (n) DETACH DELETE n")
            bring(scheme, to=url)
            check_restored(db, before, scheme)


LINKED = {
    "a.md": f"The plan is [here]({LINK}).",
    "a.txt": f"21/03/2024, 14:05 - Bo: The plan is at {LINK}",
    "a.html": f"<p>The plan is at {LINK}</p>",
    "a.csv": f"content\nThe plan is at {LINK}",
    "chat.json": [chat("a", f"The plan is at {LINK}", "Thanks")],
}


@pytest.mark.parametrize("name", LINKED)
def test_a_link_to_a_shared_document_is_kept(db, name):
    assert "secret" not in bring(write(name, LINKED[name]))
    assert LINK in next(iter(current(db)))


@pytest.mark.parametrize("name", LINKED)
def test_what_was_erased_with_a_masked_link_stays_out(db, monkeypatch, name):
    with monkeypatch.context() as earlier:
        earlier.setattr("memoradb.memory.text.secrets._is_public", lambda _: False)
        bring(write(name, LINKED[name]))
        db.memory.erase(text="The plan is")
    assert "0 added" in bring(name)


@pytest.mark.parametrize("options", [(), ("--space", "ada"), ("--end-deleted",)])
@pytest.mark.parametrize("name", LINKED)
def test_a_restricted_user_imports_into_the_own_space_only(db, monkeypatch, name, options):
    monkeypatch.setattr("memoradb.cli.memory_import.opened", lambda *_, **__: nullcontext(db.restricted("ada")))
    bring(write(name, LINKED[name]), *options)
    assert db.execute("MATCH (n) RETURN DISTINCT n.space").rows == [("ada",)]


def test_the_export_of_a_space_names_only_the_predicates_that_it_uses(db):
    for space, predicate in (("team", "meets on"), ("team", "resides in"), ("ada", "treated for")):
        db.memory.store(f"Bo {predicate} X", subject="Bo", predicate=predicate, object="X", space=space)
    for name in ("meets_on", "lives_in", "treated_for"):
        db.execute("CREATE (:Predicate {name: $name, functional: true})", {"name": name})

    def predicates(*options):
        lines = map(json.loads, memoradb("memory", "export", "--data", "data", *options).stdout.splitlines())
        return {line["properties"]["name"] for line in lines if line.get("labels") == ["Predicate"]}

    assert predicates("--space", "team") == {"meets_on", "lives_in"}
    assert predicates() == {"meets_on", "lives_in", "treated_for"}


def test_secrets_are_masked_and_counted_unless_they_are_kept_and_an_export_keeps_them(db):
    shown = bring(write("a.md", "The password is hunter2"))
    assert "[secret] (1)\n    a.md\n    If they are none, import with --keep-secrets" in shown
    assert "0 added" in bring("a.md")
    bring(write("b.md", "The password is hunter3"), "--keep-secrets")
    assert memoradb("memory", "export", "all.jsonl", "--data", "data").exit_code == 0
    bring("all.jsonl", to=("--data", "copy"))
    with open_database("copy") as copy:
        assert list(current(copy)) == list(current(db)) == ["a\nThe password is [secret]", "b\nThe password is hunter3"]
