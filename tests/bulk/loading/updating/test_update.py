"""What an update keeps, refuses and reports."""

import json
from pathlib import Path

import pytest

import memoradb
from memoradb import Imported, Updated
from memoradb.core.errors import (
    ArgumentError,
    ConfigurationError,
    MemoryLimitExceeded,
    QueryWarning,
    UniqueViolation,
    WriteConflict,
)
from tests.bulk.graph_content import content

BOSS = {"foreign_keys": "UNDER=P.boss:P"}


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(db, text, file="p.csv", **options):
    Path(file).write_text(text)
    return db.import_csv(nodes={"P": file}, **options)


def people(count, name="n"):
    return "id,name\n" + "".join(f"{number},{name}{number}\n" for number in range(count))


def rows(db):
    return db.execute("MATCH (p:P) RETURN properties(p) AS p ORDER BY p.id").column("p")


def refused(db, error, pattern, *arguments, **options):
    before = content(db), db.storage.position
    with pytest.raises(error, match=f"(?s){pattern}"):
        load(db, *arguments, **options)
    assert (content(db), db.storage.position) == before


# --- never twice


def test_the_same_source_adds_nothing_and_a_changed_one_is_refused_with_both_ways(db):
    load(db, people(2))
    assert load(db, people(2)) == Imported(0, 0)
    refused(db, ConfigurationError, "has changed.*update=True.*append=True", people(3))
    assert load(db, people(3), append=True).nodes == 3
    refused(db, ConfigurationError, "Several nodes `P` have the key '0'", people(3), update=True)


def test_a_change_that_keeps_the_size_of_a_large_file_is_noticed(db):
    text = "id,name\n" + "".join(f"{number},{'x' * 4_000}\n" for number in range(1_000))
    load(db, text)
    refused(db, ConfigurationError, "has changed", f"{text[:40_000]}y{text[40_001:]}")


def test_a_source_whose_elements_are_gone_is_loaded_again(db):
    load(db, people(2))
    db.execute("MATCH (p {id: 0}) DELETE p")
    refused(db, ConfigurationError, "some of its elements were deleted", people(2))
    db.execute("MATCH (p) DELETE p")
    assert load(db, people(2)).nodes == 2 and load(db, people(2)).nodes == 0


@pytest.mark.parametrize("text", [people(2), "town\nLund\nLund\n"])
def test_a_file_is_recognised_under_another_path_and_beside_other_files(db, text):
    load(db, text)
    refused(db, ConfigurationError, "imported before, as the source P=.*p.csv", text, "copy.csv")
    Path("q.csv").write_text("a\n1\n")
    with pytest.raises(ConfigurationError, match="imported before"):
        db.import_csv(nodes={"P": "p.csv", "Q": "q.csv"})


def test_keys_that_the_graph_has_under_that_label_are_refused(db):
    db.execute("CREATE (:P {id: 1}), (:Q {id: 0})")
    refused(db, ConfigurationError, "a node `P` whose `id` is '1'", people(2))
    assert load(db, people(1)).nodes == 1


def test_frames_are_only_added_and_leave_no_note(db):
    frame = pytest.importorskip("pyarrow").table({"id": [1, 2]})
    for _ in range(2):
        assert db.import_tables(nodes={"P": frame}).nodes == len(db.import_nodes("P", frame)) == 2
    assert len(rows(db)) == 8 and not db.storage.snapshot().notes


# --- what stays


def test_ids_history_and_the_feed_have_only_the_difference(db):
    load(db, "id,name,boss\n1,Ada,\n2,Bo,1\n3,Cy,1\n", **BOSS)
    night = db.execute("CALL db.changes(null) YIELD transaction RETURN max(transaction)").value()
    done = load(db, "id,name,boss\n4,Di,1\n2,Bob,1\n1,Ada,\n", update=True, **BOSS)
    assert done == Imported(1, 1, update=Updated(1, 1, 0, 1))
    feed = db.execute("CALL db.changes($n) YIELD kind, change, after, tool RETURN *", {"n": night + 1})
    assert sorted((row["kind"], row["change"]) for row in feed.to_dicts()) == [
        ("node", "changed"),
        ("node", "created"),
        ("node", "deleted"),
        ("relationship", "created"),
        ("relationship", "deleted"),
    ]
    assert set(feed.column("tool")) == {"import"} and {"name": "Bob"} in feed.column("after")
    past = db.execute(f"AS OF TRANSACTION {night} MATCH (p) RETURN p.name ORDER BY id(p)")
    assert past.column("p.name") == ["Ada", "Bo", "Cy"]


