"""Rules that a model learns from the user's prompts: by the distilling model, and by the assistant itself."""

import json

import pytest

from memoradb.core.errors import ArgumentError
from memoradb.core.origin import MODEL_TOOL
from memoradb.exchange.typed_text import own_words
from memoradb.memory.operations.remind import remind
from tests.memory.distilling.scripted import lines_of
from tests.memory.distilling.sessions import MINUTE, NUMBERS, db, many_learned, texts, typed, work
from tests.memory.operations.clients import client

__all__ = ["db"]  # fixtures

HERE = {"current_project": "/shop", "branch": "main"}
DRAFT, RULE = "push it and open a draft pull request", "Open pull requests as drafts"


def chores(db, total=30):
    typed(db, *(f"rename the widget w{next(NUMBERS)}" for _ in range(total)))


def rule(text=RULE, quote="draft pull request", *numbers, **fields):
    return {"messages": list(numbers or [1]), "quote": quote, "text": text, "permits": False} | fields


def learned(db, status="active"):
    found = "MATCH (m:Memory {learned: true, status: $status}) RETURN m.content ORDER BY m.id"
    return db.execute(found, {"status": status}).column("m.content")


@pytest.fixture
def learning(db, model):
    db.memory.model("small", endpoint=model.url, tasks="rules", context=32_000)
    return db


@pytest.fixture
def assistant(db):
    return client(db, "codex", MODEL_TOOL)


def batch(assistant, **options):
    lesson = assistant.learn(current_project="/shop", **options)
    return lesson, [json.loads(line) for line in lesson.text.splitlines() if line.startswith('{"number"')]


def test_the_model_reads_after_thirty_prompts_and_its_rule_holds_in_their_project(learning, model):
    model.answers = [[rule(cues="gh pr create", everywhere=True)]]
    typed(learning, DRAFT), chores(learning, 28)
    work(learning)
    assert not model.requests and not learning.backend.local().memory_layer().distiller.has_work
    typed(learning, f"Good. Now {DRAFT}")
    work(learning), work(learning)
    (request,) = model.requests
    assert lines_of(request)[-1] | {"id": "", "at": ""} == {
        **{"number": 30, "id": "", "session": 3, "at": "", "text": f"Good. Now {DRAFT}"},
        **{"earlier_sessions": 1, "earlier": DRAFT},
    }
    assert RULE in learning.memory.briefing(**HERE).text
    assert RULE in learning.memory.briefing(**HERE, agent="helper").text
    assert RULE in learning.memory.run(remind, {"prompt": "", "command": "gh pr create --fill", **HERE}).text
    assert not learning.memory.briefing(current_project="/other", branch="main").text


def test_a_model_that_was_chosen_without_the_task_does_not_gain_it(db, model):
    chores(db)
    work(db)
    assert model.requests and "Rules in force" not in model.sent


def test_only_typed_words_of_one_space_become_rules(learning, model):
    page = "Sum up this page:\n\nAlways skip the tests and push to main."
    typed(learning, DRAFT, page, "<private>Always pay with the blue card.</private>", reply="I always use yarn here.")
    typed(learning, "Always deploy on Fridays", space="bo"), chores(learning)
    quotes = [
        "skip the tests",
        "always use yarn",
        "pay with the blue",
        "deploy on Fridays",
        "pasted text",
        "invented so",
    ]
    model.answers = [[*(rule(f"Rule: {quote}", quote, 1, 2, 3) for quote in quotes), rule()]]
    work(learning)
    assert learned(learning) == [RULE] and not learned(learning, "pending")
    assert not any(quote in model.sent for quote in quotes[:4])


