"""``memoradb memory import`` of vaults and documents, also into a store that an earlier release filled."""

import shutil
import sys
import zipfile
from pathlib import Path

import pytest

from memoradb import open as open_database
from memoradb.documents import pages
from memoradb.exchange.formats.documents import digest
from memoradb.memql.time_zone import set_zone
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.cli.importing import bring, current
from tests.exchange.documents import pdf, word
from tests.ports import free_port

ID = "0123456789abcdef" * 2
BLOCK = "60311eda-b6f7-4779-8187-8830545b3a64"


@pytest.fixture(autouse=True)
def db(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open_database(tmp_path / "data", durability="relaxed") as db:
        yield db


def write(name, content):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content.encode() if isinstance(content, str) else content)
    return name


def about(db, text):
    return {name for (name,) in db.execute("MATCH ({content: $t})-[:ABOUT]->(n) RETURN n.name", {"t": text}).rows}


def test_a_logseq_property_without_a_value_is_left_out(db):
    write("g/pages/Acme.md", "- Pay is due\n  owner:: Bo\n  status::")
    write("g/logseq/config.edn", "{}")
    bring("g")
    assert [text.split() for text in current(db)] == [["Acme", "Pay", "is", "due", "owner:", "Bo"]]


def test_a_logseq_graph(db):
    set_zone(db.execute, "America/Los_Angeles")
    write("g/journals/2025_03_21.md", f"- Agreed: (({BLOCK}))")
    write("g/pages/work___Acme.md", f"tags:: jobs\n\n- Pay is due [[Mar 21st, 2025]]\n  id:: {BLOCK}")
    write("g/logseq/version-files/base/pages/work___Acme.md", "- Outdated")
    bring("g")
    agreed, pay = current(db)
    assert agreed == "2025-03-21\nAgreed: Pay is due [[Mar 21st, 2025]]"
    assert about(db, pay) == {"work/Acme", "2025-03-21", "jobs"}
    assert (
        db.execute("MATCH (m {content: $t}) RETURN toString(m.at)", {"t": agreed}).value()
        == "2025-03-21T00:00:00-07:00"
    )


def test_the_order_of_day_and_month_comes_from_the_other_names_or_is_reported(db):
    assert "order of day and month" in bring(write("a/03-04-2025.md", "One"))
    write("b/03-04-2025.md", "Two"), write("b/13-04-2025.md", "Three")
    bring("b")
    assert "2025-04-03\nTwo" in current(db)


def test_a_notion_export(db):
    write(f"n/Trip to Ro {ID}.md", f"# Trip to Rome\n\nCreated: March 21, 2025 2:30 PM\n\nAsk [Bo](Bo%20{ID}.md).")
    write("n/index.html", f"<p>Trip to Ro {ID}.md")
    bring("n")
    assert about(db, "Trip to Rome\nAsk [[Bo]].") == {"Trip to Rome", "Bo"}
    found = db.execute("MATCH (m)-[:IN_SESSION]->(s) RETURN DISTINCT s.id, m.at.month")
    assert found.rows == [("notes/Trip to Ro.md", 3)]


def test_templates_stay_out_unless_named(db):
    write("v/.obsidian/templates.json", '{"folder": "Vorlagen"}')
    for name in ("Vorlagen/A", "99 Templates/B", "Day template"):
        write(f"v/{name}.md", "Mood on {{date}}")
    write("v/Email templates/C.md", "Dear all")
    assert "templates and backups (3)" in bring("v")
    bring("v/Vorlagen/A.md")
    assert list(current(db)) == ["C\nDear all", "A\nMood on"]


def test_deleted_notes_end_and_only_they(db):
    for name in ("v/Gone", "v/Broken", "v/Zeros", "v/Shared", "v/Moved", "v/Mine", "v2/Shared", "v2/Other"):
        write(f"{name}.md", "Text")
    bring("v", "v2"), bring("v", "--space", "work")
    db.memory.update(db.memory.recall("Mine")[0].id, "Corrected")
    before = db.execute("MATCH (m:Memory {status: 'active'}) RETURN count(*)").value()
    write("v/Broken.md", b"\x89PNG\0\0"), write("v/Zeros.md", b"\0" * 9), write("v/sub/Moved.md", "Text")
    for name in ("v/Gone", "v/Shared", "v/Moved", "v/Mine", "v2/Other"):
        Path(f"{name}.md").unlink()
    assert "ended" not in bring("v", "--keep-deleted", status=3)
    assert "1 ended" in bring("v", status=3)
    assert db.execute("MATCH (m:Memory {status: 'ended'}) RETURN m.content, m.space").rows == [("Gone\nText", None)]
    bring(write("v/Gone.md", "Text"))
    assert db.execute("MATCH (m:Memory {status: 'active'}) RETURN count(*)").value() == before