def test_a_parallel_relationship_keeps_its_own_properties_whichever_goes(db):
    Path("p.csv").write_text(people(2))

    def update(*amounts):
        Path("r.csv").write_text("source,target,amount\n" + "".join(f"0,1,{amount}\n" for amount in amounts))
        return db.import_csv(nodes={"P": "p.csv"}, relationships={"PAID": "r.csv"}, update=True)

    update(1, 2, 3, 3)
    db.execute("MATCH ()-[r]->() SET r.own = r.amount")
    assert update(9, 3, 2).update == Updated(changed_relationships=1, deleted_relationships=1)
    found = db.execute("MATCH ()-[r]->() RETURN r.amount, r.own ORDER BY r.amount")
    assert found.rows == [(2, 2), (3, 3), (9, 1)]


def test_other_sources_and_own_nodes_stay_under_the_same_label(db):
    load(db, "id,name\n1,Ada\n2,Bo\n")
    load(db, "id,name\n7,Gus\n", "other.csv")
    db.execute("CREATE (:P {id: 9})")
    load(db, "id,name\n1,Ada\n", update=True)
    assert [row["id"] for row in rows(db)] == [1, 7, 9]
    refused(db, ConfigurationError, "'7' comes from another source.*other.csv", "id,name\n7,x\n", update=True)


def test_a_label_from_a_column_follows_it(db):
    load(db, "id:ID,:LABEL\n1,A\n2,A\n")
    db.execute("MATCH (p {id: '1'}) SET p:Own")
    assert load(db, "id:ID,:LABEL\n1,B\n2,A\n", update=True).update == Updated(changed_nodes=1)
    assert set(db.execute("MATCH (p {id: '1'}) RETURN labels(p)").value()) == {"P", "B", "Own"}


def test_dated_files_are_one_source_by_their_name(db):
    load(db, people(3), "monday.csv", name="people")
    assert load(db, people(2), "tuesday.csv", name="people", update=True).update.deleted_nodes == 1


def test_a_first_update_adopts_by_key_and_deletes_nothing(db):
    db.execute("CREATE (a:P {id: 1, name: 'x', own: 1})<-[:UNDER]-(:P {id: 2, boss: 1}), (:P {id: 3})-[:UNDER]->(a)")
    done = load(db, "id,name,boss\n1,Ada,\n2,Bo,1\n", update=True, **BOSS)
    assert done == Imported(0, 0, update=Updated(changed_nodes=2)) and "now owns 2 nodes" in "".join(done.notes)
    assert load(db, "id,name,boss\n1,Ada,\n", update=True, **BOSS).update == Updated(0, 1, 0, 1)
    assert rows(db) == [{"id": 1, "name": "Ada", "own": 1}, {"id": 3}]


def test_a_file_of_changes_keeps_the_rest_and_moves_its_own_links(db):
    load(db, "id,name,age,boss\n1,Ada,5,\n2,Bo,6,1\n3,Cy,7,1\n4,Di,8,1\n", **BOSS)
    load(db, "id,name,boss\n2,Bob,3\n4,Di,\n5,Eve,1\n", update=True, keep_missing=True, **BOSS)
    assert db.execute("MATCH (a)-->(b) RETURN a.name, a.age, b.name ORDER BY a.id").rows == [
        ("Bob", 6, "Cy"),
        ("Cy", 7, "Ada"),
        ("Eve", None, "Ada"),
    ]
    load(db, "id,boss\n1,\n2,1\n", update=True, **BOSS)
    assert rows(db) == [{"id": 1}, {"id": 2, "boss": 1}]


