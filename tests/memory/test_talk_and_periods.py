"""What the review leaves out, and how far back the timeline counts."""

import memoradb


def test_new_lines_of_a_conversation_do_not_wait_for_review_unless_proposed():
    with memoradb.open() as db:
        db.memory.add([{"role": "user", "content": "That's the spirit! Bye!"}], session="chat")
        db.memory.store("See you soon", speaker="Ada", session="call")
        assert db.memory.review().total == 0
        db.memory.store("Ada may move to Rome", speaker="Ada", session="call", proposed=True)
        db.memory.store("The shop opens at nine", session="call")
        assert [case.kind for case in db.memory.review().cases] == ["proposal", "new"]
        for hour in (9, 10):
            db.memory.store(f"The ferry leaves at {hour}", speaker="Ada", session="call")
        assert db.memory.review().cases[0].kind == "contradiction"


def test_the_timeline_has_periods_that_reach_the_oldest_memory():
    with memoradb.open() as db:
        db.memory.store("Today")
        assert db.memory.timeline().periods == {}
        db.memory.store("Long ago", at="2001-02-03T10:00:00Z")
        found = db.memory.timeline()
        assert (sum(found.weeks.values()), sum(found.periods.values()), len(found.periods)) == (1, 2, 52)
