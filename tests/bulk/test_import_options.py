"""The import methods agree on the options that they share."""

from dataclasses import fields
from inspect import signature

import pytest

from memoradb.bulk.import_options import ImportOptions
from memoradb.bulk.imports import Imports
from memoradb.bulk.loading.following import Following

DEFAULTS = {field.name: field.default for field in (*fields(ImportOptions), *fields(Following))} | {"name": None}
del DEFAULTS["following"]


@pytest.mark.parametrize(
    ("method", "lacking"),
    [("import_csv", set()), ("import_tables", set()), ("import_jsonl", {"array_delimiter"})],
)
def test_each_import_of_tables_takes_the_shared_options_with_their_defaults(method, lacking):
    parameters = signature(getattr(Imports, method)).parameters
    taken = {name: parameter.default for name, parameter in parameters.items() if name in DEFAULTS}
    assert taken == {name: default for name, default in DEFAULTS.items() if name not in lacking}


def test_the_plan_comes_before_the_notes(load):
    notes = load({"people": "id,city\n1,none\n2,Oslo\n", "pets": "id,name\n1,Rex\n"}, dry_run=True, vectors="x").notes
    assert "(:People)" in notes[0]
    assert "(:Pets)" in notes[1]
    assert any("has no effect" in note for note in notes[2:])
