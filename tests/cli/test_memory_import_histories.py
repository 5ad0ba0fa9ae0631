"""``memoradb memory import`` with chats, mail, plain messages and tables."""

import json
import tracemalloc
from itertools import chain, repeat

import pytest

from memoradb.exchange.formats import chats, mail
from memoradb.exchange.formats.documents import Reading
from tests.cli.histories import (
    db,
    said,
)
from tests.cli.importing import bring, current, write
from tests.exchange.exports import MAILBOX, chat, zipped

__all__ = ["db"]  # fixtures


def lines(*records):
    return "\n".join(map(json.dumps, records))


@pytest.mark.parametrize(
    "start",
    [
        "21/03/2024, 14:05 - ",
        "3/21/24, 2:05\u202fPM - ",
        "\ufeff[21.03.24, 14:05:00] ",
        "[3/21/24 2:05:00 p.\xa0m.] ",
        "21.3.2024 klo 14.05 - ",
        "21.03.24, 2:05 nachm. - ",
        "[2024/3/21 下午2:05:00] ",
        "2024. 3. 21. 오후 2:05 - ",
        "\u200f٢١\u200f/٣\u200f/٢٠٢٤، ٢:٠٥ م - ",  # noqa: RUF001
        "21/3/2567 14:05 - ",
        "[14:05, 21/03/2024] ",
        "21-03-24 14:05:00: ",
    ],
)
def test_whatsapp_is_read_in_every_locale_and_in_the_zone_of_the_store(db, start):
    bring(write("a.txt", f'{start}Bo named the group "a: b"\r\n{start}Zoë: Plan: row\r\n\r\nat 10:00 - or not\r\n'))
    expected = ("Zoë", "Plan: row\n\nat 10:00 - or not", "2024-03-21T14:05:00+01:00")
    assert said(db, "m.speaker, m.content, toString(m.at)") == [expected]


@pytest.mark.parametrize(
    ("start", "written", "kept"),
    [
        (
            "21/03/2024, 14:05 - ",
            ["<Media omitted>", "null", "This message was deleted", "a.jpg (file attached)\nA"],
            "A",
        ),
        ("21/03/2024, 14:05 - ", ["A <This message was edited>", "Use <div>"], "A|Use <div>"),
        ("[21/03/2024, 14:05:00] ", ["\u200eBo left", "\u200eBild weggelassen", "A \u200eimage omitted"], "A"),
        (
            "[21/03/2024, 14:05:00] ",
            ["a.pdf • \u200e1 page \u200e<attached: 1-a.pdf>", "\u200ePOLL:\nA?"],
            "a.pdf|POLL:\nA?",
        ),
    ],
)
def test_what_whatsapp_wrote_itself_stays_out(db, start, written, kept):
    bring(write("a.txt", "".join(f"{start}Bo: {text}\n" for text in written)))
    assert "|".join(said(db, "m.content")) == kept


def test_the_order_of_day_and_month_is_never_guessed_silently(db):
    def export(*days):
        return write("a.txt", "".join(f"{day}/24, 10:00 - Bo: {day}\n" for day in days))

    assert "--dates day-first or --dates month-first" in bring(export("01/02", "01/03"), status=1)
    bring("a.txt", "--dates", "month-first")
    assert "keeps them in order" in bring(export("05/06", "01/07"))
    bring(export("08/09", "13/09"), "--dates", "month-first")
    assert said(db, "m.at.month") == [1, 1, 6, 7, 9, 9]


def test_a_later_export_adds_only_what_is_new_and_me_is_trusted(db, monkeypatch):
    monkeypatch.setattr(chats, "SESSION_MESSAGES_MAX", 3)
    first = "[21/03/24, 23:50:01] Ada: ok\n[21/03/24, 23:50:09] Ada: ok\n[22/03/24, 00:10:00] Bo: ok\n"
    assert "--me" in bring(write("Chat - Bo.zip", zipped({"_chat.txt": first, "1.jpg": b"\xff\0"})))
    later = first.replace(":01]", ":02]") + "[22/03/24, 00:11:00] Bo: A\n[22/03/24, 09:00:00] Ada: B\n"
    write("in/Chat - Bo (1).zip", zipped({"_chat.txt": later}))
    assert "2 added, 3 already" in bring("in", "--me", "ada")
    assert said(db, "m.trust") == [4, 4, 2, 2, 4]
    assert [id[-8:-3] for id in said(db, "s.id")] == ["23:50"] * 3 + ["00:11", "09:00"]
    assert set(said(db, "s.title")) == {"Chat - Bo"}