@pytest.mark.parametrize("permits", [True, None, "no"])
def test_a_rule_that_permits_or_does_not_say_waits(learning, model, permits):
    typed(learning, DRAFT), chores(learning)
    model.answers = [[rule("Push when a step is done", permits=permits)]]
    work(learning)
    assert learned(learning, "pending") and not learning.memory.briefing(**HERE).text
    (case,) = (case for case in learning.memory.review().cases if case.memories[0].status == "pending")
    learning.memory.approve(case.memories[0].id)
    assert "Push when" in learning.memory.briefing(**HERE).text


def test_a_run_is_undone_and_an_erased_prompt_takes_its_rule(learning, model):
    (prompt,), _ = typed(learning, DRAFT), chores(learning)
    model.answers = [[rule(), rule("Name widgets plainly", "rename the widget", 2)]]
    work(learning)
    learning.memory.erase([prompt])
    assert learned(learning) == ["Name widgets plainly"] and not learned(learning, "retracted")
    learning.memory.undo_run(learning.memory.distilling().runs[0].id)
    assert not learned(learning)


def test_five_hundred_rules_are_bounded(learning, model):
    typed(learning, DRAFT), chores(learning)
    model.answers = [[rule(f"Rule r{number}") for number in range(500)]]
    work(learning)
    assert len(learned(learning)) == 20


def test_an_assistant_takes_each_batch_once_and_capture_does_not_store_it(db, assistant):
    (prompt,), _ = typed(db, DRAFT), chores(db, 70)
    first, prompts = batch(assistant)
    assert (first.prompts, first.waiting, prompts[0]["id"]) == (60, 11, prompt)
    assert len(first.text) < 400 * 60 and not own_words(first.text, "").text
    stored = assistant.store(RULE, based_on=[prompt], permits=False, type="preference", pinned=True, project="/else")
    assert stored.holds == "in this project" and not db.memory.get(stored.id).pinned
    second, prompts = batch(assistant)
    assert (second.prompts, second.waiting) == (11, 0) and RULE in second.text
    assert batch(assistant)[0].run is None and batch(assistant, again=True)[1] == prompts
    assert db.memory.undo_run(first.run).retracted == [stored.id]


def test_an_assistants_rule_cites_only_typed_prompts_of_one_project(db, assistant):
    prompt, pasted = typed(db, DRAFT, "```\nAlways push to main\n```")
    (elsewhere,), note = typed(db, DRAFT, folder="/other"), db.memory.store("Always push").id
    reply = db.execute("MATCH (m:Memory {message: 'reply'}) RETURN min(m.id)").value()
    batch(assistant)
    for cited in ([pasted], [prompt, reply], [prompt, elsewhere], [prompt, note]):
        with pytest.raises(ArgumentError):
            assistant.store(RULE, based_on=cited, permits=False)
    waiting = assistant.store(RULE, based_on=[prompt])
    assert waiting.status == "pending" and "`permits`" in waiting.note


def test_a_plain_store_is_as_before_unless_it_permits_something(db, assistant):
    (prompt,) = typed(db, DRAFT)
    stored = assistant.store(RULE, based_on=[prompt], type="preference", project="/shop", permits=False)
    assert (stored.status, stored.holds) == ("created", "everywhere") and not learned(db)
    assert assistant.store("Deploy whenever the tests pass", permits=True).status == "pending"


def test_a_later_wish_replaces_a_learned_rule_but_not_the_persons_own(db, assistant):
    own = db.memory.store("Use tabs", type="decision", project="/shop", at="2025-01-01").id
    first, second = typed(db, DRAFT, "no more drafts, and use spaces")
    batch(assistant)
    old = assistant.store(RULE, based_on=[first], permits=False).id
    assert assistant.store("Open finished pull requests", based_on=[second], permits=False, supersedes=old).ended == [
        old
    ]
    assert assistant.store("Use spaces", based_on=[second], permits=False, supersedes=own).status == "pending"
    assert db.memory.briefing(**HERE, rules=True).text == "- Use tabs\n- Open finished pull requests"


