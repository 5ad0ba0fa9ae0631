"""On DuckDB, every text changes its case and becomes a number as it does in MemoraDB."""

import random

import memoradb
from memoradb.core.scalars.coercion import to_float, to_integer
from tests.memql.lower.judge import duck, exported

PIECES_OF_NUMBERS = (
    *"0179.eE-+_xpfDa \n\xa0\u0663\uff11\xdf",
    *("00", "0x", "0X", "0o", "0b", "e-", "e1", "NaN", "Infinity", "8000000000000000", str(2**63 - 1), str(2**63)),
)


def answers(folder, texts, expressions):
    with memoradb.open(None) as database:
        database.execute("UNWIND $texts AS text CREATE (:T {text: text})", {"texts": texts})
        schema = exported(database, folder)
    return duck().execute(schema, f"MATCH (n:T) WITH n.text AS t RETURN t, {expressions}").rows


def test_each_character_has_pythons_cases_and_is_trimmed_alike(tmp_path):
    texts = [chr(code) for code in (*range(0xD800), *range(0xE000, 0x20000))]
    for text, *found in answers(tmp_path, texts, "toLower(t), toUpper(t), trim(t)"):
        assert found == [text.lower(), text.upper(), text.strip()]


def test_a_sigma_is_final_where_python_says_so(tmp_path):
    rng = random.Random(1)
    texts = ["".join(rng.choices("\u03a3\u03a3a'. \xdf\u0130\u0301\u02b0\n", k=6)) for _ in range(2_000)]
    for text, found in answers(tmp_path, texts, "toLower(t)"):
        assert found == text.lower()


def test_a_text_gives_memoradbs_number_or_null(tmp_path):
    rng = random.Random(1)
    texts = ["".join(rng.choices(PIECES_OF_NUMBERS, k=rng.randint(0, 5))) for _ in range(20_000)]
    for text, *found in answers(tmp_path, texts, "toInteger(t), toFloat(t)"):
        assert repr(found) == repr([to_integer(text), to_float(text)]), text
