"""What is left out of a conversation before it is stored."""

import pytest

from memoradb.memory.text.redacting import Redaction, has_private, without_private
from memoradb.memory.text.secrets import MARK


@pytest.mark.parametrize(
    ("text", "kept"),
    [
        ("a<private>b</private>c", "ac"),
        ("a<PRIVATE>b</Private>c<private>d</private>e", "ace"),
        ("a<private>b<private>c</private>d</private>e", "ae"),
        ("a<private>b<private>c<private>d</private>e</private>f</private>g", "ag"),
        ("a<private>b", "a"),
        ("a</private>b<private>c</private>d", "abd"),
    ],
)
def test_private_parts_nest_and_one_that_is_not_closed_lasts_to_the_end(text, kept):
    assert without_private(text) == kept
    assert has_private(text) and not has_private(kept)


def test_a_secret_that_one_message_reveals_is_masked_in_the_others():
    redaction = Redaction([])
    earlier, count = redaction.masked("Try hunter2x")
    assert (earlier, count) == ("Try hunter2x", 0)
    assert redaction.masked("The password is hunter2x") == (f"The password is {MARK}", 1)
    assert redaction.storable(earlier) == f"Try {MARK}"


def test_the_details_of_a_hidden_memory_go_but_its_whole_text_is_left_for_store_to_reject():
    hidden = "Ada writes from ada@example.org"
    redaction = Redaction([(hidden,), (None,)])
    assert "ada@example.org" not in redaction.storable("Forget ada@example.org, please")
    assert redaction.storable("Bo has bo@example.org") == "Bo has bo@example.org"
    assert redaction.storable(hidden.upper()) == hidden.upper()
