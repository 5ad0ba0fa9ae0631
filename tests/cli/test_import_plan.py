"""A plan of `memoradb import` can be shown, saved, edited and run."""

from pathlib import Path

import pytest

import memoradb as package
from memoradb.core.errors import ArgumentError
from tests.cli.command import memoradb


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MEMORADB_DATA", str(tmp_path / "own"))


def shop(column="customer_id"):
    Path("Bo's shop").mkdir()
    Path("Bo's shop/customers.csv").write_text("id;name\n1;Ana\n")
    Path("Bo's shop/my orders.csv").write_text('item;"{}"\ntea;1\ntea;1\nrice;NULL\n'.format(column.replace('"', '""')))
    Path("Bo's shop/datapackage.json").write_text('{"name": "shop", "resources": [{"path": "customers.csv"}]}')
    return memoradb("import", "Bo's shop", "--delimiter", ";", "--guess-links", "--save-plan", "plan.toml")


def edit(old, new, ending="\n", encoding="utf-8"):
    text = Path("plan.toml").read_text()
    assert old in text
    Path("plan.toml").write_bytes(text.replace(old, new).replace("\n", ending).encode(encoding))
    return 1 + text[: text.index(old)].count("\n")


@pytest.mark.parametrize("column", ["customer id", "Bo's customer id", 'the "$1" customer id', "a=b:\ncustomer id"])
def test_a_saved_plan_loads_nothing_until_it_is_run_and_then_indexes_the_keys(column):
    shown = shop(column).stdout
    assert "2  (:MyOrders)-[:HAS_" in shown and "4 nodes and 2 relationships" in shown
    assert not Path("graph.memoradb").exists()
    assert "4 nodes and 2 relationships" in memoradb("import", "plan.toml").stderr
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH (:MyOrders)-->(c) RETURN c.name").rows == [("Ana",), ("Ana",)]
        assert (["Customers"], ["id"]) in db.execute("SHOW INDEXES YIELD labelsOrTypes, properties").rows


@pytest.mark.parametrize(("ending", "encoding"), [("\r\n", "utf-8-sig"), ("\r\n", "utf-16")])
def test_an_edited_plan_runs_on_new_data_from_another_folder(ending, encoding, monkeypatch):
    shop()
    edit('"Customers"', '"Person"')
    edit('label = "MyOrders",', 'label = "MyOrders", types = {customer_id = "ignore"},', ending, encoding)
    Path("Bo's shop/customers.csv").write_text("name;id\nCy;2\nAna;1\n")
    Path("elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    assert memoradb("import", "../plan.toml").exit_code == 0
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH (o)-->(c:Person) RETURN DISTINCT keys(o), c.name").rows == [(["item"], "Ana")]


@pytest.mark.gate  # the import plan of `make test`
def test_a_plan_that_is_saved_in_another_folder_finds_its_files(db):
    Path("customers.csv").write_text("id,name\n1,Ana\n")
    Path("plans").mkdir()
    assert memoradb("import", "customers.csv", "--save-plan", "plans/plan.toml").exit_code == 0
    db.import_plan("plans/plan.toml")
    assert db.execute("MATCH (c:Customers) RETURN c.name").rows == [("Ana",)]
    assert '"../customers.csv"' in Path("plans/plan.toml").read_text()


@pytest.mark.parametrize("ending", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("old", "new", "fix"),
    [
        ('column = "customer_id"', 'column = "custmer_id"', "Did you mean `customer_id`?"),
        ("shop/customers.csv", "shop/custmers.csv", "Did you mean `customers.csv`?"),
        ("delimiter =", "delimeter =", "Did you mean `delimiter`?"),
        ('key = "id"', 'keys = "id"', "Did you mean `key`?"),
        ('to = "Customers"', 'to = "Customer"', "Did you mean `Customers`?"),
        ("shop/customers.csv", "shop\\customers.csv", "Write paths with /"),
        ('key = "id"', 'key = "id", types = {name = "txt"}', "Types are"),
        ('delimiter = ";"', 'dates = "sometimes"', "day-first"),
    ],
)
def test_an_error_names_its_line_and_the_likely_fix_and_loads_nothing(old, new, fix, ending, db):
    shop()
    line = edit(old, new, ending)
    with pytest.raises(ArgumentError) as error:
        db.import_plan("plan.toml")
    assert str(error.value).startswith(f"plan.toml:{line}: ") and fix in str(error.value)
    assert db.execute("MATCH (n) RETURN count(*)").value() == 0


@pytest.fixture
def db():
    with package.open(None) as db:
        yield db


def test_a_plan_is_never_replaced_and_takes_no_options():
    shop()
    assert "exists already" in str(memoradb("import", "Bo's shop", "--save-plan", "plan.toml").exception)
    assert "leave out --key" in memoradb("import", "plan.toml", "--key", "id").stderr


def test_the_files_of_neo4js_data_importer_give_their_labels_and_types():
    Path("so.nodes.User.csv").write_text("user_id,name\n1,Ana\n")
    Path("so.nodes.Question.csv").write_text("question_id,title\n1,Why\n")
    Path("so.relationships.COMMENTED_ON.csv").write_text("user_id,question_id\n1,1\n")
    assert "1  (:User)-[:COMMENTED_ON]->(:Question)" in memoradb("import", ".").stderr


def test_importing_again_adds_nothing_unless_it_is_asked_to():
    Path("nodes.csv").write_text("Id,Label\n0,Ana\n1,Bo\n")
    Path("edges.csv").write_text("Source,Target\n1,0\n")
    assert "imported already" not in memoradb("import", ".").stderr
    assert "imported already" in memoradb("import", ".").stderr
    assert "2 nodes and 1 relationship" in memoradb("import", ".", "--append").stderr
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH (:Nodes)-[:EDGES]->() RETURN count(*)").value() == 2


@pytest.mark.parametrize("users", [3, 9], ids=["all are ids of films too", "some are not"])
def test_tables_shaped_like_movielens_become_users_who_rate_films(users):
    films = range(1, 6)
    tables = {
        "movies": ["movieId,title,genres", *(f"{film},Film {film} (1995),Comedy|Drama" for film in films)],
        "links": ["movieId,imdbId,tmdbId", *(f"{film},011470{film},86{film}" for film in films)],
        "ratings": ["userId,movieId,rating,timestamp"],
        "tags": ["userId,movieId,tag,timestamp", "2,1,funny,1445714994", "2,1,long,1445714996", "3,4,sad,1445715000"],
    }
    for user in range(1, users + 1):
        tables["ratings"] += (f"{user},{film},3.5,964982703" for film in films)
    Path("ml").mkdir()
    for name, lines in tables.items():
        Path(f"ml/{name}.csv").write_text("\n".join(lines))
    again = memoradb("import", "ml", "--guess-links")
    assert again.exit_code == 0 and "start over" not in again.stderr
    with package.open("graph.memoradb") as db:
        rated = db.execute("MATCH (u:User)-[r:RATINGS]->(:Movies) RETURN count(DISTINCT u), sum(r.rating)")
        assert rated.rows == [(users, users * 5 * 3.5)]
        assert db.execute("MATCH (:User)-[:TAGS]->(:Movies)<--(:Links) RETURN count(*)").value() == 3
        assert db.execute("MATCH (u:User) RETURN count(*)").value() == users


def test_a_label_without_files_stores_its_values_in_its_key():
    shop()
    edit("nodes = [", 'nodes = [\n  {label = "Item", key = "name"},')
    edit("foreign_keys = [", 'foreign_keys = [\n  {type = "OF", from = "MyOrders", column = "item", to = "Item"},')
    assert memoradb("import", "plan.toml").exit_code == 0
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH ()-[:OF]->(i) RETURN i.name, count(*) ORDER BY i.name").rows == [
            ("rice", 1),
            ("tea", 2),
        ]
        assert (["Item"], ["name"]) in db.execute("SHOW INDEXES YIELD labelsOrTypes, properties").rows


