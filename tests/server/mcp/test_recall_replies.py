"""A reply of recall spends its bytes on results, and has one note on what it lacks."""

import re
from datetime import timedelta

import pytest

import memoradb
from tests.memory.ranking.chats import MONDAY, chat
from tests.server.mcp.talking import call, talk
from tests.server.served import serve

QUESTION = "Which trails did I hike?"
FILLER = "The weather stayed mild and the valley was quiet. "


def recall_pages(tools, chats, **arguments):
    """Return the replies of a model that does what each note says."""
    replies = []

    async def work(client):
        page = arguments
        while True:
            replies.append(await call(client, "recall_memories", question=QUESTION, **page))
            if not (note := replies[-1].get("note")):
                return
            page = {name: int(number) for name, number in re.findall(r"`(skip|limit)` (\d+)", note)}
            assert note.count("Incomplete") == 1 and page["skip"] == replies[-1]["next_skip"]

    with serve(mcp=True, mcp_tools=tools) as served:
        with memoradb.connect(served.wire_url) as db:
            for number, texts in enumerate(chats):
                chat(db.memory, MONDAY + timedelta(hours=number), *texts)
        talk(served.mcp_url, work)
    return replies


def test_only_the_first_results_have_replies_that_neither_object_nor_match():
    answers = [("Lovely.", "Thanks."), ("Shall I log it as a run?", "No, as a walk."), ("I will not log that.",)]
    chats = [(f"I hiked trail {number}.", *answers[number % 3]) for number in range(10)]
    (reply,) = recall_pages("core", chats)
    for place, found in enumerate(reply["memories"]):
        said = tuple(found[name]["content"] for name in ("reply", "follow_up") if name in found)
        expected = answers[int(found["content"][-2]) % 3]
        assert said == (() if place >= 3 and expected == answers[0] else expected)


@pytest.mark.parametrize("tools", ["core", "all"])
def test_no_result_loses_its_room_to_a_reply_and_objections_stay(tools):
    filler = FILLER * 10
    chats = [(f"I hiked trail {number}. {filler}", f"Log it? {filler}", f"No. {filler}") for number in range(10)]
    (reply,) = recall_pages(tools, chats)
    assert len(reply["memories"]) == 10
    assert all(found["reply"] and found["follow_up"]["content"].startswith("No.") for found in reply["memories"])
    assert len(reply["memories"][0]["reply"]["content"]) > len(reply["memories"][-1]["reply"]["content"])


@pytest.mark.parametrize("limit", [10, 35, 100])
def test_one_count_has_what_lies_beyond_the_limit_and_what_does_not_fit(limit):
    chats = [(f"I hiked trail {number}. {FILLER * 10}",) for number in range(45)]
    replies = recall_pages("core", chats, limit=limit)
    lacking = len(chats)
    for reply in replies[:-1]:
        lacking -= len(reply["memories"])
        assert f"about {lacking} more" in reply["note"]
    assert len({found["id"] for reply in replies for found in reply["memories"]}) == len(chats)


def test_weak_matches_that_do_not_fit_make_no_reply_incomplete():
    chats = [("I hiked the ridge trail.",), *((f"Map {number} has a trail. {FILLER * 10}",) for number in range(40))]
    (reply,) = recall_pages("core", chats, limit=50)
    assert reply["next_skip"] == len(reply["memories"]) < len(chats)
