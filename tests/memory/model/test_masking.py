"""Every text that an operation stores is masked, and the answer counts the secrets of each item."""

import pytest

import memoradb
from memoradb.memory.model.masking import mask_inputs
from memoradb.memory.operations.transfer import adopt
from memoradb.memory.text.secrets import MARK
from tests.traces import traces

PASSWORD = "hunter2x"
TOLD, MASKED = f"The password is {PASSWORD}", f"The password is {MARK}"
RANDOM = "aB3xK9" * 7
# Spelled out, so that a field which loses its declaration fails here.
TEXTS = ["content", "episode", "task", "steps", "object", "reason", "cues", "title"]
NAMES = ["speaker", "about", "concepts", "subject", "predicate", "metadata"]


@pytest.mark.parametrize("content", ["Tea at five", TOLD])
def test_no_file_keeps_a_password_of_a_chats_title(tmp_path, content):
    items = [{"content": content, "key": "first", "session": "chat"}]
    chat = {"id": None, "revised": None, "title": TOLD, "items": items}
    with memoradb.open(tmp_path, durability="relaxed") as db:
        assert db.memory.run(adopt, {"documents": [chat]}).masked
        assert db.execute("MATCH (s:Session) RETURN s.title").value() == MASKED
    assert not traces(tmp_path, [PASSWORD])


@pytest.mark.parametrize("field", TEXTS + NAMES)
def test_a_secret_is_masked_in_each_field_and_in_the_others_that_repeat_it(field):
    inputs = dict.fromkeys(TEXTS + NAMES, f"try {PASSWORD}") | {field: TOLD}
    assert mask_inputs(inputs) == [1]
    assert inputs == dict.fromkeys(TEXTS + NAMES, f"try {MARK}") | {field: MASKED}


@pytest.mark.parametrize("field", TEXTS + NAMES)
def test_a_random_word_is_a_secret_in_a_text_but_may_be_an_id_in_a_name(field):
    inputs = {field: RANDOM}
    mask_inputs(inputs)
    assert inputs[field] == (MARK if field in TEXTS else RANDOM)


@pytest.mark.parametrize("field", [field for field in TEXTS + NAMES if field != "predicate"])
def test_a_predicate_reveals_only_its_object(field):
    inputs = {"predicate": "password", field: PASSWORD}
    mask_inputs(inputs)
    assert inputs[field] == (MARK if field == "object" else PASSWORD)


def test_what_identifies_a_memory_stays_as_it_is():
    inputs = {"content": TOLD, "key": TOLD, "session": TOLD, "space": PASSWORD, "task": None}
    expected = inputs | {"content": MASKED}
    assert mask_inputs(inputs) == [1]
    assert inputs == expected


def test_each_item_has_its_own_count_and_the_first_also_that_of_the_call():
    items = [{"content": "Tea"}, {"content": f"{TOLD}, or {RANDOM}"}, {"content": TOLD, "task": TOLD}]
    assert mask_inputs({"reason": TOLD, "items": items}) == [1, 2, 1]
    assert mask_inputs({"content": "Tea"}) == [0]
