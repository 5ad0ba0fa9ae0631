"""What the stored glances rule out could never have been a pair."""

from itertools import product
from random import Random

from memoradb.memory.conflicts.changes import Certainty, is_answer_first, loose_certainty
from memoradb.memory.conflicts.outlines import glance_at, outline_of, terms_of
from memoradb.memory.conflicts.updates import outdates, signature_of, statement_of
from memoradb.memory.documents.fields import Said
from memoradb.memory.ranking.successors import _may_compete, _may_replace
from tests import campaigns

SUBJECTS = ("I", "Ada", "The shop", "My sister", "Paris", "Ada's dog", "We")
VERBS = (
    "likes|hates|does not like|lives in|moved to|opens at|opens on|is|painted|pays|paid|never eats|has a job at".split(
        "|"
    )
)
THINGS = (
    "tea|green tea|Rome|9|10|monday|friday|happy|unhappy|open|closed|5 euros|6 euros|rome and oslo|two pears".split("|")
)
ENDS = ("", "", " now", " at home", " in the red house", ". It is over", " from 3 to 4")


def sentences(chance):
    subject, verbs, end = chance.choice(SUBJECTS), chance.sample(VERBS, 2), chance.choice(ENDS)
    return [
        f"{subject} {chance.choice(verbs)} {chance.choice(THINGS)}{chance.choice((end, end, ''))}" for _ in range(8)
    ]


@campaigns.seeds(quick=60, soak=20_000)
def test_a_pair_that_is_ruled_out_early_is_no_pair(seeds):
    outdating = ruled_out = 0
    for seed in seeds:
        chance = Random(seed)
        texts = sentences(chance)
        asked = frozenset(terms_of(chance.choice(texts)))
        saids = [Said("user", (0, 0), False, False, glance_at(text, "user"), 0, text) for text in texts]
        for new, old in product(saids, repeat=2):
            statements = statement_of(new.text, "user"), statement_of(old.text, "user")
            if outdates(*statements):
                outdating += 1
                assert signature_of(statements[0]).may_compete(signature_of(statements[1])), (new.text, old.text)
                assert _may_replace([new], old)
                continue
            later, earlier = outline_of(new.text, "user"), outline_of(old.text, "user")
            found = loose_certainty(later, earlier, lambda _: 1)
            if found == Certainty.SURE and not new.glance.is_change and new.glance.has_number and old.glance.has_number:
                assert _may_replace([new], old), (new.text, old.text)
            if new.glance.is_plain:
                assert found <= Certainty.ALIKE and not (later.values or later.implied or later.former), new.text
                if found and not _may_compete(new, old, Certainty.ALIKE, asked):
                    ruled_out += 1
                    assert not is_answer_first(later, earlier, found, asked, lambda _: 1), (new.text, old.text)
    assert outdating and ruled_out
