"""Files that earlier releases misread come in right, and importing them again mends a store."""

import io
import json
import socket
import zipfile

import pytest

import memoradb
from memoradb.exchange.importing import import_source
from memoradb.memory.text import secrets

from .documents import word

FORMATS = "memoradb.exchange.formats"


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


@pytest.fixture
def bring(db, tmp_path):
    def bring(name, content):
        (tmp_path / name).write_bytes(content.encode() if isinstance(content, str) else content)
        return import_source(db, tmp_path / name)

    return bring


def current(db):
    return dict(db.execute("MATCH (m:Memory {status: 'active'}) RETURN m.content, m.id ORDER BY m.id").rows)


def texts(db):
    return [content.partition("\n")[2] for content in current(db)]


# --- rules in plain text

CLIPPINGS = "".join(
    f"\ufeff{book}\r\n- Your Highlight on page {page}\r\n\r\n{quotation}\r\n==========\r\n"
    for page, (book, quotation) in enumerate(
        [
            ("Walden (Thoreau)", "Simplify, simplify"),
            ("Emma (Austen)", "Badly done"),
            ("Ulysses (Joyce)", "Yes I will."),
        ]
    )
)


@pytest.mark.parametrize(
    "text",
    [
        CLIPPINGS,
        "Simplify, simplify\n-----\nBadly done\n-----\nYes\n",
        "Simplify, simplify\n-----\n\nBadly done\n-----\n\nYes\n",
        "Thoreau\n\nSimplify, simplify\n" + "=" * 60 + "\nAusten\n\nBadly done\n",
    ],
)
def test_a_rule_between_entries_is_no_heading(db, bring, text):
    bring("Quotes.txt", text)
    assert {"Quotes\nSimplify, simplify", "Quotes\nBadly done"} <= set(current(db))
    assert not [content for content in current(db) if "> Simplify" in content or "> Badly" in content]


@pytest.mark.parametrize(
    ("name", "first", "second"), [("N.txt", "-----", "----------"), ("N.txt", "---", "---"), ("N.md", "---", "-" * 40)]
)
def test_an_underline_makes_a_heading(db, bring, name, first, second):
    bring(name, f"Fruit\n{first}\napples\n\nVegetables\n{second}\nleeks\n")
    assert list(current(db)) == ["N > Fruit\napples", "N > Vegetables\nleeks"]


# --- web pages

SENTENCES = [
    f"The {part} of the lighthouse was built of granite from the island, and has stood through every storm since then."
    for part in ("tower", "cellar", "stair", "gallery", "pier", "wall")
]
ARTICLE = "".join(f"<p>{sentence}</p>" for sentence in SENTENCES)


def links(*names):
    return "<ul>" + "".join(f"<li><a href='/{name}'>{name}</a></li>" for name in names) + "</ul>"


def wiki_page(article):
    return f"""<title>Light</title><body><nav>Home</nav><main>
    <header><h1>Light</h1><div id="languages"><input type="checkbox" role="button">
      <label aria-hidden="true">3 languages</label>{links("Deutsch", "Suomi", "Polski")}</div></header>
    <div id="content"><div class="text">{article}</div>
      <div id="catlinks">Categories: {links("Lighthouses", "Granite buildings")}</div></div></main>"""


def test_a_saved_article_comes_without_menus_and_categories_and_without_the_network(db, bring, monkeypatch):
    monkeypatch.setattr(socket.socket, "connect", None)
    monkeypatch.setattr(socket, "getaddrinfo", None)
    rest = "<h2>Facts<span class='mw-editsection'>[<a href=e>edit</a>]</span></h2><p>Tall.</p><pre>lamp --on</pre>"
    table = "<table><tr><th>Keeper</th></tr><tr><td><a href=a>Ada</a></td></tr></table>"
    report = bring("a.html", wiki_page(f"{ARTICLE}{rest}{table}<div class='also'>{links('Beacon')}</div>"))
    assert list(current(db))[:7] == [*(f"Light\n{sentence}" for sentence in SENTENCES), "Light > Facts\nTall."]
    assert texts(db)[7:] == ["```\nlamp --on\n```", "| Keeper |\n| --- |\n| Ada |", "Beacon"]
    assert any("menus" in what for what in report.skipped)


