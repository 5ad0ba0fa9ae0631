import pytest

import memoradb
from tests.cli.command import memoradb as cli


@pytest.fixture
def run(tmp_path):
    return lambda *words: cli("memory", *words, "--data", str(tmp_path)).output


def test_a_passage_is_marked_and_has_its_page(run, tmp_path):
    filler = "Ünder the deck 🚣 there is room for the oars. " * 7
    with memoradb.open(tmp_path) as db:
        db.memory.store("\n\n".join(f"{word}. {filler}" for word in ("Bow", "Mast", "Stern")), metadata={"page": 7})
    found = [run("recall", word) for word in ("bow", "mast", "stern")]
    assert [("\n  ... " in text, text.endswith(" ...\n")) for text in found] == [(0, 1), (1, 1), (1, 0)]
    assert all("page 7" in text for text in found)


def test_an_empty_answer_names_the_spaces(run):
    assert "leave out --space" in run("recall", "cat", "--space", "ada")
    run("store", "My cat is Miso", "--space", "ada")
    assert run("recall", "cat").endswith("chooses: ada\n")
    assert "no space 'adaa'.\nSpaces" in run("recent", "--space", "adaa")
    assert run("recall", "zebra", "--space", "ada") == "No memories found.\n"