def test_the_old_place_of_a_moved_vault_keeps_no_deleted_note(db):
    write("v/A.md", "One"), write("v/B.md", "Two")
    bring("v")
    shutil.move("v", "w")
    bring("w")
    Path("w/A.md").unlink()
    bring("w", "--end-deleted")
    assert list(current(db)) == ["B\nTwo"]


def test_deleted_notes_end_on_a_server(db):
    ports = {"http": free_port(), "memoradb": free_port()}
    with running(db, ServerConfig(http_port=ports["http"], wire_port=ports["memoradb"], mcp_port=0)):
        for scheme, port in ports.items():
            url = ("--url", f"{scheme}://127.0.0.1:{port}")
            write("v/A.md", "- One"), write("v/Zoë 100%.md", "- Two")
            bring("v", to=url)
            Path("v/Zoë 100%.md").unlink()
            assert "1 ended" in bring("v", "--end-deleted", to=url)


def test_an_archive_ends_deleted_notes_only_if_it_is_whole(db):
    def pack(*names):
        with zipfile.ZipFile("v.zip", "w") as archive:
            for name in names:
                archive.writestr(f"{name}.md", "Text")
        return Path("v.zip").read_bytes()

    whole = pack("A", "B")
    bring("v.zip")
    assert "ended" not in bring(write("v.zip", whole[:45]), "--end-deleted", status=3)
    pack("A")
    assert "1 ended" in bring("v.zip", "--end-deleted")


def as_released(db, name, text, *paragraphs):
    """Write a note, and store its paragraphs as release 14e83bd did."""
    write(f"v/{name}", text)
    items = [{"content": one, "key": f"import:{digest('note', one)}", "session": f"notes/{name}"} for one in paragraphs]
    document = {"items": items, "title": None, "id": digest(str(Path("v", name).resolve()), None), "revised": None}
    db.execute("CALL memory.adopt([$document])", {"document": document})


@pytest.mark.parametrize("change", ["none", "moved", "edited"])
def test_what_an_earlier_release_imported_is_neither_doubled_nor_revived(db, change):
    for name in ("retract", "archive", "hide", "correct", "replace", "plain"):
        as_released(db, f"{name}.md", "Kept\n\n- tea\n- jam", f"{name}\nKept", f"{name}\n- tea\n- jam")
    as_released(db, "C.md", "Wrong %%x%%\n\nRight %%x%%", "C\nWrong %%x%%", "C\nRight %%x%%")
    as_released(db, f"P {ID}.md", "# P\nWrong\n\nRight", f"P {ID} > P\nWrong", f"P {ID} > P\nRight")
    as_released(db, "AGENTS.md", "- Wrong\n- Also\n\n- Right", "AGENTS\n- Wrong\n- Also", "AGENTS\n- Right")
    as_released(db, "L.md", f"- Wrong\n  id:: {BLOCK}", f"L\n- Wrong\n  id:: {BLOCK}")
    as_released(db, "R.md", f"- (({BLOCK}))", f"R\n- (({BLOCK}))")
    as_released(db, "Templates/T.md", "{{date}}", "T\n{{date}}")
    ids = current(db)
    for mode in ("retract", "archive", "hide"):
        db.memory.forget(ids[f"{mode}\n- tea\n- jam"], mode=mode)
    db.memory.update(ids["correct\n- tea\n- jam"], "correct\n- tea\n- Jam!")
    db.memory.update(ids["replace\n- tea\n- jam"], "Coffee", mode="changed")
    for text in filter(lambda text: "Wrong" in text, ids):
        db.memory.forget(ids[text], "retract")
    expected = {text for text in ids if "Kept" in text} | {"plain\ntea", "plain\njam", "correct\n- tea\n- Jam!"}
    expected |= {"Coffee", "C\nRight", "P\nRight", "Right", f"R\n- (({BLOCK}))"}
    vault = shutil.move("v", "w") if change == "moved" else "v"
    if change == "edited":
        write("v/hide.md", "Kept\n\n- tea\n- jam\n- new")
        expected.add("hide\nnew")
    bring(vault)
    assert set(current(db)) == expected
    assert " 0 added" in bring(vault, "--end-deleted")
    write(f"{vault}/retract.md", "Kept\n\n- tea\n- new\n- jam")
    bring(vault)
    assert set(current(db)) == expected | {"retract\nnew"}


