"""The facts that planning relies on."""

from memoradb.memql.optimize import catalog
from memoradb.storage.view import OnlyTypes


def test_listing_all_types_makes_the_plan_depend_on_them(people):
    planning = people.catalog()
    types = planning.all_types()
    assert sorted(types) == ["IN", "R"]
    assert planning.facts == {OnlyTypes(types)}


def test_no_types_are_listed_without_facts_or_if_they_are_too_many(people, monkeypatch):
    assert catalog.PlanningCatalog(people.db.snapshot(), use_facts=False).all_types() == ()
    monkeypatch.setattr(catalog, "LISTED_TYPES_MAX", 1)
    assert people.catalog().all_types() == ()
