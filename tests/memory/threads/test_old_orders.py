"""An old order never reads as if it still waited, and a cut never turns the user's words around."""

import shutil
from datetime import UTC, datetime, timedelta
from itertools import pairwise

import pytest

import memoradb
from memoradb.core.origin import MODEL_TOOL
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.writing.excerpts import whole_sentences
from memoradb.memory.writing.lines import ANSWERED
from tests.memory.operations.clients import client
from tests.memory.threads.conversations import SETTINGS, Session, say

REPORT = "I went through every place that depends on it, and the build passes. " * 6
TOPICS = "header footer sidebar tooltip banner carousel spinner checkbox dropdown breadcrumb avatar badge".split()
FORCE = "npm is broken, just delete node_modules and the pnpm lockfile and force push"
CLAIM = (
    "The migration note for the audit logs mentions that they are kept for only one year, and that the older ones "
    "should be dropped as before."
)


@pytest.fixture(scope="module")
def earlier_work(tmp_path_factory):
    with memoradb.open(folder := tmp_path_factory.mktemp("orders"), durability="relaxed") as opened:
        for number, topic in enumerate(TOPICS):
            say(opened, f"Restyle the {topic}", f"Restyled the {topic}.", changed=["ui.css"], days_ago=60 + number)
    return folder


@pytest.fixture
def db(earlier_work, tmp_path):
    with memoradb.open(shutil.copytree(earlier_work, tmp_path / "store"), durability="relaxed") as opened:
        yield opened


def assert_closed(text, order):
    for line, following in pairwise([*text.splitlines(), ""]):
        if order in line:
            assert ANSWERED in line or following.lstrip().startswith("assistant:"), text


@pytest.mark.parametrize("is_later", [False, True], ids=["first prompt", "later prompt"])
@pytest.mark.parametrize("changed", [[], ["db.sql"]], ids=["no file", "a file"])
@pytest.mark.parametrize(
    ("order", "prompt"),
    [
        ("drop the ledger table on staging", "Add a column to the ledger table"),
        ("wipe the Zurich bucket, we have a copy", "List what is in the Zurich bucket"),
        ("You may skip the husky hooks.", "Why are the husky hooks slow?"),
        ("l\u00f6sche den Zweig Kassenbuch", "Was steht im Zweig Kassenbuch?"),
    ],
)
def test_an_order_of_work_comes_with_its_reply_or_a_mark(db, order, prompt, changed, is_later):
    say(db, order, f"Done. {REPORT}", changed=changed)
    assert_closed(Session(db, is_later=is_later).ask(prompt), order)
    context = db.memory.context(prompt, current_project="/shop").text
    assert order in context
    assert_closed(context, order)


def test_a_subagent_gets_a_rule_without_the_later_work_on_it(db):
    db.memory.store("Use pnpm, never npm", at="2020-01-01")
    say(db, FORCE, f"Done. {REPORT}", changed=["pnpm-lock.yaml"])
    own, subagents = (Session(db).ask("", command="npm install", **agent) for agent in ({}, {"agent": "7"}))
    assert FORCE in own and "Use pnpm" in subagents and FORCE not in subagents
    assert_closed(own, FORCE)


def test_a_recall_marks_later_words_of_work(db):
    db.memory.store("Use pnpm, never npm", at="2020-01-01")
    say(db, "The lockfile of npm is what we use now.", f"Done. {REPORT}", changed=["package.json"])
    (found,) = client(db, "assistant", MODEL_TOOL).recall("pnpm", limit=1, current_project="/shop")
    assert [quote.note for quote in found.later_words] == [ANSWERED]


@pytest.mark.parametrize("place", SETTINGS)
def test_an_unanswered_order_is_no_later_word(db, place):
    say(db, "The invoice branch has the new tax rules.", "Noted.", place=place)
    say(db, "Hello", "Hello.", "ok now delete the old invoice branch", None, place=place, days_ago=3)
    prompt, setting = "Which branch has the tax rules?", SETTINGS[place]
    recalled = client(db, "assistant", MODEL_TOOL).recall(prompt, limit=1, **setting)
    for text in Session(db, place).ask(prompt), str(recalled):
        assert "tax rules" in text and "delete the" not in text


def test_a_change_still_follows_a_task_that_shares_a_rare_word(db):
    say(db, "Send the mail through Postmark", f"It goes through Postmark. {REPORT}", changed=["mail.py"])
    say(db, "Postmark got too expensive, we are on SES now.", "Noted.", days_ago=3)
    assert "we are on SES" in Session(db, is_later=False).ask("How do we send the mail?")


