"""The terminal's lists of topics and of their memories."""

import re

import pytest

import memoradb as package
from tests.cli.command import memoradb


@pytest.fixture
def printed(tmp_path):
    with package.open(tmp_path) as db:
        db.memory.store("The kiln is new", about=["pottery"])
        db.memory.store("I love pottery \x1b[2J", speaker="Ada \x1b[2J")
        db.memory.store("Pottery " + "takes time " * 100)
    return lambda *words: memoradb("memory", *words, "--data", tmp_path).stdout


def test_the_pages_of_a_topic_add_up_to_its_count(printed):
    first = printed("topic", "pottery", "--limit", "2")
    assert first.startswith("Memories: 3, from ")
    assert first.endswith("For 1 more, add --skip 2.\n")
    rest = printed("topic", "pottery", "--skip", "2")
    assert "--skip" not in rest
    texts = re.findall("^  (.*)", first + rest, re.MULTILINE)
    assert sorted(text.endswith("…") for text in texts) == [False, False, True]
    assert "\x1b" not in first + rest
    assert printed("topic", "sailing") == "No current memory is about that.\n"
    assert "all of these at once" in printed("topic", "pottery", "sailing")
    assert "This page is empty" in printed("topic", "pottery", "--skip", "3")


def test_a_list_of_topics_says_if_it_counts_only_tags(printed):
    assert re.search("pottery .* memories: 1\nOnly tags", printed("topics"))
    with_mentions = printed("topics", "--mentions")
    assert re.search("pottery .* memories: 3\n", with_mentions)
    assert "Only tags" not in with_mentions