def test_an_entry_that_is_there_twice_is_refused():
    shop()
    (link,) = (line for line in Path("plan.toml").read_text().splitlines() if "HAS_CUSTOMER" in line)
    line = edit(link, f"{link}\n{link}")
    assert f"plan.toml:{line + 1}: this repeats plan.toml:{line}." in str(memoradb("import", "plan.toml").exception)


@pytest.mark.parametrize("changed", ["plan", "file"])
def test_a_refused_import_can_be_corrected_and_run_again(changed):
    shop()
    wrong_type = 'orders.csv", types = {item = "long"}'  # it stops the import halfway
    edit('orders.csv"', wrong_type)
    assert "the import would stop" in memoradb("import", "plan.toml", "--dry-run").stdout
    assert memoradb("import", "plan.toml").exit_code == 1
    if changed == "plan":
        edit(wrong_type, 'orders.csv"')
    else:
        Path("Bo's shop/my orders.csv").write_text("item;customer_id\n7;1\n8;1\n")
    assert memoradb("import", "plan.toml").exit_code == 0
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH (n:Customers) RETURN count(n)").value() == 1


def test_a_corrected_plan_is_refused_until_it_is_an_update():
    shop()
    Path("Bo's shop/my orders.csv").write_text("item;customer_id\ntea;1\nrice;1\nsalt;\n")
    edit('label = "MyOrders"', 'label = "MyOrders", key = "item"')
    memoradb("import", "plan.toml")
    edit("HAS_CUSTOMER", "PLACED_BY")
    assert "--update" in memoradb("import", "plan.toml").exception.hint
    assert (
        "This would add 2 relationships, delete 2 rel"
        in memoradb("import", "plan.toml", "--update", "--dry-run").stdout
    )
    assert memoradb("import", "plan.toml", "--update").exit_code == 0
    with package.open("graph.memoradb") as db:
        assert db.execute("MATCH ()-[r]->() RETURN type(r), count(*), COUNT { () }").rows == [("PLACED_BY", 2, 4)]
