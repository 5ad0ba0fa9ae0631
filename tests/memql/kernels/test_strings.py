"""String conditions under conversions, on long texts, and for lists of words, equal their scalar forms."""

import random

import pytest

import memoradb
from memoradb.memql.kernels import byte_search, compile, per_string
from memoradb.memql.session import Options

SCALAR = Options(kernels="never")
ENDS = ["", "", "", " ", "\n\t", " " * 12, "\u2003", "\xa0 ", "\x1c", "\x85", "\u201d"]
LETTERS = "abkAB \u212a\u0130\u03a3\xdf\u2019\0"
CONVERSIONS = [
    "toLower(#)",
    "toUpper(#)",
    "trim(#)",
    "toLower(trim(#))",
    "trim(toUpper(toString(#)))",
    "lower(upper(#))",
]


@pytest.fixture(scope="module")
def db(tmp_path_factory):
    chance = random.Random(1)

    def text(length):
        return chance.choice(ENDS) + "".join(chance.choices(LETTERS, k=chance.randint(0, length))) + chance.choice(ENDS)

    rows = [{"short": text(8), "long": text(8) + "x" * 300 + text(8)} if i % 9 else {} for i in range(900)]
    with memoradb.open(tmp_path_factory.mktemp("texts"), durability="relaxed") as database:
        with pytest.MonkeyPatch.context() as patch:  # so that the long texts leave their dictionary
            patch.setattr("memoradb.storage.properties.values.DISTINCT_MIN", 300)
            database.execute("UNWIND $rows AS row CREATE (n:Text) SET n = row", {"rows": rows})
            database.execute("CALL db.checkpoint()")
        yield database


def test_no_white_space_lies_beyond_the_table():
    assert not any(chr(code).isspace() for code in range(0x3001, 0x110000))
    assert len(byte_search._OTHER_SPACES) == sum(chr(code).isspace() for code in range(0x80, 0x3001))


@pytest.mark.parametrize("key", ["short", "long"])
@pytest.mark.parametrize("conversion", CONVERSIONS)
def test_conditions_under_conversions_equal_their_scalar_forms(db, key, conversion):
    subject = conversion.replace("#", f"n.{key}")
    tests = ", ".join(f"{subject} {operator} $w" for operator in ("CONTAINS", "STARTS WITH", "ENDS WITH", "="))
    text = f"MATCH (n:Text) RETURN {tests}, {subject} =~ '(?s).*[aA][bB].*', size({subject}), {subject}"
    for word in ("", "a", "K", "k", "b ", "SS", "\u03c2", "a\u2019"):
        assert db.execute(text, {"w": word}).rows == db.execute(text, {"w": word}, options=SCALAR).rows, word
    text = f"MATCH (n:Text) RETURN {subject} AS s ORDER BY s LIMIT 9"
    assert db.execute(text).rows == db.execute(text, options=SCALAR).rows


@pytest.mark.parametrize("words", [["ab", "kb"], ["a", None, "a"], []])
@pytest.mark.parametrize("subject", ["toLower(n.short)", "toLower(trim(toString(n.long)))"])
@pytest.mark.parametrize(
    "text",
    [
        "MATCH (n:Text) RETURN any(w IN $words WHERE # CONTAINS w)",
        "MATCH (n:Text) RETURN single(w IN $words WHERE # CONTAINS toLower(w))",
        "MATCH (n:Text) RETURN [w IN $words WHERE # CONTAINS w]",
        "UNWIND $words AS w MATCH (n:Text) RETURN # CONTAINS w",
    ],
)
def test_a_list_of_words_costs_no_call_for_each_row(db, monkeypatch, text, subject, words):
    text = text.replace("#", subject)
    expected = db.execute(text, {"words": words}, options=SCALAR).rows
    calls, scalar = [], compile.apply_scalar

    def counting(function, columns, length, context):
        is_null = any(type(column) is compile.ConstantColumn and column.value is None for column in columns)
        if function.name == "CONTAINS" and not is_null:
            calls.append(length)
        return scalar(function, columns, length, context)

    monkeypatch.setattr(compile, "apply_scalar", counting)
    assert db.execute(text, {"words": words}).rows == expected
    assert sum(calls) < 64


def test_long_texts_are_searched_without_changing_their_case(db, monkeypatch):
    text = "MATCH (n:Text) WHERE toLower(n.long) CONTAINS 'bab' RETURN count(*)"
    expected = db.execute(text, options=SCALAR).rows
    monkeypatch.setattr(per_string.Conversion, "of", None)
    monkeypatch.setattr(compile, "apply_scalar", None)
    assert db.execute(text).rows == expected
