"""The history keeps from a model the values that the present denies it."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.origin import Origin
from memoradb.core.spaces import DEFAULT_SPACE, WITHHELD, Spaces
from memoradb.memql.options import Options


@pytest.mark.parametrize("is_model", [True, False])
@pytest.mark.parametrize(
    "query",
    ["CALL db.changes(0)", "MATCH (n:Note) CALL db.history(n) YIELD properties, reason RETURN properties, reason"],
)
def test_denied_values_and_the_reasons_that_may_tell_them_are_hidden_only_from_a_model(monkeypatch, query, is_model):
    with memoradb.open() as db:
        for text, reason in (
            ("CREATE (:Note {text: 'zebra'})", None),
            ("MATCH (n:Note) SET n.text = 'goat'", "okapi"),
            (f"MATCH (n:Note) SET n.text = 'sheep' CREATE (:Memory {{`{WITHHELD}`: true}})", "tapir"),
            ("MATCH (n:Note) SET n.text = 'cow'", "farm"),
        ):
            db.execute(text, options=Options(origin=Origin(reason=reason)))
        spaces = Spaces(hides_withheld=True) if is_model else Spaces.of([DEFAULT_SPACE])
        guard = type(db.storage.snapshot().guarded(spaces))
        monkeypatch.setattr(
            guard, "denies", lambda self, values, spaces: any(value in ("zebra", "okapi") for value in values.values())
        )
        shown = str(db.execute(query, options=Options(caller=Caller(spaces=spaces))).rows)
    assert all(word in shown for word in ("goat", "sheep", "farm"))
    assert [word in shown for word in ("zebra", "okapi", "tapir")] == [not is_model] * 3
