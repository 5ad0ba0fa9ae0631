"""The quick test of new messages lets through none that the exact comparison with the hidden memories finds."""

import random
from itertools import accumulate

import memoradb
from memoradb.memory.correcting import screening
from tests import campaigns

WORDS = [f"{a}{b}{c}o" for a in "bdfgklmnprst" for b in ("al", "en", "ir", "ok", "um") for c in "bdgkmp"]
WEIGHTS = list(accumulate(1 / rank for rank in range(2, len(WORDS) + 2)))
WITHHELD = "MATCH (m:Memory {hidden: true}) WHERE m.message IS NOT NULL RETURN m.content ORDER BY m.content"


def sentence(chance):
    words = chance.choices(WORDS, cum_weights=WEIGHTS, k=chance.randint(3, 10))
    return " ".join([*words, *chance.choice([[], [], [], ["Marlowe"], [str(chance.choice([2, 45, 8080]))]])])


def echo(chance, hidden):
    """Return a text with some words of a hidden one, alone or among other sentences."""
    kept = [word for word in chance.choice(hidden).split() if chance.random() < chance.choice([0.4, 0.7, 1])]
    sentences = [" ".join(kept) or "yes", *(sentence(chance) for _ in range(chance.choice([0, 0, 1, 30])))]
    return ". ".join(chance.sample(sentences, len(sentences)))


def withheld(seed):
    chance = random.Random(seed)
    with memoradb.open() as db:
        db.memory.add([{"role": "user", "content": sentence(chance)} for _ in range(600)], session="chat")
        hidden = [sentence(chance) for _ in range(6)]
        ids = [db.memory.store(text).id for text in hidden]
        db.memory.update(ids[0], sentence(chance))
        db.memory.forget(ids, "hide")
        for _ in range(50):
            texts = [echo(chance, hidden) if chance.random() < 0.25 else sentence(chance) for _ in range(2)]
            turn = [{"role": role, "content": text} for role, text in zip(("user", "assistant"), texts, strict=True)]
            db.memory.add(turn, session="chat")
        return db.execute(WITHHELD).rows


@campaigns.seeds(quick=1, long=1, soak=300)
def test_the_same_messages_are_withheld_with_and_without_it(monkeypatch, seeds):
    quick, spared = screening._surely_reveal_nothing, []
    for seed in seeds:
        monkeypatch.setattr(screening, "_surely_reveal_nothing", lambda *_: False)
        expected = withheld(seed)
        monkeypatch.setattr(
            screening, "_surely_reveal_nothing", lambda *given: spared.append(quick(*given)) or spared[-1]
        )
        assert expected and withheld(seed) == expected, seed
    assert any(spared)