def test_a_short_article_of_a_site_loses_its_menus_too(db, bring):
    bring("a.html", wiki_page(f"<p>{SENTENCES[0]}</p>"))
    assert texts(db) == SENTENCES[:1]


@pytest.mark.parametrize(
    "page",
    [
        f"<div class='callout'><p>{SENTENCES[0]}</p></div><div class='list'>{links('Beacon')}</div>",
        f"<div>{ARTICLE}</div>{links('Beacon')}",
        f"<div>{ARTICLE}</div><div><a href=b>Beacon</a></div>",
        f"<nav>Home</nav><section id=a>{ARTICLE}</section><section id=b>{links('Beacon')}</section>",
        f"<table><tr class=a><td>{ARTICLE}</td></tr><tr class=b><td><a href=b>Beacon</a></td></tr></table>",
        f"<div class=text>{ARTICLE}</div><div class=byline>Written by the keeper of <a class=x href=b>Beacon</a></div>",
        f"<nav>Home</nav><div class=bookmarks>{links('Beacon')}</div>",
    ],
)
def test_links_that_belong_to_the_text_stay(db, bring, page):
    assert not bring("a.html", page).skipped
    assert "Beacon" in texts(db)[-1]


# --- Word

MATH = "http://schemas.openxmlformats.org/officeDocument/2006/math"


def run(text):
    return f"<r><t>{text}</t></r>"


def tag(name, *parts, **named):
    inside = "".join(parts) + "".join(f"<{part}>{run(text)}</{part}>" for part, text in named.items())
    return f"<{name}>{inside}</{name}>"


def with_equation(equation):
    return word(
        f"<p>{run('The angle is ')}<oMath xmlns='{MATH}'>{equation}</oMath>{run('.')}</p><p>{run('Go on.')}</p>"
    )


@pytest.mark.parametrize(
    ("equation", "text"),
    [
        (run("θ=") + tag("f", num="π", den="2"), "θ=π/2"),
        (tag("f", num="a+b", den="2c") + run("x"), "(a+b)/(2c) x"),
        (tag("sSup", e="x", sup="n+1") + run("+") + tag("sSub", e="y", sub="0"), "x^(n+1)+y_0"),
        (tag("rad", deg="", e="2") + run("+") + tag("rad", deg="3", e="x"), "√(2)+(x)^(1/3)"),
        (tag("nary", "<naryPr><chr val='∑'/></naryPr>", sub="i=1", sup="n", e="i"), "∑_(i=1)^n i"),
        (tag("func", tag("fName", run("sin")), tag("e", tag("d", e="x"))), "sin (x)"),
        (tag("m", tag("mr", tag("e", run("1")), e="0"), tag("mr", tag("e", run("0")), e="1")), "[1, 0; 0, 1]"),
        (run("1") + tag("del", run("2")) + tag("ins", run("3")), "13"),
    ],
)
def test_an_equation_keeps_its_text(db, bring, equation, text):
    bring("a.docx", with_equation(equation))
    assert texts(db) == [f"The angle is {text}.", "Go on."]


def test_fields_and_other_rare_runs_keep_their_text(db, bring):
    ruby = tag("r", tag("ruby", tag("rt", run("とうきょう")), tag("rubyBase", run("東京"))))
    body = run("Due ") + tag("fldSimple", run("3 May")) + "<r><cr/></r>" + tag("dir", run("in ")) + ruby
    bring("a.docx", word(tag("p", body)))
    assert texts(db) == ["Due 3 May\nin 東京"]


@pytest.mark.parametrize(
    ("part", "content", "kind"),
    [
        ("header1.xml", "<hdr><t>Draft for Ada</t></hdr>", "headers"),
        ("charts/chart1.xml", "<chart/>", "charts"),
        ("diagrams/data1.xml", "<model/>", "SmartArt"),
        ("footer1.xml", "<ftr><t>12</t></ftr>", None),
    ],
)
def test_what_a_word_file_loses_is_reported(bring, part, content, kind):
    file = io.BytesIO(word(tag("p", run("Text"))))
    with zipfile.ZipFile(file, "a") as archive:
        archive.writestr(f"word/{part}", content)
    assert [what.split()[0] for what in bring("a.docx", file.getvalue()).skipped] == ([kind] if kind else [])


