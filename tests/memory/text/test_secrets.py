import pytest

import memoradb
from memoradb.memory.text.secrets import MARK, for_key, without_secrets


@pytest.mark.parametrize(
    ("text", "secret"),
    [
        *(("use %s.", prefix + "a1" * 18) for prefix in ("sk-proj-", "ghp_", "xoxb-", "AIza", "hf_", "sk_live_")),
        ("密钥是%s", "AKIA" + "A1" * 8),
        ("OPENAI_API_KEY=%s", "sk-" + "a1" * 20),
        ("DB_PASSWORD=%s", "swordfish"),
        ("my password is %s", "swordfish"),
        ("The password for the router is %s, keep it", "hunter2"),
        ('{"api_key": %s}', '"two words"'),
        ("postgres://ada:%s@db/x", "p@ss"),
        ("Authorization: Bearer %s", "abcd" * 5),
        ("a\n%s\nb", "-----BEGIN RSA PRIVATE KEY-----\nabc\n-----END RSA PRIVATE KEY-----"),
        ("try %s", "aB3xK9" * 7),
    ],
)
def test_a_secret_is_replaced_and_counted_once(text, secret):
    assert without_secrets(text % secret) == (text % MARK, 1)
    assert without_secrets(text % MARK) == (text % MARK, 0)


def test_ordinary_text_is_kept():
    text = f"""commit {"9f3a" * 10}, id 123e4567-e89b-12d3-a456-426614174000, max_tokens=4096
    src/components/UserProfile2/AccountSettingsPage.tsx token = read_token2(path) API_KEY=$API_KEY
    The secret is patience. Use a password manager. http://localhost:8080/@ada"""
    assert without_secrets(text) == (text, 0)


UUID = "40a5d5bb-94b1-4bcf-a777-78163cc94fd3"
RANDOM = "aB3xK9" * 7


@pytest.mark.parametrize(
    ("text", "keyed"),
    [
        (f"on slave {UUID}-S0", f"on slave {MARK}"),
        (f"in /a/{UUID}-S0/b/{UUID}-0001", f"in {MARK}"),
        (f"https://m.example.com/images/M/{RANDOM}@._V1_SX300.jpg", f"https://m.example.{MARK}@._V1_SX300.jpg"),
        (f"![](https://example.com/{RANDOM}.png?w=2)", f"![](https://example.{MARK}.png?w=2)"),
    ],
)
def test_ids_and_addresses_of_pictures_are_kept_and_their_keys_stay(db, monkeypatch, text, keyed):
    assert (without_secrets(text), for_key(text)) == ((text, 0), keyed)
    with monkeypatch.context() as earlier:
        earlier.setattr("memoradb.memory.text.secrets._is_public", lambda _: False)
        assert db.memory.add(text, session="s").masked
    assert db.memory.add(text, session="s").known == 1


@pytest.mark.parametrize(
    "text",
    [
        f"{UUID}-{RANDOM}",
        f"token: {UUID}-S0",
        f"Key-{UUID}",
        f"https://example.com/webhooks/1/{RANDOM}",
        f"https://example.com/file/{RANDOM}/photo.jpg",
        f"https://example.com/a.jpg?sig={RANDOM}.jpg",
        f"https://example.com/private-{RANDOM}.ics",
    ],
)
def test_a_secret_beside_an_id_or_in_an_address_is_masked(text):
    assert without_secrets(text)[1] == 1


TOKEN = "ghp_" + "a1B2" * 9
TEXT = f"Deploy with {TOKEN}"


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def everything(db):
    rows = db.execute("MATCH (n) CALL db.history(n) YIELD after, reason RETURN after, reason").rows
    return str(rows)


def test_no_text_of_a_new_memory_keeps_a_secret(db):
    steps = [{"thought": TEXT, "tool": "sh", "arguments": {"env": [TOKEN], "password": "hunter2"}, "result": TEXT}]
    names = dict.fromkeys(("subject", "predicate", "object", "speaker", "about", "concepts"), TOKEN)
    stored = db.memory.store(TEXT, episode=TEXT, task=TEXT, reason=TEXT, steps=steps, **names)
    assert stored.masked == 2
    assert "a1b2" not in everything(db).lower() and "hunter2" not in everything(db)


@pytest.mark.parametrize("keeps", [False, True])
@pytest.mark.parametrize(
    "write",
    [
        lambda memory, ids, **how: memory.store(TEXT, **how),
        lambda memory, ids, **how: memory.store_all([{"content": "Hi"}, {"content": TEXT}], **how)[1],
        lambda memory, ids, **how: memory.update(ids[0], TEXT, **how),
        lambda memory, ids, **how: memory.update(ids[0], TEXT, mode="changed", **how),
        lambda memory, ids, **how: memory.approve(ids[0], TEXT, **how),
        lambda memory, ids, **how: memory.merge(ids, TEXT, **how),
    ],
)
def test_each_write_masks_and_says_so_unless_a_program_turns_that_off(db, write, keeps):
    ids = [db.memory.store(text).id for text in ("Ada rows", "Bo sings")]
    assert write(db.memory, ids, keep_secrets=keeps).masked == (None if keeps else 1)
    assert (TOKEN in everything(db)) == keeps


def test_ids_and_common_words_stay_beside_a_secret(db):
    id = "aB3dE5gH7jK9mN1pQ3sT5vW7yZ9bC1dE3f"
    db.memory.store("We use postgres://app:postgres@db", about=["postgres", id], speaker=id, session=id)
    (memory,) = db.memory.recent(session=id)
    assert (memory.content, memory.speaker, {*memory.about}) == (
        f"We use postgres://app:{MARK}@db",
        id,
        {"postgres", id},
    )