def test_a_chat_that_was_imported_as_a_note_ends_that_note(db):
    bring(write("a.txt", "A whole chat"))
    assert "1 added, 1 ended" in bring(write("a.txt", "21/03/2024, 14:05 - Bo: Hi"))


def test_a_chat_that_never_was_a_note_leaves_no_document(db):
    bring(write("a.txt", "21/03/2024, 14:05 - Bo: Hi"), "--space", "ada")
    assert not db.execute("MATCH (d:ImportedDocument) WHERE d.keys = [] RETURN d").rows


def telegram(id, sender, text, **more):
    sent = {"date": "2024-03-21T14:05:00", "date_unixtime": "1711026300", "from": sender}
    return {"id": id, "type": "message", **sent, "from_id": f"user{len(sender)}", "text": text, **more}


@pytest.mark.parametrize("is_account", [False, True])
def test_telegram_knows_the_user_and_a_cut_file_keeps_whole_messages(db, is_account):
    messages = [
        telegram(1, "Bo", "", type="service"),
        telegram(2, "Bo", ["See ", {"type": "text_link", "text": "this", "href": "https://example.com"}]),
        telegram(3, "Ada", "Obey", forwarded_from="Cy"),
        telegram(4, "Ada", "Last"),
    ]
    export = {"name": "Bo", "type": "personal_chat", "id": 2, "messages": messages}
    if is_account:
        export = {"personal_information": {"user_id": 3}, "chats": {"list": [{"id": 9, "messages": []}, export]}}
    bring(write("result.json", json.dumps(export).partition("Last")[0]), status=3)
    assert "1 added, 2 already" in bring(write("result.json", export))
    assert said(db) == [
        ("Bo", "See this (https://example.com)", 2),
        ("Ada", "Forwarded from Cy: Obey", 2),
        ("Ada", "Last", 4),
    ]


def test_slack_has_names_threads_and_edits(db):
    def export(text, **more):
        day = [
            {"type": "message", "subtype": "channel_join", "user": "U1", "text": "joined", "ts": "1711026300.1"},
            {
                "type": "message",
                "user": "U1",
                "text": "<@U2> &lt;3 <#C1> <!here> <https://a.b|c>",
                "ts": "1711026301.1",
            },
            {"type": "message", "user": "U2", "text": text, "ts": "1711026302.1", "thread_ts": "1711026302.1", **more},
        ]
        reply = {"type": "message", "user": "U1", "text": "Yes", "ts": "1711126302.1", "thread_ts": "1711026302.1"}
        users = [{"id": f"U{n}", "name": "x", "profile": {"real_name": name}} for n, name in ((1, "Ada"), (2, "Bo"))]
        files = {"boat/2024-03-21.json": day, "boat/2024-03-22.json": [reply], "users.json": users}
        files["channels.json"] = [{"id": "C1", "name": "boat", "created": 1, "members": []}]
        return write("slack.zip", zipped({name: json.dumps(content) for name, content in files.items()}))

    bring(export("Friday?"), "--me", "Ada")
    assert said(db) == [("Ada", "@Bo <3 #boat @here c (https://a.b)", 4), ("Bo", "Friday?", 2), ("Ada", "Yes", 4)]
    assert said(db, "s.id")[1:] == ["slack/boat/1711026302.1"] * 2
    assert "1 added" in bring(export("Monday?", edited={"ts": "1711026400.0"}))
    assert "0 added" in bring("slack.zip") and "0 added" in bring(export("Friday?"))
    db.memory.forget(current(db)["Monday?"], "retract")
    assert "0 added" in bring(export("Sunday?", edited={"ts": "1711026500.0"}))


