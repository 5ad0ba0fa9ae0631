"""The numbered turns are kept between reads. A text must not depend on what was read before."""

import pytest

from tests.memory.ranking.chats import FRIDAY, MONDAY, TUESDAY, chat, opened

QUESTION = "Where does the ledger keep its invoices?"
CHANGES = {
    "a later turn": lambda db: chat(db.memory, FRIDAY, "The ledger keeps its invoices in S3 now.", "Noted: S3."),
    "a hidden prompt": lambda db: db.execute("MATCH (m:Memory {speaker: 'user'}) SET m.excluded = 'private'"),
    "another time": lambda db: db.execute("MATCH (m:Memory) SET m.at = m.at - duration('P30D')"),
    "another part": lambda db: db.execute("MATCH (m:Memory {message: 'reply'}) SET m.message = 'narration'"),
    "a deleted reply": lambda db: db.execute("MATCH (m:Memory) WHERE m.content STARTS WITH 'I would' DETACH DELETE m"),
}


def context_after(change, earlier_reads):
    db, _ = opened()
    with db:
        chat(db.memory, MONDAY, "Where should the ledger keep invoices?", "I would use Redis.", "No, Postgres.", "OK.")
        chat(db.memory, TUESDAY, "The shop keeps its invoices on paper.", "Noted.", project="shop")
        for selection in earlier_reads:
            db.memory.context(QUESTION, **selection)
        change(db)
        return db.memory.context(QUESTION).text


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
@pytest.mark.parametrize("earlier_reads", [[{}, {}, {}], [{}, {"project": "shop"}]], ids=["same", "other selection"])
def test_earlier_reads_do_not_change_a_text(change, earlier_reads):
    assert context_after(change, earlier_reads) == context_after(change, [])
