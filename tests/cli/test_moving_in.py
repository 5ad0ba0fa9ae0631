"""Moving in from mem0 and basic-memory."""

import pytest

from tests.cli.importing import bring, current, db, write

__all__ = ["db"]

ADA = {"id": "1", "memory": "Is allergic to peanuts", "user_id": "ada", "run_id": "monday"}
ADA |= {"agent_id": "chef", "metadata": {"ticket": 7}, "created_at": "2025-01-05T10:00:00+01:00"}
BO = {"id": "2", "memory": "Is allergic to penicillin", "user_id": "bo", "run_id": "monday"}
RELATION = {"source": "rex", "relationship": "eats", "destination": "kibble"}
SHAPES = {
    "one result": [{"results": [ADA, BO]}],
    "a list of results": [[{"results": [ADA]}, {"results": []}, {"results": [BO]}]],
    "results by user": [{"ada": {"results": [ADA]}, "bo": {"results": [BO]}}],
    "lists by user": [{"ada": [ADA], "bo": [BO]}],
    "a file for each": [{"results": [ADA]}, {"results": [BO]}],
}
COFFEE = """---
title: Coffee
type: note
permalink: kitchen/coffee
---
## Observations
- [preference] Light roasts #taste
- [method] Pour over
- [x] Buy filters
## Relations
- requires [[Grinder]] (burr)
- "goes with" [[Cake]]
- Ask [[Bo]] about beans
"""


def spaces(db):
    return sorted(db.execute("MATCH (m:Memory {status: 'active'}) RETURN coalesce(m.space, ''), m.content").rows)


@pytest.mark.parametrize("shape", SHAPES)
def test_each_user_of_mem0_gets_a_space(db, shape):
    files = [write(f"{number}.json", content) for number, content in enumerate(SHAPES[shape])]
    assert "a space" in bring(*files)
    assert spaces(db) == [("ada", ADA["memory"]), ("bo", BO["memory"])]
    (found,) = db.restricted("ada").memory.recall("allergic", session="monday", metadata={"agent_id": "chef"})
    assert found.metadata == {"ticket": 7, "agent_id": "chef", "mem0_id": "1"}
    assert "0 added" in bring(*files)


def test_a_user_who_came_in_alone_moves_when_there_are_several(db):
    assert "--space" in bring(write("all.json", [ADA]))
    assert spaces(db) == [("", ADA["memory"])]
    assert "1 moved" in bring(write("all.json", [ADA, BO]))
    assert spaces(db) == [("ada", ADA["memory"]), ("bo", BO["memory"])]


def test_a_named_space_takes_all_users_with_a_warning(db):
    assert "share the space" in bring(write("all.json", [ADA, BO]), "--space", "team")
    assert {space for space, _ in spaces(db)} == {"team"}


def test_a_relation_goes_to_its_user_or_stays_out(db):
    assert "user is unclear" in bring(write("a.json", {"results": [ADA, BO], "relations": [RELATION]}), status=3)
    assert "rex eats kibble" not in current(db)
    bring(write("a.json", [{"results": [ADA]}, {"results": [BO], "relations": [RELATION]}]))
    assert ("bo", "rex eats kibble") in spaces(db)


@pytest.mark.parametrize("last_day", ["2024-01-01", "2025-02-01"])
@pytest.mark.parametrize("times", [{}, {"created_at": None, "updated_at": None}])
def test_what_has_expired_in_mem0_is_not_recalled(db, last_day, times):
    bring(write("a.json", [ADA | times | {"expiration_date": last_day}]))
    assert db.memory.recall("allergic") == []


def test_observations_and_relations_of_basic_memory_keep_their_meaning(db):
    bring(write("Coffee.md", COFFEE))
    assert len(current(db)) == 6
    (preference,) = db.execute("MATCH (m:Memory:Preference) RETURN m.content").column("m.content")
    assert "Light roasts" in preference
    assert sorted((fact.predicate, fact.object) for fact in db.memory.facts("Coffee")) == [
        ("goes_with", "Cake"),
        ("requires", "Grinder"),
    ]
    assert "Pour over" in db.execute("MATCH (m:Memory)--(:Concept {name: 'method'}) RETURN m.content").rows[0][0]


def test_an_assistants_words_in_mem0_are_not_the_users(db):
    bring(write("a.json", [ADA | {"memory": "I suggest oolong", "role": "assistant"}]))
    (found,) = db.memory.recall("oolong")
    assert (found.speaker, found.source) == ("assistant", "llm_inference")