def test_a_renamed_key_column_keeps_its_nodes(db):
    load(db, "id,name\n1,Ada\n")
    db.execute("MATCH (p) SET p.own = 1")
    assert load(db, "ID,name\n1,Ada\n", update=True) == Imported(0, 0, update=Updated(changed_nodes=1))
    assert load(db, "ID,name\n2,Ada\n", update=True, key="name") == Imported(0, 0, update=Updated(changed_nodes=1))
    assert rows(db) == [{"ID": 2, "name": "Ada", "own": 1}]


def test_a_renamed_label_is_followed_once_the_plan_has_it(db):
    load(db, people(20), name="people")
    db.execute("CALL apoc.refactor.rename.label('P', 'Person')")
    assert db.import_csv(nodes={"Person": "p.csv"}, name="people", update=True) == Imported(0, 0, update=Updated())


@pytest.mark.parametrize("form", ["jsonl", "graphml"])
def test_a_file_that_holds_a_graph_is_updated_by_its_stored_ids(db, form):
    export, read = (lambda source: getattr(source, f"export_{form}")("g")), getattr(db, f"import_{form}")
    with memoradb.open(None) as source, memoradb.open(None) as fresh:
        source.execute("CREATE (:A {x: 1})-[:R {w: 1}]->(:B {y: 1})-[:S]->(:A {x: 2})")
        export(source)
        with pytest.raises(ConfigurationError, match="id_property"):
            read("g", update=True)
        read("g", id_property="key")
        source.execute("MATCH (b:B)<-[r]-(), (a {x: 2}) SET b.y = 2, r.w = 2 DETACH DELETE a CREATE (b)-[:R]->(:C)")
        export(source)
        assert read("g", id_property="key", update=True) == Imported(1, 1, update=Updated(1, 1, 1, 1))
        getattr(fresh, f"import_{form}")("g", id_property="key")
        assert content(db) == content(fresh)


# --- guards


@pytest.mark.parametrize(
    ("before", "after", "is_refused"),
    [(20, 10, False), (21, 10, True), (200, 180, False), (200, 179, True), (3, 0, True)],
)
def test_losing_many_rows_needs_an_option(db, before, after, is_refused):
    load(db, people(before))
    if is_refused:
        refused(db, ConfigurationError, "would delete.*delete_many=True.*keep_missing=True", people(after), update=True)
        assert "warning: The " in "".join(load(db, people(after), update=True, dry_run=True).notes)
    assert load(db, people(after), update=True, delete_many=is_refused).update.deleted_nodes == before - after


def test_losing_many_relationships_needs_that_option_but_moving_them_does_not(db):
    def under(boss):
        return "id,boss\n0,\n1,0\n" + "".join(f"{number},{boss}\n" for number in range(2, 30))

    load(db, under(0), **BOSS)
    assert load(db, under(1), update=True, **BOSS).relationships == 28
    refused(db, ConfigurationError, "28 of the source's 29 relationships `UNDER`", under(""), update=True, **BOSS)


def test_own_links_are_deleted_only_with_their_option(db):
    load(db, people(2))
    db.execute("MATCH (p {id: 1}) CREATE (:Own)-[:LIKES]->(p)")
    refused(db, ConfigurationError, "1 relationship that.*delete_links", people(1), update=True, delete_many=True)
    assert load(db, people(1), update=True, delete_links=True).update == Updated(0, 1, 0, 1)


def test_a_dry_run_counts_the_edits_that_it_would_overwrite_and_the_vectors_that_go_stale(db):
    load(db, "id,name,age\n1,Ada,5\n2,Bo,6\n3,Cy,7\n")
    db.execute("MATCH (p) SET p.embedding = [0.5, 1.0], p.own = 1")
    db.execute("MATCH (p {id: 1}) SET p.age = 50")
    before = content(db)
    done = load(db, "id,name,age\n1,Ada,5\n2,Bob,6\n3,Cy,8\n", update=True, dry_run=True)
    assert done.update == Updated(changed_nodes=3, overwritten_edits=1, stale_vectors=1) and content(db) == before
    assert "1 edit of `age`" in "".join(done.notes) and "vector `embedding`" in "".join(done.notes)


@pytest.mark.parametrize(
    "options",
    [
        {"keep_missing": True},
        {"retype": "a"},
        {"update": True, "append": True},
        {"update": True, "keep_missing": True, "retype": "a"},
    ],
)
def test_an_option_that_could_have_no_effect_is_refused(db, options):
    refused(db, ConfigurationError, "update=True", people(1), **options)