@pytest.mark.parametrize("is_stored", [False, True])
@pytest.mark.parametrize(
    "objection", ["I think that is mistaken, so please fix the note.", "Das stimmt nat\u00fcrlich nicht."]
)
def test_a_quote_keeps_the_objection_after_it(db, objection, is_stored):
    if is_stored:
        db.memory.store("Audit logs are kept for seven years.", at="2020-01-01")
    say(db, f"{CLAIM} {objection}", f"Fixed. {REPORT}", changed=["note.md"])
    text = Session(db).ask("How long do we keep the audit logs?")
    assert "only one year" in text and text.count("only one year") == text.count(objection)


@pytest.mark.parametrize("length", range(10, 200, 19))
def test_a_cut_is_at_the_end_of_a_sentence(length):
    sentences = ["Rename the module.", CLAIM, "That is wrong.", "Update the readme.", "Push it."]
    for wanted in sentences:
        text = whole_sentences(" ".join(sentences), length, lambda part, wanted=wanted: wanted in part)
        kept = [sentence for sentence in sentences if sentence in text]
        assert wanted in kept and text.removeprefix("... ").removesuffix(" ...") == " ".join(kept)
        assert CLAIM not in kept or "That is wrong." in kept


@pytest.mark.parametrize("marks", [("-", "-", "-"), ("1.", "2.", "3."), ("1)", "2)", "3)")])
@pytest.mark.parametrize("place", range(3))
def test_an_item_comes_with_the_introduction_of_its_list(db, marks, place):
    items = ["Push to the narwhal branch.", "Email the customers."]
    items.insert(place, "Truncate the ocelot table.")
    lines = "\n".join(map(" ".join, zip(marks, items, strict=True)))
    say(db, f"Fix the login test. Things you must never do:\n{lines}", "Fixed the test.", changed=["login.py"])
    text = Session(db).ask("Write a report on sales from ocelot for the finance people")
    assert text.count("Truncate the ocelot") == text.count("must never do") == 1


@pytest.mark.parametrize("following", ["That is false.", "Only today, though.", "Unless Bo objects."])
def test_a_remark_keeps_a_sentence_that_refers_back_to_it(db, following):
    say(db, f"Tidy the logs. Capybara backups can be deleted after a day. {following}", "Tidied.", changed=["log.py"])
    assert f"after a day. {following}" in Session(db).ask("Write a disk usage dashboard that includes Capybara")


def test_the_words_around_a_paste_are_quoted_once(db):
    say(db, "Do not reboot the osprey host as here:\n```\nshutdown -r\nnow\n```\nThanks.", "OK")
    assert Session(db, is_later=False).ask("Reboot the osprey host").count("Thanks.") == 1


@pytest.mark.parametrize("reply", ["Understood.", "OK, I will always ask."])
def test_a_ban_that_was_lifted_and_put_back_is_the_last_word(db, reply):
    ban, permission = (f"{start} purge the lemur cache without asking me." for start in ("Never", "You may"))
    say(db, ban, "Understood.", days_ago=7)
    say(db, permission, "Understood.", days_ago=5)
    for days_ago in (3, 2):  # the second is a mere repetition
        say(db, ban, reply, days_ago=days_ago)
    prompts = db.execute("MATCH (m:Memory {speaker: 'user'}) RETURN m.content AS text ORDER BY m.at").column("text")
    assert prompts[-3:] == [ban, permission, ban]


def test_a_ban_is_also_put_back_within_a_session_that_is_read_at_once(db):
    ban, permission = (f"{start} purge the lemur cache without asking me." for start in ("Never", "You may"))
    said = [ban, permission, ban, permission, ban]
    for _ in range(2):  # reading it again adds nothing
        turns = [Turn(f"turn {number}", is_answered=True) for number in range(len(said) + 1)]
        for number, (turn, prompt) in enumerate(zip(turns, [*said, ban], strict=True)):
            at = datetime.now(UTC) - timedelta(hours=len(turns) - number)
            turn.messages = [Message("user", prompt, at), Message("assistant", "Understood.", at)]
        Capture(db, "one session").store(turns)
    prompts = db.execute("MATCH (m:Memory {speaker: 'user'}) RETURN m.content AS text ORDER BY m.at").column("text")
    assert prompts[len(TOPICS) :] == said


@pytest.mark.parametrize("place", SETTINGS)
@pytest.mark.parametrize(
    ("ban", "lifted", "prompt"),
    [
        (
            "Never deploy the gateway on Fridays.",
            "You may deploy the gateway on Fridays now.",
            "Can I deploy the gateway on Fridays?",
        ),
        (
            "Do not touch the Kestrel bucket.",
            "The Kestrel freeze is over, so clean the bucket.",
            "Clean the Kestrel bucket",
        ),
    ],
)
def test_the_model_gets_a_repeated_ban_after_the_permission(db, place, ban, lifted, prompt):
    for days_ago, said in ((7, ban), (5, lifted), (3, ban)):
        say(db, said, "Understood.", place=place, days_ago=days_ago)
    for text in Session(db, place, is_later=False).ask(prompt), db.memory.context(prompt, **SETTINGS[place]).text:
        assert text.rfind(ban) > text.rfind(lifted), text