# --- Claude's export


def chat(*messages):
    turns = [
        {"uuid": f"m{number}", "sender": sender, "text": text, "created_at": f"2024-07-01T10:0{number}:00Z"}
        for number, (sender, text) in enumerate(messages)
    ]
    return json.dumps([{"uuid": "c", "chat_messages": turns}])


@pytest.mark.parametrize(
    "reply",
    [
        "Sure.\n\n<antThinking>It is\nsubstantial.</antThinking>\n\nHere it is.",
        "Sure.\n\nHere <antthinking>Why?</antthinking> it is.",
        "<thinking>Hm.</thinking>\nSure.\n\nHere it is.\n<antThinking>It was stop",
        "<search_quality_reflection>Good.</search_quality_reflection>\n<search_quality_score>4</search_quality_score>"
        "\nSure.\n\nHere it is.",
    ],
)
def test_reasoning_in_a_reply_is_skipped_but_not_where_the_user_typed_it(db, bring, reply):
    report = bring("conversations.json", chat(("human", reply), ("assistant", reply)))
    assert list(current(db)) == [reply, "Sure.\n\nHere it is."]
    assert any("reasoning" in what for what in report.skipped)


@pytest.mark.parametrize(
    "reply",
    [
        "Use this prompt:\n```xml\n<thinking>Plan here.</thinking>\n```",
        "It goes between `<antThinking>` and `</antThinking>`.",
        "Ask for <thinking> and </thinking> tags.",
        '<antArtifact title="Prompt">\n<thinking>Plan here.</thinking>\n</antArtifact>',
    ],
)
def test_tags_that_a_reply_shows_to_the_user_stay(db, bring, reply):
    bring("conversations.json", chat(("assistant", reply)))
    assert list(current(db)) == [reply]


# --- importing again

MISREAD = {
    "Quotes.txt": (CLIPPINGS, f"{FORMATS}.notes.without_false_headings", lambda text: text, "page 1"),
    "a.html": (wiki_page(ARTICLE), "memoradb.documents.pages.remove_surroundings", lambda *_: False, "stair"),
    "a.docx": (with_equation(run("θ")), "memoradb.documents.word_parts.simplified", lambda _, part: part, "angle"),
    "conversations.json": (
        chat(("human", "Hi"), ("assistant", "<antThinking>Hm.</antThinking>Hello.")),
        f"{FORMATS}.claude._without_reasoning",
        lambda text: text,
        "Hello",
    ),
    "Links.md": (
        "Robin is at [https://a.example](https://a.example/@robin)\n\nAda is not.",
        "memoradb.memory.text.secrets._NAME_RULES",
        secrets._FORMER_LOGINS,
        "Robin",
    ),
}
"""A file, what makes this release read it as the last one did, and a word of one of its memories."""


@pytest.mark.parametrize("way", ["untouched", "forgotten", "erased"])
@pytest.mark.parametrize("name", MISREAD)
def test_importing_again_mends_what_was_misread_and_revives_nothing(db, bring, tmp_path, monkeypatch, name, way):
    content, target, former, marker = MISREAD[name]
    with monkeypatch.context() as earlier:
        earlier.setattr(target, former)
        bring(name, content)
    with memoradb.open(None) as fresh:
        import_source(fresh, tmp_path / name)
        right = set(current(fresh))
    assert set(current(db)) != right
    if way != "untouched":
        (id,) = (id for text, id in current(db).items() if marker in text)
        db.memory.erase(ids=[id]) if way == "erased" else db.memory.forget(id, "retract")
        right = {text for text in right if marker not in text}
    for _ in range(2):
        import_source(db, tmp_path / name)
        assert set(current(db)) == right
        assert db.execute("MATCH (m:Memory {status: 'active'}) RETURN count(m)").rows == [(len(right),)]