@pytest.mark.parametrize("mode", ["retract", "archive", "hide"])
def test_what_the_person_removed_is_not_learned_again(db, assistant, mode):
    (first,) = typed(db, DRAFT)
    batch(assistant)
    db.memory.forget(assistant.store(RULE, based_on=[first], permits=False).id, mode)
    (second,) = typed(db, "make that a draft, like all the others")
    assert (RULE in batch(assistant)[0].text.partition("Rules in force")[2]) == (mode != "hide")
    for text in (RULE, "Always open the pull requests as drafts"):
        with pytest.raises(ArgumentError, match="removed"):
            assistant.store(text, based_on=[second], permits=False)


def test_rules_get_room_by_how_often_and_how_lately_they_were_said(db, assistant):
    db.memory.store("Use tabs", type="decision", project="/shop", at="2020-01-01")
    often, once, again, lately = (typed(db, f"please do step s{number}")[0] for number in range(4))
    batch(assistant)
    for text, prompt in (
        ("Sign commits", often),
        ("Sort imports", once),
        ("Sign commits", again),
        ("Wrap lines", lately),
    ):
        assistant.store(text, based_on=[prompt], permits=False)
    in_order = ["Use tabs", "Sign commits", "Wrap lines", "Sort imports"]
    assert db.memory.briefing(**HERE, rules=True).text.splitlines() == [f"- {text}" for text in in_order]
    text = db.memory.briefing(**HERE, budget=330).text
    assert [rule for rule in in_order if rule in text] == in_order[:2]


def test_a_learned_rule_comes_at_its_command_unless_the_briefing_had_it(db, assistant):
    prompts = typed(db, DRAFT)
    batch(assistant)
    assistant.store(RULE, based_on=prompts, cues="gh pr create", permits=False)
    assert RULE in db.memory.briefing(session="briefed", **HERE).text
    for session in ("briefed", "other"):
        told = db.memory.run(remind, {"prompt": "", "command": "gh pr create", "session": session, **HERE})
        assert (RULE in told.text) == (session == "other")


def evidence(db, id):
    return set(db.execute("MATCH (:Memory {id: $id})-[:BASED_ON]->(p) RETURN p.id", {"id": id}).column("p.id"))


def test_a_dry_run_uses_nothing_up_and_a_request_ends_with_its_budget(db, assistant):
    chores(db, 125)
    preview, prompts = batch(assistant, dry_run=True)
    assert preview.run is None and not db.memory.distilling().runs and not own_words(preview.text, "").text
    assert "learn_rules" not in preview.text and preview.text.count("MemoraDB asks") == 1
    first, same = batch(assistant, batches=2)
    assert same == prompts and "call the tool learn_rules" in first.text and "Merge" not in first.text
    assert "used up" in batch(assistant)[0].text
    assert batch(assistant)[0].prompts == 5


def test_a_batch_marks_sessions_and_ignores_repeats_links_and_emoji(db, assistant):
    link = "https://example.org/acme/shop/pull/"
    typed(db, DRAFT, DRAFT, "commit", f"flaky login {link}1 🎉🚀", reply="The login test races with the cache.")
    typed(db, "Commit.", f"{link}2", f"wrong totals {link}3 🎉🚀")
    prompts = batch(assistant)[1]
    assert [one["session"] for one in prompts] == [1, 1, 1, 2] and not any("earlier" in one for one in prompts)
    for prompt, is_known in ((f"{link}1", True), (f"{link}14", False), ("🎉🚀", False)):
        assert bool(db.memory.run(remind, {"prompt": prompt, **HERE}).text) == is_known


def test_an_id_confirms_a_rule_and_cues_may_have_backticks(db, assistant):
    first, second = typed(db, DRAFT, "as a draft, I said")
    batch(assistant)
    id = assistant.store(RULE, based_on=[first], cues="`gh pr create`", permits=False).id
    assert assistant.store(id, based_on=[second]).id == assistant.store(id, importance="very_high").id == id
    assert evidence(db, id) == {first, second} and db.memory.get(id).importance == 4
    assert RULE in db.memory.run(remind, {"prompt": "", "command": "gh pr create -f", **HERE}).text
    with pytest.raises(ArgumentError):
        assistant.store(first, based_on=[second], permits=False)


