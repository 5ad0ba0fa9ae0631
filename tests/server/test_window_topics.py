"""The map of topics finds subjects in imports that name none."""

import memoradb
from memoradb.server.http.window_topics import topic_map


def names_in(db) -> list[str]:
    return [term["name"] for term in topic_map(db)["terms"]]


def test_words_of_one_conversation_are_joined_and_code_is_left_out() -> None:
    with memoradb.open() as db:
        assert topic_map(db) == {"terms": [], "links": []}
        for session, text in (("a", "The kiln needs a glaze"), ("b", "We took the ferry to Oslo `frobnicate`")):
            db.memory.store_all([{"content": f"{text}, {n}", "session": session, "about": "captured"} for n in "123"])
        names = names_in(db)
        links = {frozenset((names[first], names[second])) for first, second in topic_map(db)["links"]}
        assert {"kiln", "glaze", "ferry", "Oslo"} <= set(names) and not {"captured", "frobnicate"} & set(names)
        assert {"kiln", "glaze"} in links and {"kiln", "ferry"} not in links


def test_a_notes_title_is_no_topic_but_a_named_one_comes_first() -> None:
    with memoradb.open() as db:
        for number in range(3):
            text = f"Basic Guide > Steps\nFire the kiln {number} times"
            db.memory.store(text, session="notes/guide.md", key=f"import:{number}", about=["Basic Guide", "guide"])
        db.memory.store("Ines rows", about="Ines")
        names = names_in(db)
        assert names[:2] == ["Ines", "kiln"] and not {"basic", "guide", "Basic Guide", "steps"} & set(names)
