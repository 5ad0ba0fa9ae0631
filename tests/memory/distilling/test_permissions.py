"""Whether a rule waits depends on what it declares, and not on the way in which a model writes it."""

import pytest

from memoradb.core.origin import MODEL_TOOL
from tests.memory.distilling.sessions import db, typed, work
from tests.memory.operations.clients import client

__all__ = ["db"]  # fixtures

PROMPT, OLD, NEW = "push it and open a draft", "Open pull requests as drafts", "Finished steps get pushed at once"


def briefing(db):
    return db.memory.briefing(current_project="/shop", branch="main").text


@pytest.mark.parametrize("permits", [True, False, None])
@pytest.mark.parametrize("way", ["typed", "untyped", "correct", "changed", "supersedes"])
def test_a_rule_is_in_force_only_if_it_declares_that_it_permits_nothing(db, way, permits):
    assistant, cited = client(db, "codex", MODEL_TOOL), typed(db, PROMPT)
    old = assistant.store(OLD, type="decision", project="/shop", based_on=cited, permits=False).id
    if way in ("correct", "changed"):
        written = assistant.update(old, NEW, mode=way, permits=permits)
    elif way == "supersedes":
        written = assistant.store(NEW, project="/shop", supersedes=old, permits=permits)
    else:
        kind = "preference" if way == "typed" else None
        written = assistant.store(NEW, type=kind, project="/shop", based_on=cited, permits=permits)
    if permits is not False:
        assert written.status == "pending" and "permits" in written.note
        assert OLD in briefing(db) and NEW not in briefing(db)
        db.memory.approve(written.id)
    assert NEW in briefing(db)


@pytest.mark.parametrize("permits", [True, False, None])
def test_a_distilled_fact_waits_if_it_declares_a_permission(db, model, permits):
    typed(db, PROMPT)
    model.answers = [[{"messages": [1], "quote": PROMPT, "text": NEW, "type": "decision", "permits": permits}]]
    work(db)
    assert (NEW in briefing(db)) == (not permits)


def test_other_calls_need_no_declaration(db):
    assistant, cited = client(db, "codex", MODEL_TOOL), typed(db, PROMPT)
    fact = assistant.store("The draft is number 7", type="fact", based_on=cited)
    assert assistant.update(fact.id, "The draft is number 8").status == "corrected"
    rule = db.memory.store(OLD, type="decision", based_on=cited)
    assert assistant.update(rule.id, importance="high").status == "corrected"
    assert db.memory.update(rule.id, NEW).status == "corrected"