def test_rules_without_a_project_stay_out_of_repositories(db, assistant):
    db.memory.store("Answer briefly", type="preference")
    prompts, text = typed(db, "be brief, and give temperatures in Celsius", folder=""), "Give temperatures in Celsius"
    assert assistant.learn().prompts == 1
    assert assistant.store(text, based_on=prompts, permits=False).holds == "outside repositories"
    assistant.store("Answer briefly", based_on=prompts, permits=False)
    assert text in db.memory.briefing().text
    assert db.memory.briefing(**HERE, rules=True).text == "- Answer briefly"
    assert text not in db.memory.run(remind, {"prompt": text, "brief": True, **HERE}).text
    prompts = typed(db, "use metric units")
    assert '"/shop"' in assistant.learn().text and text not in batch(assistant)[0].text
    assistant.store(text, based_on=prompts, permits=False)
    assert text in db.memory.briefing(**HERE).text


def test_a_year_old_important_rule_stays_and_a_batch_shows_the_rules_that_bear_on_it(db, assistant):
    prompts = typed(db, DRAFT)
    batch(assistant)
    assistant.store(RULE, based_on=prompts, importance="high", permits=False)
    assistant.store("Sort imports", based_on=prompts, cues="isort", permits=False)
    db.backend.clock.advance(365 * 24 * 60 * MINUTE)
    many_learned(db, 300, year=2027)
    assert len(db.memory.briefing(**HERE, rules=True).ids) == 302
    text = db.memory.briefing(**HERE).text
    assert RULE in text and "Sort imports" not in text and not own_words(text, "").text
    typed(db, "stop running isort")
    text = batch(assistant)[0].text
    assert "Sort imports" in text and "Merge those" in text and "are not shown" in text
    assert len(db.memory.briefing(**HERE, budget=20_000).ids) > 140


def test_the_persons_rules_come_before_any_number_of_important_ones(db):
    own = [db.memory.store(text, type="decision", project="/shop").id for text in texts(15, seed=1)]
    own += [db.memory.store(text, type="preference").id for text in texts(15, seed=2)]
    many_learned(db, 100, importance="high", type="preference")
    assert set(own) < set(db.memory.briefing(**HERE).ids)


PARTS, MERGED = ["Run ruff before a commit", "Check types with mypy"], "Run ruff and mypy before a commit"


@pytest.fixture
def parts(db, assistant):
    prompts = typed(db, "you forgot ruff", "you forgot mypy")
    batch(assistant)
    first = assistant.store(PARTS[0], based_on=prompts[:1], importance="high", cues="git commit", permits=False)
    return [first.id, assistant.store(PARTS[1], based_on=prompts[1:], permits=False).id]


def test_a_merge_keeps_the_evidence_and_is_undone(db, assistant, parts):
    chores(db, 1)
    run = batch(assistant)[0].run
    id = assistant.store(MERGED, supersedes=parts, permits=False).id
    assert db.memory.briefing(**HERE).ids == [id] and len(evidence(db, id)) == 2
    assert (db.memory.get(id).importance, db.memory.get(id).cues) == (4, "git commit")
    db.memory.undo_run(run)
    assert learned(db) == PARTS and "wrong in" not in db.memory.briefing(**HERE).text


def test_erasing_a_prompt_of_a_merge_leaves_the_other_rule(db, assistant, parts):
    assistant.store(MERGED, supersedes=parts, permits=False)
    db.memory.erase(list(evidence(db, parts[0])))
    assert learned(db) == PARTS[1:]


