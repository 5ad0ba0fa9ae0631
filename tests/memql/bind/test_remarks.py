"""Notifications across graph changes and entry points; tests/golden/notifications covers their wording."""

from __future__ import annotations

import pytest

import memoradb
from memoradb.core.spans import Position, Span
from memoradb.memql.notifications import Notification, NotificationKind, Remark


def codes(database: memoradb.Database, text: str) -> list[str]:
    return [n.code.rpartition(".")[2] for n in database.execute(text).summary.notifications]


def test_a_name_that_comes_into_the_graph_is_known_from_then_on() -> None:
    with memoradb.open(None) as db:
        text = "MATCH (n:Robot {serial: 1})-[:SERVES]->(m) RETURN n"
        unknown = ["UnknownLabelWarning", "UnknownPropertyKeyWarning", "UnknownRelationshipTypeWarning"]
        assert sorted(codes(db, text)) == unknown
        db.execute("CREATE (:Robot)")
        assert sorted(codes(db, text)) == unknown[1:]
        db.execute("MATCH (n:Robot) SET n.serial = 1 CREATE (n)-[:SERVES]->(:Person)")
        assert codes(db, text) == []


@pytest.mark.parametrize(
    ("rest", "advice"),
    [
        ("(c:Customer)-[:BY]->(o:Order) RETURN c", "`BY` leads from `Order` to `Customer`, and never back"),
        ("(o:Order)<-[:BY]-(c:Customer) RETURN c", "Turn the arrow"),
        ("(o:Order) WHERE o.at >= date('1998-01-01') RETURN o", "Write localdatetime(date('1998-01-01'))"),
        ("(o:Order) WHERE o.paid = true RETURN o", "INTEGER values in `paid`"),
        ("(o:Order) WHERE o.paid = null RETURN o", "IS NULL"),
        ("(o:Order) RETURN o.at, count(*) ORDER BY 2 DESC", "sorts nothing"),
        ("(o:Order)-[:BY]->(:Customer)<-[:BY]-(:Order) WHERE o.at > localdatetime() RETURN o ORDER BY o.paid", None),
        ("(:Customer)-[:BY]-(o:Order) RETURN o", None),
    ],
)
def test_a_habit_that_gives_a_plausible_wrong_answer_is_remarked_on(rest, advice) -> None:
    with memoradb.open(None) as db:
        db.execute("CREATE (:Order {at: localdatetime('1998-02-01T00:00'), paid: 1})-[:BY]->(:Customer)")
        said = [n.description for n in db.execute(f"MATCH {rest}").summary.notifications]
    assert [advice in description for description in said] == [True] if advice else not said


def test_a_transaction_sees_its_own_names() -> None:
    with memoradb.open(None) as db, db.begin() as transaction:
        text = "MATCH (n:Robot) RETURN n"
        assert len(transaction.execute(text).summary.notifications) == 1
        transaction.execute("CREATE (:Robot)")
        assert len(transaction.execute(text).summary.notifications) == 0
        transaction.rollback()


def test_texts_that_share_a_plan_have_their_own_places() -> None:
    with memoradb.open(None) as db:
        places = []
        for text in ("MATCH (n {x: 1}) RETURN n", "MATCH (n\n{x: 2}) RETURN n"):
            (found,) = db.execute(text).summary.notifications
            assert found.position is not None
            places.append((found.position.line, found.position.column))
        assert places == [(1, 10), (2, 1)]


def test_a_notification_survives_the_wire() -> None:
    remark = Remark(NotificationKind.UNKNOWN_LABEL, "No node has it.", Span(3, 5), "X")
    for position in (Position(3, 1, 4), None):
        made = Notification.of(remark, position)
        assert Notification.from_dict(made.to_dict()) == made


def test_kinds_have_codes_of_their_own() -> None:
    kinds = [kind.value for kind in NotificationKind]
    assert len({k.code for k in kinds}) == len({k.gqlstatus for k in kinds}) == len(kinds)
    assert all(k.gqlstatus[:2] in ("01", "03") for k in kinds)
    assert all((k.gqlstatus[:2] == "01") == (k.severity == "WARNING") for k in kinds)