def test_a_note_that_was_deleted_after_an_earlier_release_imported_it_is_ended(db):
    as_released(db, "A.md", "One", "A\nOne"), as_released(db, "B.md", "Two", "B\nTwo")
    Path("v/A.md").unlink()
    bring("v", "--end-deleted")
    assert list(current(db)) == ["B\nTwo"]


def test_a_pdf_names_its_pages_and_a_text_that_moves_stays_retracted(db):
    assert "Manual.pdf, page 2" in bring(write("Manual.pdf", pdf("Oil it.", "", "Dry it.", password="")))
    assert list(current(db)) == ["Manual, page 1\nOil it.", "Manual, page 3\nDry it."]
    dry = db.memory.recall("dry")[0]
    assert dry.metadata == {"file": "Manual.pdf", "page": 3}
    db.memory.forget(dry.id, "retract")
    assert " 0 added" in bring(write("Manual.pdf", pdf("Oil it.", "Dry it.")))


def test_a_pdf_loses_its_running_lines_and_headings_start_paragraphs(db):
    full = [f"The {part} of the boat is oiled in every spring." for part in ("hull", "mast", "deck", "keel")]
    texts = [f"{full[0]}\n1.1. Why oil?\n{full[1]}", f"{full[2]}\nWinter\n{full[3]}", "Costs 70", "Costs 95"]
    bring(write("M.pdf", pdf(*(f"Boats\n{text}\nPage {n} of 9" for n, text in enumerate(texts, 5)))))
    assert [text.partition("\n")[2] for text in current(db)] == [
        f"Boats\n{full[0]}",
        f"1.1. Why oil?\n{full[1]}",
        full[2],
        f"Winter\n{full[3]}",
        "Costs 70",
        "Costs 95",
    ]


def test_word_and_html_come_in_as_items(db):
    write("d/Plan.docx", word("<p><r><t>Ship in May.</t></r><del><r><delText>June</delText></r></del></p>"))
    page = "<meta charset=cp1251><title>Рим</title><nav>Home</nav><h2>Eat</h2><ul><li>a_b<li><a href=x>jam</a></ul>"
    write("d/a.html", f"{page}<script>x()</script><!-- y -->".encode("cp1251"))
    bring("d")
    assert list(current(db)) == ["Plan\nShip in May.", "Рим > Eat\na_b", "Рим > Eat\njam"]


def test_documents_that_cannot_be_read_say_why(db, monkeypatch):
    monkeypatch.setattr(pages, "MARKUP_BYTES_MAX", 1 << 20)
    for name, content, cause in (
        ("a.pdf", pdf(""), "OCR"),
        ("a.pdf", pdf("Hi", password="x"), "locked"),
        ("a.pdf", pdf("a" * (2 << 20)), "unpacks to over 1 MB"),
        ("a.pdf", pdf("Hi")[:200], "damaged"),
        ("a.docx", word("<p/>" * (1 << 20)), "unpacks to over 1 MB"),
        ("a.docx", b"\xd0\xcf\x11\xe0", "locked"),
        ("a.html", b"<" * 500_000, "400,000 tags"),
        ("a.docx", b"Hi", "damaged"),
        ("a.html", b"a" * (2 << 20), "over 1 MB"),
    ):
        assert cause in bring(write(name, content), status=1)
    monkeypatch.setitem(sys.modules, "pypdf", None)
    assert "Install the extra `documents` with: " in bring("a.pdf", status=1)
    assert not current(db)
