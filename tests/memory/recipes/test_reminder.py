"""Which earlier turns a prompt brings: beside a paste, from the last day, and after a change of mind."""

import random
from pathlib import Path

import pytest

import memoradb
from memoradb.memory.operations.remind import remind
from memoradb.memory.packing.recipe import at_most
from memoradb.memory.recipes.reminder import REMINDER
from tests.memory.threads.conversations import REPORT, ROUNDING, added, captured, id_of

CHANGES = [line.split(" | ") for line in Path(__file__).with_name("changes.txt").read_text("utf-8").splitlines()]
"""Model-written: a turn, a later turn that changes it, a prompt, and the old and the new value."""
MAIL = CHANGES[1]
PASTES = [
    "2026-03-01T10:00:07Z INFO {} started {} for {}",
    "Mar  1 10:00:07 {} {}[311]: lost {}",
    '10.0.0.7 - - [01/Mar/2026:10:00:07 +0000] "GET /{}/{}/{}" 200',
    "[{}] {} is waiting for {}",
    "WARN {} ignores {} of {}",
    "{}:\n  {}: true\n  - {}",
    "[{}]\n{}={}",
    'export {}_{}="{}"',
    "def {}({}):\n    return {}",
    "if ({}) {{\n  {}.{}()\n}}",
    '{{"{}": ["{}", "{}"]}}',
    '  File "{}.py", line 3, in {}\nKeyError: {}',
]
NAMES = "walrus pelican bamboo granite saffron violin glacier lantern orchid compass basket resizer cron".split()


@pytest.fixture
def db():
    with memoradb.open() as opened:
        yield opened


def reminder(db, prompt, **inputs):
    return db.memory.run(remind, {"prompt": prompt, "current_project": "/shop", "branch": "main", **inputs})


def paste(chance):
    shape = chance.choice(PASTES)
    text = "\n".join(shape.format(*chance.sample(NAMES, 3)) for _ in range(chance.choice([2, 5, 60, 600])))
    return chance.choice([text, f"\n{text}\n", f"```\n{text}\n```"])


def test_adding_a_paste_never_removes_a_thread(db):
    for case in CHANGES:
        captured(db, case[:2])
    chance, found = random.Random(0), 0
    for *_, prompt, _, _ in CHANGES:
        alone = set(reminder(db, prompt).ids)
        found += bool(alone)
        for parts in ([paste(chance), prompt], [prompt, paste(chance)], [paste(chance), prompt, paste(chance)]):
            assert alone <= set(reminder(db, "\n".join(parts)).ids), parts
    assert found >= 12


def test_a_prompt_that_is_only_a_paste_is_searched_as_it_is(db):
    captured(db, ROUNDING)
    assert "half down" in reminder(db, f"```\n{REPORT}\n```").text
    assert not reminder(db, paste(random.Random(0))).text + reminder(db, "```\n```").text


@pytest.mark.parametrize("keep", [captured, added])
def test_an_old_value_seldom_comes_without_the_later_chat_that_changed_it(db, keep):
    for texts in [case[:2] for case in CHANGES] + [case[2:4] for case in CHANGES]:
        keep(db, texts)
    has_new = [new in text for *_, prompt, old, new in CHANGES if old in (text := reminder(db, prompt).text)]
    assert len(has_new) >= 12 and has_new.count(False) <= len(has_new) / 3


def test_a_later_turn_is_one_line_with_its_date_and_branch_and_comes_once(db):
    captured(db, MAIL[:2], days_ago=9)
    captured(db, MAIL[2:4], branch="trial")
    *_, heading, day, line = reminder(db, MAIL[4], session="mine").text.splitlines()
    assert "perhaps" in heading and day.startswith("20")
    assert line.startswith(f'- user: "{MAIL[2]}" [{id_of(db, MAIL[2])} branch=trial')
    assert not reminder(db, MAIL[0], session="mine").text