# --- types


@pytest.mark.parametrize(
    ("first", "second", "value"),
    [
        ("007\n2,12", "13", "13"),
        ("1.5", "2", 2.0),
        ("1", "NA", None),
        ("21/03/2025", "04/03/2025", "2025-03-04"),
        ("$5", "$6", 6.0),
        ("", "7", 7),
    ],
)
def test_a_recorded_type_stays(db, first, second, value):
    load(db, f"id,v\n1,{first}\n")
    load(db, f"id,v\n1,{second}\n", update=True)
    found = rows(db)[0].get("v")
    assert (found, type(found)) == (value, type(value)) or str(found) == value == "2025-03-04"


@pytest.mark.parametrize(("text", "name"), [("id,v\n1,2.5\n", "v"), ("id,v\n1,x\n", "v"), ("id,v\nA1,2\n", "id")])
def test_a_value_that_does_not_fit_is_refused_with_the_way_to_change_the_type(db, text, name):
    load(db, "id,v\n1,2\n")
    refused(db, ArgumentError, f'`{name}` of `P` was imported as long.*retype="{name}"', text, update=True)
    load(db, text, update=True, retype=name)
    assert load(db, text, update=True) == Imported(0, 0, update=Updated())


def test_a_key_whose_type_changes_in_the_source_is_refused(db):
    def update(key, **options):
        Path("p.json").write_text(json.dumps([{"id": key, "v": key}]))
        return db.import_jsonl("p.json", key="id", update=True, **options)

    update(1)
    with pytest.raises(ArgumentError, match=r"(?is)key `id` of `P` is stored as.*integer.*string.*retype"):
        update("1")
    assert update("1", retype="id").update == Updated(changed_nodes=1) and rows(db) == [{"id": "1", "v": "1"}]


# --- bad input


@pytest.mark.parametrize("options", [{}, {"key": ":ROW"}])
def test_a_label_without_a_key_is_refused_with_the_way_to_name_one(db, options):
    load(db, "town,size\nLund,1\nYstad,1\n", **options)
    refused(db, ConfigurationError, "`P` store none.*key=", "town,size\nLund,2\n", update=True, **options)
    assert load(db, "town,size\nLund,2\n", update=True, key="town") == Imported(0, 0, update=Updated(1, 1))


def test_a_broken_constraint_leaves_the_graph_as_it_was_and_unique_values_may_swap(db):
    load(db, "id,name\n1,Ada\n2,Bo\n")
    db.execute("CREATE CONSTRAINT FOR (p:P) REQUIRE p.name IS UNIQUE")
    refused(db, UniqueViolation, "Ada", "id,name\n1,Ada\n2,Cy\n3,Ada\n", update=True)
    assert load(db, "id,name\n1,Bo\n2,Ada\n", update=True).update.changed_nodes == 2


def test_of_two_updates_at_once_one_wins(db):
    load(db, people(2))

    def meanwhile(*_):
        load(db, people(4), "later.csv", name=f"P={Path('p.csv').absolute()}", update=True)

    with pytest.raises(WriteConflict, match="Another import of this source"):
        load(db, people(3), update=True, progress=meanwhile)
    assert len(rows(db)) == 4


@pytest.mark.parametrize("update", [False, True])
def test_a_file_that_changes_while_it_is_read_is_refused(db, update):
    if update:
        load(db, people(2))
    before = content(db)
    with pytest.raises(ArgumentError, match=r"p\.csv was changed while it was read"):
        load(db, people(3), update=update, progress=lambda *_: Path("p.csv").write_text(people(4)))
    assert content(db) == before


def test_a_difference_is_committed_in_pieces_under_a_memory_limit_or_refused():
    with memoradb.open("db", memory_limit="11MB", durability="relaxed") as db:
        load(db, people(3_000, "a" * 900))
        position = db.storage.position
        assert load(db, people(3_000, "b" * 900), update=True).update.changed_nodes == 3_000
        assert db.storage.position > position + 1
        assert db.execute("MATCH (p) WHERE p.name STARTS WITH 'b' RETURN count(*)").value() == 3_000
        refused(db, MemoryLimitExceeded, "needs a memory_limit of at least", people(12_000, "c" * 900), update=True)


