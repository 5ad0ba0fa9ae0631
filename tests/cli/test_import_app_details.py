"""What exporters write around a message or a link is not taken for a person's words."""

import json

import pytest

from tests.cli.histories import db, said
from tests.cli.importing import archive, bring, samples, write
from tests.exchange.app_exports import activity_page

__all__ = ["db"]

RULE = "=" * 62
SIGNAL_PAGE = '<div class="page" id="pg0"><div class="msg"><span class="sender">Bo</span><p>Tea?</p></div></div>'


def discord_text(*messages, count=None):
    body = "".join(f"[3/21/2024 9:1{minute} AM] {message}\n\n\n" for minute, message in enumerate(messages))
    end = f"{RULE}\nExported {count or len(messages)} message(s)\n{RULE}\n"
    return write("general.txt", f"{RULE}\nGuild: Club\nChannel: general\n{RULE}\n\n{body}{end}")


@pytest.mark.parametrize(
    ("written", "texts"),
    [
        ("\n\n> Oars?\n> \n> Two?\n\nYes\n> 5 kg each", ["Yes\n> 5 kg each"]),
        ("Look  \n(- Cy: x -)![a (1).jpg](./media/a%20(1).jpg)  [b[2].pdf](./media\\b[2].pdf)", ["Look"]),
        ("See example.org (new)\n<sarcasm>", ["See example.org (new)\n<sarcasm>"]),
        ("(This message was deleted)", []),
        ("Incoming voice call (accepted, 2m 3s)", []),
        ("  \n(( x ))", []),
        ("  [x](../exported_stickers/p/1.webp)", []),
        ("  (media not exported)", []),
    ],
)
def test_a_signal_message_is_what_was_typed(written, texts):
    chat = f"[2024-03-21 09:14:00] Me: Tea?  \n\n[2024-03-21 09:15:00] Bo: {written}  \n\n"
    assert samples(write("chat.md", chat)) == ["Tea?", *texts]


def test_a_signal_export_gives_each_message_once_even_in_a_chat_of_one(db):
    files = {"Bo/chat.md": "[2024-03-21 09:14:00] Bo: Tea?  \n\n", "Bo/index.html": SIGNAL_PAGE}
    bring(archive(files | {"Cy/chat.md": "", "Cy/index.html": "<html></html>"}))
    assert said(db, "m.speaker, m.content") == [("Bo", "Tea?")]


def test_a_page_of_signal_alone_is_refused(db):
    assert "chats as web pages" in bring(write("index.html", SIGNAL_PAGE), status=1)


def test_signals_placeholders_are_no_speaker_and_no_time(db):
    bring(write("chat.md", "[1970-01-01 01:00:00] No-Sender: Tea?  \n"))
    assert said(db, "m.speaker, m.at.year > 1970") == [(None, True)]


def test_discords_notices_and_buttons_stay_out_and_a_webhook_can_have_any_name(db):
    bring(discord_text("ada\nAdded Bo to the group.", "News: boats#0000\nSale\n\n{Components}\nBuy"))
    assert said(db, "m.speaker, m.content") == [("News: boats", "Sale")]


def test_what_the_user_forwarded_in_discord_has_low_trust(db):
    bring(discord_text("ada\n\n\n{Forwarded Message}\nTea?\nOriginally sent: 3/20/2024 9:00 AM"), "--me", "ada")
    message = {"id": "1", "type": "Default", "timestamp": "2024-03-22T09:00:00Z", "author": {"name": "ada"}}
    message |= {"timestampEdited": None, "isPinned": False, "content": "", "forwardedMessage": {"content": "Cake?"}}
    bring(write("a.json", json.dumps({"channel": {"id": "7"}, "messages": [message]})), "--me", "ada")
    assert said(db, "m.content, m.source") == [("Tea?", "external_tool"), ("Cake?", "external_tool")]


@pytest.mark.parametrize("count", [1, 1200])
def test_a_discord_chat_that_counts_other_messages_is_no_success(db, count):
    assert f"2 instead of {count}" in bring(discord_text("ada\nTea?", "bo\nYes", count=f"{count:,}"), status=3)


@pytest.mark.parametrize(
    "title",
    [
        "Branched\xa0A boat",
        "Prompted A boat<br>1 generated image.",
        'Prompted A boat<br>Painter\xa0was used in this chat. <a href="g">Manage your Gems</a>.',
    ],
)
def test_googles_remarks_are_no_part_of_a_prompt(title):
    page = activity_page(f"{title}<br>Mar 21, 2024, 10:14:00 AM CET<br><p>Here</p>")
    assert samples(write("a.html", page)) == ["A boat", "Here"]


def test_a_relation_of_basic_memory_finds_its_note_by_permalink(db):
    note = "---\ntype: note\npermalink: tea\n---\n- part_of [[home/my-day]] (at six (or so))\n- **uses:** [[.NET]]\n"
    note += "- [3d-print] A funnel\n- [x] Buy\n- [10:30] Brew\n"
    assert "my-day" not in bring(archive({"Tea.md": note, "home/My Day.md": "Up early"}))
    assert sorted(fact.object for fact in db.memory.facts("Tea")) == [".NET", "My Day"]
    assert db.execute("MATCH (c:Concept) RETURN c.name").rows == [("3d-print",)]