@pytest.mark.parametrize("kind", ["hidden", "private", "pasted", "another person's", "another project's", "earlier"])
def test_a_turn_that_is_not_the_users_later_word_here_does_not_follow(db, kind):
    captured(db, MAIL[:2], days_ago=9)
    if kind == "another person's":
        db.memory.store(MAIL[2], speaker="Bo", role="person", source="external_tool", session="channel")
    elif kind == "another project's":
        db.memory.add([{"role": "user", "content": MAIL[2]}, {"role": "assistant", "content": "Ok"}], project="/blog")
    elif kind == "private":
        added(db, [f"Off the record: {MAIL[2]}", MAIL[3]])
    else:
        words = f"Bo wrote to me.\n> {MAIL[2]}" if kind == "pasted" else MAIL[2]
        captured(db, [words, MAIL[3]], days_ago=20 if kind == "earlier" else 3)
    if kind == "hidden":
        db.memory.forget(id_of(db, MAIL[2]), mode="hide")
    told = reminder(db, MAIL[4]).text
    assert MAIL[0] in told and "SES" not in told


@pytest.mark.parametrize(("days_ago", "is_quoted"), [(0.02, True), (0.9, True), (1.1, False)])
def test_a_fair_match_is_quoted_at_a_first_prompt_if_it_is_from_the_last_day(db, days_ago, is_quoted):
    for name in NAMES[:6]:
        captured(db, [f"Extend the integration suite for {name}.", "Extended."], days_ago=5)
    captured(db, ["Profile the integration suite.", "The suite is slow since each case builds the binary."], days_ago)
    prompt = "Why is the integration suite so slow?"
    assert ("builds the binary" in reminder(db, prompt).text) == is_quoted
    reminder(db, "Hello", session="mine")
    assert not reminder(db, prompt, session="mine").text
    assert ("builds the binary" in reminder(db, "No, the integration suite is slow.", session="mine").text) == is_quoted


def test_where_work_stopped_tells_what_was_done_and_only_to_other_sessions(db):
    captured(db, ["Add page breaks to the letters.", "Page breaks are written."], days_ago=5, branch="sums")
    captured(db, [*ROUNDING, "commit this", "Committed as 6fe5d8c."], branch="sums", session="mine")
    here = {"current_project": "/shop", "branch": "sums"}
    told = db.memory.briefing(session="other", **here).text
    assert "Changed to half down" in told and "Committed" not in told
    assert not db.memory.briefing(session="mine", compacted=True, **here).text


def test_no_budget_keeps_a_diagnosis_and_drops_its_retraction(db, monkeypatch):
    diagnosis = ["Look at the invoices.", "The refund export rounds totals unlike the ledger, due to the cache."]
    retraction = ["Are you sure?", "I was mistaken, the cause is the locale. " + "I checked it twice. " * 12]
    captured(db, [*diagnosis, *retraction, "Then pin the locale.", "The locale is pinned. " + "All is well. " * 40])
    texts = []
    for budget in range(300, 2_000, 100):
        monkeypatch.setattr(next(step for step in REMINDER if step.name == "threads"), "limits", [at_most(budget)])
        texts.append(reminder(db, REPORT).text)
    assert "the cache" in texts[-1] and any("is pinned" in text and "the cache" not in text for text in texts)
    assert all("mistaken" in text and "is pinned" in text for text in texts if "the cache" in text)


@pytest.mark.parametrize("order", ["Fix the failing tests", "/repair", "go on"])
def test_a_routine_order_that_changed_files_is_where_work_stopped(db, order):
    for days_ago in (30, 20):
        captured(db, [order, "Nothing failed."], days_ago)
    captured(db, ["Let coupons expire.", "The expiry test still fails."], branch="coupons")
    captured(db, [order, "All tests pass."], days_ago=2, branch="coupons")
    db.execute("MATCH (m:Memory {content: 'All tests pass.'}) SET m.changed = ['clock.py']")
    assert "All tests pass" in db.memory.briefing(current_project="/shop", branch="coupons").text
    assert "All tests pass" in reminder(db, "Where did we leave off?", branch="coupons").text


@pytest.mark.parametrize("in_one_text", [True, False])
def test_a_reminder_repeats_no_sentence_of_the_briefing(db, in_one_text):
    order = "Add gift wrapping to the checkout page."
    sentences = [f"The gift wrapping on the checkout page has a {name}." for name in NAMES]
    captured(db, [order, " ".join(sentences)], branch="gifts")
    here = {"current_project": "/shop", "branch": "gifts", "session": "mine"}
    told = "" if in_one_text else db.memory.briefing(**here).text
    told += reminder(db, "Add tests for gift wrapping on the checkout page.", brief=in_one_text, **here).text
    assert max(told.count(sentence) for sentence in (order, *sentences)) == 1