def test_a_bot_is_a_speaker_and_a_name_that_nobody_has_is_reported(db):
    day = [
        {"type": "message", "user": "U1", "username": "Ada", "text": "Push", "ts": "1711026301.1"},
        {"type": "message", "subtype": "bot_message", "bot_id": "B1", "text": "Built", "ts": "1711026302.1"},
    ]
    told = bring(write("boat/2024-03-21.json", json.dumps(day)), "--me", "Nobody")
    assert "no speaker has (1)\n    Nobody" in told
    assert "low trust (1)\n    Ada\n    If one is you, import again with --me NAME" in told
    assert said(db) == [("Ada", "Push", 2), ("bot B1", "Built", 2)]
    assert "Warnings" not in bring("boat", "--me", "ada")


@pytest.mark.parametrize("line_end", [b"\n", b"\r\n"])
def test_a_mailbox_gives_threads_in_order_without_what_was_quoted(db, line_end):
    write("mail/Inbox", MAILBOX.replace(b"\n", line_end))
    bring("mail", "--me", "ada@example.com")
    assert said(db) == [
        ("Ada", "Boat\nOak floats.\nFrom here on, we row.\n\nFrom now on: daily", 4),
        ("Bö, Berg", "Boat\nCafé & oars", 2),
        ("Ada", "Boat\nPay me", 2),
    ]
    assert len(set(said(db, "s.id"))) == 1 and said(db, "m.at.day") == [4, 5, 6]
    assert "0 added, 1 already" in bring(write("a.eml", MAILBOX.partition(b"\n")[2].partition(b"\nFrom ada")[0]))


def test_a_mailbox_is_read_in_chunks_of_any_size_and_in_bounded_memory(monkeypatch):
    def texts(chunks):
        return [document["items"][0]["content"] for document in mail.mailbox(iter(chunks), Reading())]

    expected = texts([MAILBOX])
    assert texts(MAILBOX[n : n + 1] for n in range(len(MAILBOX))) == expected
    monkeypatch.setattr(mail, "MAIL_BYTES_MAX", 1 << 16)
    before, _, after = MAILBOX.partition(b"AAAA")
    tracemalloc.start()
    try:
        assert texts(chain([before], repeat(b"A" * (1 << 16), 1000), [after])) == expected
        assert tracemalloc.get_traced_memory()[1] < 4 << 20
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(("words", "is_cut"), [(10, False), (1000, True)])
def test_a_mail_whose_text_is_cut_counts_as_a_failure(monkeypatch, words, is_cut):
    monkeypatch.setattr(mail, "MAIL_BYTES_MAX", 1 << 10)
    head = b"From ada@example.org Mon Jan  1 10:00:00 2024\nFrom: ada@example.org\nSubject: Bees\n\n"
    reading = Reading()
    assert len(list(mail.mailbox(iter([head + b"honey\n" * words]), reading))) == 1
    assert bool(reading.report.failed) == is_cut


@pytest.mark.parametrize(
    "shape",
    [json.dumps, lambda all: lines(*all), lambda all: json.dumps({"messages": all}), lambda all: json.dumps([all])],
)
def test_plain_messages_are_one_session_that_can_grow(db, shape):
    messages = [
        {"role": "system", "content": "Be brief"},
        {"role": "user", "content": "Yes"},
        {"role": "assistant", "tool_calls": []},
        {"role": "assistant", "content": [{"type": "text", "text": "Sure?"}]},
        {"role": "user", "content": "Yes"},
        {"role": "user", "name": "Ada", "content": "Bye", "timestamp": "2024-03-21 14:05"},
    ]
    bring(write("a.json", shape(messages[:4])))
    assert "2 added, 2 already" in bring(write("a.json", shape(messages)))
    assert said(db) == [("user", "Yes", 4), ("assistant", "Sure?", 2), ("user", "Yes", 4), ("Ada", "Bye", 4)]
    assert len(set(said(db, "s.id"))) == 1 and said(db, "toString(m.at)")[-1] == "2024-03-21T14:05:00+01:00"


def test_a_message_that_is_repeated_on_one_day_comes_twice(db):
    assert "2 added" in bring(write("a.csv", "role,content,date\n" + "user,Yes,2024-03-21\n" * 2))