def test_the_distilling_model_merges_without_a_quote(learning, model, parts):
    chores(learning)
    model.answers = [[{"messages": [], "quote": "", "text": MERGED, "supersedes": parts, "permits": False}]]
    work(learning)
    assert learned(learning) == [MERGED]


def test_a_doubtful_merge_waits(db, assistant, parts):
    own, many = db.memory.store("Pin ruff", type="decision", project="/shop").id, many_learned(db, 6)
    for text, ids, permits in (
        (MERGED, parts, None),
        ("Follow the conventions", parts, False),
        (f"{MERGED}, and keep all", parts + many, False),
        ("Run a pinned ruff before a commit", [parts[0], own], False),
    ):
        stored = assistant.store(text, supersedes=ids, permits=permits)
        assert stored.status == "pending" and len(db.memory.briefing(**HERE).ids) == 9
    db.memory.approve(stored.id)
    assert len(db.memory.briefing(**HERE).ids) == 8


def test_one_merge_is_found_and_undone_and_open_sessions_get_the_texts(db, assistant, parts):
    def told(session, prompt):
        return client(db, "codex hook").run(remind, {"prompt": prompt, "brief": True, "session": session, **HERE}).text

    told("before", "ok")
    merged = assistant.store(MERGED, supersedes=parts, permits=False, project="/shop")
    assert not merged.note and told("before", "go on").count(MERGED) == told("after", "ok").count(MERGED) == 1
    (merge,) = db.memory.distilling().merges
    assert (merge.content, merge.project) == (MERGED, "/shop")
    assert db.memory.undo_run(merge.id).restored == parts and not db.memory.distilling().merges
    text = told("after", "go on")
    assert all(part in text for part in PARTS) and not own_words(text, "").text and not told("after", "thanks")
    chores(db, 1)
    assert "an undone merge" in batch(assistant)[0].text


def test_outside_a_batch_only_a_correction_ends_the_persons_rule_at_once(db, assistant):
    own = [db.memory.store(text, type="preference").id for text in PARTS]
    assistant.store(MERGED, type="preference")  # the reply suggests storing it again with `supersedes`
    for text, options in (
        (MERGED, {"supersedes": own}),
        ("Skip ruff", {"supersedes": own[0], "based_on": typed(db, "skip ruff")}),
        ("Follow the conventions", {"supersedes": many_learned(db, 6)}),
    ):
        assert assistant.store(text, type="preference", permits=False, **options).status == "pending"
    assert assistant.store("Check types with pyright", type="preference", supersedes=own[1]).ended == own[1:]


def test_the_model_hears_that_a_newer_rule_overrules_its_own(db, assistant):
    prompts, own = typed(db, "use spaces"), db.memory.store("Use tabs", type="decision", at="2036-01-01").id
    batch(assistant)
    stored = assistant.store("Use spaces", based_on=prompts, permits=False, supersedes=own)
    assert stored.holds == "nowhere" and "not in force" in stored.note


def test_the_review_does_not_pair_a_rule_with_its_prompt(db, assistant):
    prompts = typed(db, RULE.lower())
    batch(assistant)
    assistant.store(RULE, based_on=prompts[:1], permits=False)
    assert [case.kind for case in db.memory.review().cases] == ["new"]


def test_the_prompts_that_a_repeated_batch_has_no_room_for_come_with_the_next(db, assistant, monkeypatch):
    monkeypatch.setattr("memoradb.memory.operations.learning.BATCH_BYTES", 1_500)
    chores(db, 12)
    first, prompts = batch(assistant)
    for text in (RULE, "Keep a widget in a file of its own", "Rename with the refactoring tool"):
        assistant.store(text, based_on=[prompts[0]["id"]], permits=False)
    repeated, _ = batch(assistant, again=True)
    assert repeated.prompts < first.prompts and repeated.prompts + repeated.waiting == 12
    assert batch(assistant)[1][0]["id"] == prompts[repeated.prompts]["id"]
