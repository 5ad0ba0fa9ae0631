"""An update does not lose links because their guess, or the option for it, has changed."""

import pytest

import memoradb
from memoradb import ConfigurationError

LINK = "HAS_CUSTOMER=Orders.customer_id:Customers"
COUNT = "MATCH ()-[r:HAS_CUSTOMER]->() RETURN count(r)"


def write(folder, customers):
    (folder / "customers.csv").write_text("customer_id,name\nc1,Ada\nc2,Bo\n")
    orders = "".join(f"{number},{customer},5\n" for number, customer in enumerate(customers, 1))
    (folder / "orders.csv").write_text(f"order_id,customer_id,total\n{orders}")


@pytest.mark.parametrize("repeats", [1, 20])
@pytest.mark.parametrize(
    ("unknown", "guesses"),
    [(["c8", "c9"], True), (["x1", "x2", "x3"] * 10, True), ([], False)],
    ids=["some unknown values", "mostly unknown values", "the option is left out"],
)
def test_links_that_are_no_longer_guessed_stay(tmp_path, repeats, unknown, guesses):
    known = ["c1", "c1", "c2"] * repeats
    write(tmp_path, known)
    with memoradb.open() as db:
        db.import_csv(tmp_path, guess_links=True)
        write(tmp_path, known + unknown * repeats)
        with pytest.raises(ConfigurationError, match="makes no links `HAS_CUSTOMER`") as refused:
            db.import_csv(tmp_path, guess_links=guesses, update=True)
        assert (LINK if guesses else "the options of the first import") in refused.value.hint
        assert db.execute(COUNT).value() == len(known)
        db.import_csv(tmp_path, guess_links=guesses, foreign_keys=LINK, update=True)
        assert db.execute(COUNT).value() == len(known)
        assert db.execute("MATCH (o:Orders) RETURN count(o)").value() == len(known) + len(unknown) * repeats
        db.import_csv(tmp_path, update=True, delete_many=True)
        assert db.execute(COUNT).value() == 0


def test_a_plan_that_drops_a_few_links_is_followed(tmp_path):
    (shop := tmp_path / "shop").mkdir()
    write(shop, ["c1", "c1", "c2"])
    with memoradb.open() as db:
        db.import_csv(shop, guess_links=True, name="shop")
        db.import_csv(shop, key=["Orders=order_id", "Customers=customer_id"], save_plan=tmp_path / "unlinked.toml")
        db.import_plan(tmp_path / "unlinked.toml", name="shop", update=True)
        assert db.execute(COUNT).value() == 0
