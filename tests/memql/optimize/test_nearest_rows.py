"""A join whose sides are exchanged for the nearest rows still reads what its first MATCH would have read."""

import pytest

import memoradb

EARLIEST = "MATCH (b:Q) WHERE b.n < a.n WITH b, min(a.n) AS first"
LOOPS = memoradb.Options(disabled_rules=("range_join",))


@pytest.mark.parametrize(
    "text",
    [
        # A condition that may fail keeps the two patterns apart.
        f"""UNWIND range(1, 4) AS i
        CALL (i) {{ MATCH (a:Day) WHERE 1 / (a.total + 1) = 1 {EARLIEST}
                   WITH max(first) AS last MATCH (day:Day {{n: last}}) SET day.total = 1 RETURN last }}
        RETURN last""",
        f"""UNWIND range(1, 4) AS i
        CALL (i) {{ MATCH (a:Day) WHERE a.n / i > 20 {EARLIEST} RETURN sum(first) AS total }}
        RETURN total""",
    ],
    ids=["the subquery changes it", "it has an argument"],
)
def test_the_condition_of_the_first_pattern_is_evaluated_for_each_outer_row(text):
    answers = []
    for options in (memoradb.Options(), LOOPS):
        with memoradb.open(None) as db:
            db.execute("UNWIND range(0, 100) AS i CREATE (:Day {n: i, total: 0})")
            db.execute("UNWIND range(0, 1000) AS i CREATE (:Q {n: i / 10})")
            answers.append(db.execute(text, options=options).rows)
    assert answers[0] == answers[1]
    assert len(set(answers[0])) == 4