# --- single tables


def test_columns_update_on_request(db):
    first = db.import_nodes("P", {"id": [1, 2], "name": ["Ada", "Bo"]}, key="id")
    db.execute("MATCH (p) SET p.embedding = [0.5]")
    with pytest.warns(QueryWarning, match="vectors stay"):
        ids = db.import_nodes("P", {"id": [3, 2, 1], "name": ["Cy", "Bob", "Ada"]}, key="id", update=True)
    assert ids[1:] == first[::-1] and db.execute("MATCH (p {id: 3}) RETURN id(p)").value() == ids[0]
    for ends in ([2, 3], [2, 2], [2]):
        db.import_relationships("R", {"source": [1] * len(ends), "target": ends}, update=True)
        assert db.execute("MATCH ()-->(b) RETURN b.id ORDER BY b.id").column("b.id") == ends
    db.import_nodes("P", {"id": [1, 2]}, key="id", update=True)
    assert rows(db) == [{"id": 1, "embedding": [0.5]}, {"id": 2, "embedding": [0.5]}]


def test_a_single_file_is_loaded_once_and_can_be_updated(db):
    pandas = pytest.importorskip("pandas")
    pandas.DataFrame({"id": [1, 2]}).to_parquet("p.parquet")
    assert db.import_parquet("p.parquet", label="P") == 2
    with pytest.warns(QueryWarning, match="imported already"):
        assert db.import_parquet("p.parquet", label="P") == 0
    pandas.DataFrame({"id": [2, 3]}).to_parquet("p.parquet")
    with pytest.raises(ConfigurationError, match="update=True"):
        db.import_parquet("p.parquet", label="P")
    db.import_parquet("p.parquet", label="P", key="id", update=True)
    assert rows(db) == [{"id": 2}, {"id": 3}]


@pytest.mark.parametrize("other", [[], [{"id": 2, "x": 6}]])
def test_an_object_in_a_file_of_changes_is_a_whole_row(db, other):
    def update(objects, **options):
        Path("p.jsonl").write_text("\n".join(map(json.dumps, objects)))
        db.import_jsonl(nodes={"P": "p.jsonl"}, update=True, **options)

    update([{"id": number, "x": 5, "y": 1} for number in (1, 2, 3)])
    update([{"id": 1, "y": 2}, *other], keep_missing=True)
    assert rows(db)[::2] == [{"id": 1, "y": 2}, {"id": 3, "x": 5, "y": 1}]


def test_frames_of_one_type_between_other_labels_are_other_sources(db):
    for label in "PQ":
        db.import_nodes(label, {"id": [1, 2]}, key="id")
        db.import_relationships("IN", {"a": [1], "b": [2]}, source=f"a:{label}", target=(label, "id", "b"), update=True)
    assert db.execute("MATCH (a)-[:IN]->() RETURN labels(a)[0] AS a ORDER BY a").column("a") == ["P", "Q"]


@pytest.mark.parametrize(("before", "after"), [(["mon"], ["wed"]), (["mon", "tue"], ["mon", "tue", "wed"])])
def test_a_file_of_changes_overwrites_none_of_several_parallel_relationships(db, before, after):
    db.import_nodes("P", {"id": [1, 2]}, key="id")
    for days in (before, ["wed"], ["wed"]):
        links = {"a": [1] * len(days), "b": [2] * len(days), "day": days}
        db.import_relationships("IN", links, source="a", target="b", update=True, keep_missing=True)
    assert db.execute("MATCH ()-[r]->() RETURN r.day AS day ORDER BY day").column("day") == after


@pytest.mark.parametrize("keep_missing", [False, True])
def test_a_label_that_follows_the_name_of_a_dated_file_is_refused(db, keep_missing):
    for name in ("o-1.csv", "o-2.csv"):
        Path(name).write_text("id\n1\n")
    db.import_csv("o-1.csv", name="o", update=True)
    with pytest.raises(ConfigurationError, match='label="O1"'):
        db.import_csv("o-2.csv", name="o", update=True, keep_missing=keep_missing)
