"""Release 0.8.0 gave a chatbot's user no speaker. Its messages and its erasures are recognised all the same."""

import json

import pytest

import memoradb
from memoradb.exchange.importing import import_source
from tests.exchange.exports import chat, said
from tests.released.running import RELEASE_0_8, release_process

TEXTS = (
    "Where is Malmö?",
    "In Sweden",
    "My locker is numbat",
    "Noted",
    "Do oaks float?",
    "They do",
    "And elms?",
    "Yes",
)
MESSAGES = "MATCH (m:Memory) RETURN m.content ORDER BY m.content"
IMPORT = "__import__('importlib').import_module('memoradb.exchange.importing').import_source(db, {!r}).exit_status"
FRACTIONS = {"whole seconds": ".000", "exact times": ".250", "no times": None}


def at(number, fraction):
    return fraction and f"2024-05-01T10:0{number}:00{fraction}Z"


def chatgpt(texts, fraction):
    conversation = chat("a", *texts)
    for number in range(len(texts)):
        conversation["mapping"][str(number + 1)]["message"]["create_time"] = at(number, fraction)
    return [conversation]


def claude(texts, fraction):
    messages = [
        said(str(number + 1), str(number), ("human", "assistant")[number % 2], text, created_at=at(number, fraction))
        for number, text in enumerate(texts)
    ]
    return [{"uuid": "c", "chat_messages": messages}]


def gemini(texts, fraction):
    turns = enumerate(zip(texts[::2], texts[1::2], strict=True))
    return [
        {
            "header": "Gemini Apps",
            "title": f"Prompted {prompt}",
            "time": at(number, fraction or ".000"),
            "safeHtmlItem": [{"html": f"<p>{reply}</p>"}],
        }
        for number, (prompt, reply) in turns
    ]


def letta(texts, fraction):
    messages = [
        {"role": ("user", "assistant")[number % 2], "content": text, "created_at": at(number, fraction)}
        for number, text in enumerate(texts)
    ]
    return {"agents": [{"name": "Sam", "messages": messages}], "blocks": []}


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """One process of the release, which opens each test's store by itself."""
    with release_process(RELEASE_0_8, tmp_path_factory.mktemp("release")) as evaluate:

        def run(store, *expressions):
            evaluate(f"globals().update(db=memoradb.open({str(store)!r}))")
            results = [evaluate(expression) for expression in expressions]
            evaluate("db.close()")
            return results[-1]

        yield run


def write(folder, export, texts, fraction):
    path = folder / "export.json"
    path.write_text(json.dumps(export(texts, fraction)))
    return str(path)


@pytest.mark.parametrize("fraction", FRACTIONS.values(), ids=FRACTIONS)
@pytest.mark.parametrize("export", [chatgpt, claude, gemini, letta])
def test_a_grown_export_adds_only_its_new_turn_to_a_store_of_the_release(old, tmp_path, export, fraction):
    path = write(tmp_path, export, TEXTS[:6], fraction)
    erase, read = "db.memory.erase(text='numbat').total", f"db.execute({MESSAGES!r}).column('m.content')"
    kept = old(tmp_path / "store", IMPORT.format(path), erase, read)
    assert len(kept) >= 4 and "numbat" not in str(kept)
    with memoradb.open(tmp_path / "store") as db:
        assert import_source(db, path).memories["added"] == 0
        import_source(db, write(tmp_path, export, TEXTS, fraction))
        assert db.execute(MESSAGES).column("m.content") == sorted([*kept, *TEXTS[6:]])
        assert [memory.content for memory in db.memory.recall("elms", speaker="user")] == ["And elms?"]
        assert db.execute("MATCH (s:Session) RETURN DISTINCT s.kind").value() == "chat"
