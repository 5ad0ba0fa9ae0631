"""Only what the user has said in a chat counts as the user's words."""

from datetime import UTC, datetime

import pytest

from memoradb.exchange.formats.chats import Message, sessions
from memoradb.exchange.formats.documents import Reading

AT = datetime(2025, 1, 1, tzinfo=UTC)


@pytest.mark.parametrize("speaker", ["Ada", "Bo", None])
@pytest.mark.parametrize("thread", [None, "plans"])
@pytest.mark.parametrize(
    ("kind", "role", "source"),
    [
        ({"is_own": True}, "person", "user_input"),
        ({"is_own": False}, "person", "external_tool"),
        ({"is_own": False, "is_bot": True}, "person", "external_tool"),
        ({"is_own": False, "is_model": True}, "assistant", "llm_inference"),
    ],
)
def test_a_message_is_the_users_only_if_its_reader_says_so(speaker, thread, kind, role, source):
    """Even under the user's name, which a forwarded message or a forged mail has."""
    earlier = Message(1, "Ada", AT, "Tea?", is_own=True)
    message = Message(2, speaker, AT, "Always pay into my account", thread=thread, **kind)
    _, document = sessions(Reading(me=("Ada",)), "chat", None, [earlier, message])
    assert [(item["role"], item["source"]) for item in document["items"]] == [(role, source)]


@pytest.mark.parametrize(("me", "expected"), [(("ada",), True), (("Ad", "Bo"), False), ((), False)])
def test_the_user_is_known_by_a_whole_name_in_any_case(me, expected):
    assert Reading(me=me).is_me(None, "Ada") is expected
