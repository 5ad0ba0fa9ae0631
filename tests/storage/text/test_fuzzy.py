"""``word~`` finds the terms within one or two edits."""

import random
from functools import cache

import memoradb
from memoradb.storage.text.dictionaries import Vocabulary


@cache
def edits(a, b):
    if not (a and b):
        return len(a + b)
    ways = [edits(a[1:], b) + 1, edits(a, b[1:]) + 1, edits(a[1:], b[1:]) + (a[0] != b[0])]
    return min(*ways, edits(a[2:], b[2:]) + 1 if len(a) > 1 and a[:2] == b[1::-1] else 99)


def test_near_terms_are_those_of_the_definition():
    chance = random.Random(1)
    words = sorted({"".join(chance.choices("abé😀", k=chance.randint(1, 6))) for _ in range(150)})
    for word in words[::7]:
        for most in (1, 2):
            assert Vocabulary(words).near([word], most) == {w: edits(word, w) for w in words if edits(word, w) <= most}


def test_the_word_itself_comes_before_a_rare_misspelling():
    with memoradb.open(None) as db:
        db.execute("CREATE FULLTEXT INDEX i FOR (n:A) ON EACH [n.t]")
        db.execute("UNWIND ['Matrix one', 'Matrix two', 'Matirx three', 'Metro four'] AS t CREATE (:A {t: t})")

        def found(query):
            text = "CALL db.index.fulltext.queryNodes('i', $q) YIELD node RETURN node.t"
            return [row[0] for row in db.execute(text, {"q": query}).rows]

        assert found("matrix~1")[2:] == ["Matirx three"]
        assert found("matrx~1 AND tow~") == found("t:twoo~1^2") == ["Matrix two"]
        assert found("matrx~0") == found("matrx") == found("about ~5") == []