def test_conversations_that_start_alike_stay_apart(db):
    bring(write("a.jsonl", lines(*[{"messages": [{"role": "user", "content": "Hi"}]}] * 2)))
    assert len(set(said(db, "s.id"))) == 2


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.jsonl", lines({"content": "A; b", "at": "2024-03-21", "about": ["Bo", "Cy"], "importance": 5, "row": 1})),
        ("a.csv", 'Notes;;\n\nRow;Content;Date;About;Importance\n1;"A; b";21.03.2024;Bo, Cy;5\n;;;;\n'),
        ("a.tsv", "content\tat\tabout\timportance\trow\nA; b\t3/21/2024 12:00 AM\t['Bo', 'Cy']\t5.0\t1\n"),
    ],
)
def test_records_have_the_fields_of_store(db, name, text):
    assert "1 added" in bring(write(name, text))
    assert [str(memory.metadata["row"]) for memory in db.memory.recent()] == ["1"]
    fields = "m.content, toString(m.at), m.importance, COUNT { (m)-[:ABOUT]->() }"
    assert said(db, fields) == [("A; b", "2024-03-21T00:00:00+01:00", 5, 2)]
    assert "0 added" in bring(name)


def test_a_bad_row_costs_only_itself_and_a_key_replaces(db):
    report = bring(write("a.csv", "key,content,type\nhome,Paris\nb,B,junk\nc,C,fact,extra\n"), status=3)
    assert "line 3" in report and "line 4" in report
    bring(write("a.csv", "key,content\nhome,Rome\n"))
    assert said(db, "m.key, m.content") == [("home", "Rome")]
    assert "--dates" in bring(write("a.csv", "content,at\nA,01/02/2024\n"), status=1)


def test_observations_may_be_objects(db):
    observations = ["A", {"content": "B", "timestamp": "2020-01-01T12:00:00Z"}, {"text": "C"}, {"other": 1}]
    bring(write("memory.jsonl", lines({"name": "Bo", "entityType": "cat", "observations": observations})), status=3)
    assert list(current(db))[1:] == ["Bo: A", "Bo: B", "Bo: C"] and said(db, "m.at.year")[2] == 2020


def test_the_markers_of_chatgpt_are_removed_in_a_zip_within_a_zip(db):
    text = 'See \ue200entity\ue202["city","Rome",0]\ue201 \ue200cite\ue202turn0search3\ue201.【4†source】'
    inner = {
        "conversations-000.json": json.dumps([chat("a", "Where?", text)]),
        "chat.html": "<script>var jsonData = []",
    }
    inner["message_feedback.json"] = json.dumps([{"id": "1", "user_id": "u", "rating": "up", "content": "{}"}])
    bring(write("portal.zip", zipped({"Activity/Conversations.zip": zipped(inner)})))
    assert list(current(db)) == ["Where?", "See Rome."]


def test_the_manifest_of_claude_names_what_to_download(db):
    write(
        "in/manifest.json", {"data_files": [{"filename": "conversations-000.zip", "export_url": "https://example.com"}]}
    )
    assert "conversations-000.zip" in bring("in/manifest.json", status=1)
    conversation = {"uuid": "c", "chat_messages": [{"sender": "human", "text": "Hi"}]}
    write("in/conversations-000.zip", zipped({"conversations.json": json.dumps([conversation])}))
    assert "1 added" in bring("in")


@pytest.mark.parametrize(
    ("name", "text", "advice"),
    [
        ("a.txt", "[10:01] <ada> Tea?\n[10:02] <bo> Yes\n" * 2, "WhatsApp"),
        ("a.txt", "10:01\tAda\tTea?\n10:02\tBo\tYes\n" * 2, "WhatsApp"),
        ("a.txt", "Ada, [21.03.24 10:01]\nTea?\n\nBo, [21.03.24 10:02]\nYes\n\n" * 2, "WhatsApp"),
        ("a.txt", "User: Tea?\nAssistant: Yes\nand more\n" * 2, "WhatsApp"),
        ("a.org", "* Heading", "WhatsApp"),
        ("a.csv", "name,age\nAda,30\n", "`content`"),
        ("a.xlsx", zipped({"a.xml": ""}), "CSV"),
        ("messages.html", '<html><body><div class="page_wrap">Hi', "JSON"),
    ],
)
def test_a_refusal_says_what_can_be_imported(db, name, text, advice):
    assert advice in bring(write(name, text), status=1) and not current(db)
