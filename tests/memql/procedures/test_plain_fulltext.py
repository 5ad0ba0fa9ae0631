"""A full-text index without options answers as programs for Neo4j expect. All others keep their terms and scale."""

import shutil
from math import log

import pytest

import memoradb

NAMES = ["IT", "Will Smith", "tea lovers of the world", "tea"]
CREATE = "CREATE FULLTEXT INDEX b FOR (n:B) ON EACH [n.name] "
FILL = "UNWIND $names AS name CREATE (:B {name: name})"


def scores(db, text):
    found = db.execute(
        "CALL db.index.fulltext.queryNodes('b', $q) YIELD node, score RETURN node.name, score", {"q": text}
    )
    return dict(found.rows)


def lucene(length, mean_length, holding):
    """Score one occurrence as Lucene's BM25Similarity does."""
    return log(1 + (len(NAMES) - holding + 0.5) / (holding + 0.5)) / (1 + 1.2 * (0.25 + 0.75 * length / mean_length))


def check_plain(db):
    assert [list(scores(db, text)) for text in ("Will", "IT", "lover")] == [[NAMES[1]], [NAMES[0]], [NAMES[2]]]
    assert scores(db, "tea") == pytest.approx({"tea": lucene(1, 9 / 4, 2), NAMES[2]: lucene(5, 9 / 4, 2)})


def check_english(db, factor=2.2):
    assert scores(db, "Will IT") == {}
    assert scores(db, "lover") == pytest.approx({NAMES[2]: factor * lucene(3, 5 / 4, 1)})


@pytest.mark.parametrize(
    ("options", "check"),
    [
        ("", check_plain),
        ("OPTIONS {indexConfig: {}}", check_plain),
        ("OPTIONS {indexConfig: {`fulltext.eventually_consistent`: true}}", check_plain),
        ("OPTIONS {analyzer: 'english'}", check_english),  # also what earlier releases stored for no options
        ("OPTIONS {weights: {name: 1}}", check_english),
        ("OPTIONS {scale: 'lucene'}", lambda db: check_english(db, 1)),
    ],
)
def test_an_index_keeps_its_answers_wherever_it_is_copied(tmp_path, options, check):
    with memoradb.open(tmp_path / "data") as db:
        with db.begin() as transaction:
            transaction.execute(FILL, {"names": NAMES})
            transaction.execute(CREATE + options)
            check(transaction)
            transaction.commit()
        check(db)
        db.execute(CREATE.replace(" FOR", " IF NOT EXISTS FOR"))
        statement = db.execute("SHOW FULLTEXT INDEXES YIELD createStatement").value()
        # Nothing but the log has the index yet.
        shutil.copytree(tmp_path / "data", tmp_path / "killed", ignore=shutil.ignore_patterns("*.sock", "*lock*"))
        db.backup(tmp_path / "backup")
    backup = memoradb.Backup(tmp_path / "backup")
    backup.restore(tmp_path / "restored")
    for folder in ("data", "killed", "restored"):
        with memoradb.open(tmp_path / folder) as db:
            check(db)
    with memoradb.open(None) as db:
        db.execute(statement)
        db.execute(FILL, {"names": NAMES})
        check(db)


def test_the_parts_of_a_score_have_its_scale():
    with memoradb.open(None) as db:
        db.execute(CREATE)
        db.execute(FILL, {"names": NAMES})
        text = "MATCH (n:B) SEARCH n IN (FULLTEXT INDEX b FOR 'will' LIMIT 1) SCORE AS s, PARTS AS p RETURN s, p.will"
        assert db.execute(text).rows == [pytest.approx((lucene(2, 9 / 4, 1),) * 2)]


def test_an_unknown_scale_is_refused():
    with memoradb.open(None) as db, pytest.raises(memoradb.MemoraDBError, match="'lucene' or 'okapi', not 'neo4j'"):
        db.execute(CREATE + "OPTIONS {scale: 'neo4j'}")
