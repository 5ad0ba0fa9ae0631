from base64 import b64encode
from random import Random

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import Cancelled
from memoradb.memory.text.secrets import MARK, for_key, masked, stored_forms, without_repeats, without_secrets
from tests.memory.text.links import DOCUMENT, LINK


@pytest.mark.parametrize(
    ("text", "secret"),
    [
        *(("use %s.", prefix + "a1" * 18) for prefix in ("sk-proj-", "ghp_", "xoxb-", "AIza", "hf_", "sk_live_")),
        ("密钥是%s", "AKIA" + "A1" * 8),
        ("OPENAI_API_KEY=%s", "sk-" + "a1" * 20),
        ("DB_PASSWORD=%s", "swordfish"),
        ("AWS_SECRET_ACCESS_KEY=%s", "aB3xK9" * 3 + "/c4/D5!e6"),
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


@pytest.mark.parametrize(
    ("secret", "harmless"),
    [
        pytest.param("password: swordfish", "password: sardines", id="a word of nine letters"),
        pytest.param("xapp-0123456789", "xapp-012345678", id="the shortest token"),
        pytest.param("aB1" * 5 + "1" * 17, "aB1" * 6 + "1" * 22, id="changes of kind"),
        pytest.param("aB3" * 11, "aB" * 17, id="all three kinds"),
        pytest.param("x.org/?key=aaaaaaaa1a1a", "x.org/?key=aaaaaaa1a1a", id="an opaque part of twelve"),
        pytest.param("x.org/?key=aaaaaa1a1a1a", "x.org/?key=aaaaaaaaaa1a", id="letters after digits"),
        pytest.param("x.org/?key=aBaBaBaBaBa1", "x.org/?key=aBaBaBaBaB1", id="a random part of twelve"),
        pytest.param("x.org/?token=yes", "x.org/?token=true", id="a switch"),
        pytest.param("x.org/?token=yes", "x.org/?token=${TOKEN}", id="a reference"),
        pytest.param("A_TOKEN=https://x.org/v2", "token: https://x.org/v2", id="an address as the value"),
        pytest.param("token: https://x.org/a1b2c3d4e5f6", "token: https://x.org/v2", id="an opaque address"),
        pytest.param("xai-raises-6-billion-in-2024", "/xai-raises-6-billion-in-2024", id="an article"),
        pytest.param("token 8080?a=b&A_TOKEN=8080?a=b", "token:8080?a=b", id="a port"),
    ],
)
def test_each_rule_ends_where_it_should(secret, harmless):
    assert (without_secrets(secret)[1], without_secrets(harmless)) == (1, (harmless, 0))


@pytest.mark.parametrize(
    ("secrets", "text", "expected"),
    [
        (["abc123"], "xabc123y", f"x{MARK}y"),
        (["abc1234"], "abc1234", MARK),
        (["abc12"], "abc12", "abc12"),
        (["123456"], "123456 1234567", f"{MARK} 1234567"),
        (["12345"], "12345", "12345"),
        (["postgres"], "postgres", "postgres"),
        (["abc123", "abc123def"], "abc123def", MARK),
    ],
)
def test_a_repetition_is_masked_unless_the_secret_is_short_or_a_word(secrets, text, expected):
    assert without_repeats({"list": [text, 7]}, secrets) == {"list": [expected, 7]}


def test_a_key_of_a_map_reveals_its_value_or_says_that_it_is_a_name():
    long, id = "a1" * 200, "aB3xK9" * 7
    given = {"password": ["hunter2", long, MARK], "note": "hunter3", "token": "a1b2 and more", "name": id, "other": id}
    expected = given | {"password": [MARK] * 3, "other": MARK}
    assert (masked(given, found := []), found) == (expected, ["hunter2", long, id])


def test_an_encoded_address_is_kept_letter_for_letter_unless_it_has_a_secret():
    kept = "https://x.example/go?to=https%3a%2f%2fy.example%2f" + "aB3xK9" * 7
    assert without_secrets(kept) == (kept, 0)


def test_a_text_without_addresses_has_one_stored_form():
    assert stored_forms("Tea at five") == ["Tea at five"]
    login = "http://localhost:3000?email=ada@example.org"
    assert stored_forms(login) == [login, f"http://localhost:{MARK}@example.org"]


def test_masking_can_be_cancelled():
    previous = CURRENT.set(cancellation := Cancellation(ManualClock(), None))
    cancellation.cancel()
    try:
        with pytest.raises(Cancelled):
            without_secrets("The password is hunter2")
    finally:
        CURRENT.reset(previous)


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


SHORT = DOCUMENT[:22]
HEX = "9f3a" * 8
LOCATIONS = [
    f"https://safe.example/?url=https%3A%2F%2Fdocs.google.com%2Fdocument%2Fd%2F{DOCUMENT}%2Fedit",
    f"https://www.google.com/maps/d/viewer?mid={DOCUMENT}",
    "http://localhost:3000?email=ada@example.org",
    "https://example.org:8443/@ada",
    LINK,
    f"https://docs.google.com/spreadsheets/d/{DOCUMENT}/edit?usp=sharing#gid=0",
    f"docs.google.com/forms/d/e/{DOCUMENT}/viewform",
    f"https://drive.google.com/file/d/{DOCUMENT}/view?resourcekey=0-{SHORT}",
    f"https://drive.google.com/uc?export=download&id={DOCUMENT}",
    f"https://colab.research.google.com/drive/{DOCUMENT}#scrollTo=aB3xK9",
    f"https://mail.google.com/mail/u/0/#inbox/{DOCUMENT}",
    f"https://www.google.com/url?q={LINK}&sa=D",
    f"https://www.google.com/maps/@52.52,13.40,17z/data=!4m6!1s{DOCUMENT}",
    f"https://www.figma.com/file/{SHORT}/Q3?node-id=0-1",
    f"https://airtable.com/app{SHORT}/tbl{SHORT}/viw{SHORT}",
    f"open.spotify.com/playlist/{SHORT}?si={HEX[:16]}",
    f"www.youtube.com/channel/UC{SHORT}",
    f"https://www.youtube.com/watch?v=aB3xK9&amp;list=PL{DOCUMENT[:32]}",
    f"https://example.sharepoint.com/:x:/g/personal/ada_example_com/{DOCUMENT}?e=aB3xK9",
    f"https://www.dropbox.com/scl/fi/{HEX[:21]}/plan.pdf?rlkey={HEX[:25]}&dl=0",
    f"https://www.notion.so/Überblick-(neu)-{DOCUMENT}",
    f"https://example.com/w_100,h_100/{DOCUMENT}/a.jpg",
    f"https://github.com/ada/auth/commit/{HEX}",
    "https://github.com/ada/app/blob/main/src/hooks/useOAuth2Session.ts",
    "https://docs.github.com/en/webhooks/about-webhooks-for-repositories",
    "https://example.com/news/xai-raises-6-billion-in-2024?code=DE&key=title",
    f"http://wiki/pages/{DOCUMENT}",
    f"localhost:3000/d/{DOCUMENT}",
    f"10.0.0.7:8080/d/{DOCUMENT}",
    f"s3://reports/{DOCUMENT}/part-0.parquet",
    f"file:///d/{DOCUMENT}",
    f"/home/jörg/{DOCUMENT}/Plan",
    f"~/Downloads/{DOCUMENT}.pdf",
    f"../{DOCUMENT}/index",
    f"uploads/{DOCUMENT}.pdf",
    f"data/exports/{DOCUMENT}",
    rf"C:\Users\Ada\{DOCUMENT}\plan.xlsx",
]
SURROUNDINGS = ["%s", "See %s.", "[the plan](%s), too", "<%s|plan>", '<a href="%s">', "a,%s", "计划在%s。", "`%s`"]


@pytest.mark.parametrize("location", LOCATIONS)
def test_an_address_or_a_path_is_kept(location):
    for text in (around % location for around in SURROUNDINGS):
        assert without_secrets(text) == (text, 0)


LINKS = [
    "[https://a.example](https://a.example/@robin)",
    "[https://a.example](mailto:robin@a.example)",
    "[http://localhost:3000](http://localhost:3000/@vite/client)",
    "[http://intranet](http://intranet/@robin)",
    "<https://a.example|mailto:robin@a.example>",
    '<a href="https://a.example:8443">robin@a.example</a>',
    '{"site":"https://a.example","mail":"robin@a.example"}',
    "https://a.example,https://b.example/@robin",
    "https://a.example?q=from:robin@a.example",
]


@pytest.mark.parametrize("link", LINKS)
def test_a_link_with_an_at_sign_is_no_login(link):
    assert without_secrets(f"See {link}.") == (f"See {link}.", 0)


@pytest.mark.parametrize("password", ["hunter2", "2024,Abc", "a/b+c", "p@ss", "12?x", "a](b"])
@pytest.mark.parametrize("user", ["ada", "ada.l", "ada@a.example", "<user>", "o'neil", ""])
@pytest.mark.parametrize("around", ["%s", "[https://a.example](%s)", "https://a.example,%s"])
def test_a_password_is_masked_also_directly_after_another_address(around, user, password):
    address = around % f"https://{user}:%s@b.example/x"
    assert without_secrets(address % password) == (address % MARK, 1)


def test_an_erased_link_is_known_by_the_length_that_an_earlier_release_gave_it():
    assert "[https://a.example](https:[secret]@robin)" in stored_forms(LINKS[0])


def test_an_address_in_words_is_no_password():
    text = "Change your password: https://example.com/account\nGet a token: https://example.com/v2/settings"
    assert without_secrets(text) == (text, 0)


@pytest.mark.parametrize(
    ("address", "secret"),
    [
        ("https://ada:%s@example.com/d/" + DOCUMENT, "hunter2"),
        ("https://%s@o1.ingest.sentry.io/42", HEX),
        (LINK + "?access_token=%s&page=2", "abc123"),
        (LINK + "?q=%s&page=2", RANDOM),
        (LINK + "#%s", RANDOM),
        ("https://example.com/cb#id_token=%s&state=1", SHORT),
        ("https://example.com/cb?code=%s&state=1", SHORT),
        ("https://example.com/a?x=1&amp;key=%s", HEX),
        ("https://example.com/login?user=ada&password=%s&next=home", "sword&fish"),
        ("https://b.s3.amazonaws.com/a.pdf?X-Amz-Expires=60&X-Amz-Signature=%s", HEX),
        ("https://a.blob.core.windows.net/c/a.pdf?sv=2022-11-02&sig=%s&sp=r", "aB3%2BxK9%2FaB3xK9%3D"),
        ("https://example.zoom.us/j/123456789?pwd=%s", SHORT + ".1"),
        ("https://example.com/d/%s/edit", "ghp_" + "a1" * 18),
        ("https://example.com/d/%s", "sk-proj-" + "a1" * 18),
        ("https://example.com/open?id=%s", "eyJ" + "a1" * 8 + "." + "b2" * 8 + ".c3"),
        ("https://hooks.slack.com/services/%s", "T000/B000/" + "X" * 24),
        ("hooks.slack.com/triggers/%s", "T000/123/" + HEX),
        ("https://discord.com/api/webhooks/123456/%s", RANDOM),
        ("https://a.webhook.office.com/webhookb2/%s", f"{UUID}@{UUID}/IncomingWebhook/{HEX}/{UUID}"),
        ("https://hooks.zapier.com/hooks/catch/%s", "123456/abcdef/"),
        ("https://maker.ifttt.com/trigger/door/with/key/%s", SHORT),
        ("https://chat.example.com/hooks/%s", HEX),
        ("https://api.telegram.org/bot%s/getMe", "123456789:" + RANDOM),
        ("https://calendar.google.com/calendar/ical/ada/private-%s/basic.ics", HEX),
        ("https://eth-mainnet.g.alchemy.com/v2/%s", RANDOM),
        ("https://example.com/reset-password/%s", RANDOM),
        ("https://example.com/api-key/%s/usage", RANDOM),
        ("https://example.com/token/%s", "aB3/xK9+aB3xK9/a/B3xK9aB3xK9aB3x="),
        ("/run/secrets/%s", RANDOM),
        ("https://example.com/reset-password/%s", HEX),
        ("https://example.com/login/%s", UUID),
        ("https://mainnet.infura.io/v3/%s", HEX),
        ("smtp://ada@example.org:%s@smtp.example.org:587", "Winter2024"),
        ("postgres://app:%s@db.example.org/x", "Ab/9xQzz7"),
        ("https://x.example/go?to=https%3A%2F%2Fy.example%2F%3Fpassword%3D%s&a=1", "Winter2024"),
        (LINK + ",%s", RANDOM),
        (LINK + "密钥是%s", RANDOM),
        ("/usr/bin:%s", RANDOM),
        ("https://example.com/a/key=%s", RANDOM),
    ],
)
def test_a_secret_in_an_address_is_masked_and_the_rest_is_kept(address, secret):
    for text in (around % address for around in SURROUNDINGS):
        assert without_secrets(text.replace("%s", secret)) == (text.replace("%s", MARK), 1)
        assert without_secrets(text.replace("%s", MARK))[1] == 0


@pytest.mark.parametrize(
    "text",
    [
        "app:%s@tcp(db.example.org:3306)/shop",
        "jdbc:oracle:thin:scott/%s@db.example.org:1521/X",
        "curl -s -u ada:%s https://api.example.org",
        "mysql -h db.example.org -u root -p%s shop",
    ],
)
def test_a_password_beside_its_user_is_masked(text):
    assert without_secrets(text % "Qw3rty9") == (text % MARK, 1)


def test_a_masked_number_is_not_taken_out_of_longer_ones(db):
    texts = ["mysql://root:12345678@db/x", "Call +49 30 123456789, or log in with 12345678"]
    db.memory.add([{"role": "user", "content": text} for text in texts])
    assert db.memory.recall("call")[0].content == f"Call +49 30 123456789, or log in with {MARK}"


def test_a_key_in_base64_is_not_taken_for_a_path():
    random = Random(50)
    for _ in range(2000):
        key = b64encode(random.randbytes(30)).decode()
        for text in (key, "/" + key):
            assert without_secrets(text)[0] == for_key(text)


def test_texts_that_differ_only_in_a_link_are_two_memories(db):
    texts = [f"The plan is at {LINK}", f"The plan is at {LINK.replace('Qx7', 'Qy8')}"]
    assert [db.memory.store(text).masked for text in texts] == [None, None]
    db.memory.add(f"Or at {LINK}?sig={HEX}", session="s")
    assert {memory.content for memory in db.memory.recent()} == {*texts, f"Or at {LINK}?sig={MARK}"}


def test_a_message_that_was_erased_with_a_masked_link_stays_out(db, monkeypatch):
    messages = ["Hello there", f"The plan is at {LINK}", "Thank you"]
    with monkeypatch.context() as earlier:
        earlier.setattr("memoradb.memory.text.secrets._is_public", lambda _: False)
        db.memory.add(messages, session="s")
        db.memory.erase(text="The plan is")
    assert db.memory.add(messages, session="s").ids == []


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
