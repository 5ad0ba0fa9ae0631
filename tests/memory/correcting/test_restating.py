"""A removed text matches by most of its words, and never by a name, a mention or a link alone."""

import random

import pytest

import memoradb
from tests.memory.correcting.claims import CLAIM, MODEL, corrected, lines, say
from tests.memory.editing.sessions import repeats_after

LINK = "https://wiki.example.org/teams/platform/onboarding-checklist"
LONG = (
    "The landlord wants the deposit before the keys are handed over. He refuses cash and cheques alike. "
    "The boiler was replaced last winter, and the cellar stays locked until the surveyor has measured the damp."
)


@pytest.fixture
def db():
    with memoradb.open() as database:
        yield database


def chat(db, said):
    messages = [{"role": "user", "name": name, "content": text} for name, text in said]
    return db.memory.add(messages, session="group").ids


def marked(db):
    """Return the texts that a model is not given as they are."""
    stored = {memory.id: memory.content for memory in db.memory.recent(limit=1_000)}
    given = dict(db.execute("CALL memory.recent({limit: 1000}) YIELD id, content", options=MODEL).rows)
    return [text for id, text in stored.items() if given.get(id) != text]


@pytest.mark.parametrize("named", ["Jonas", "Ines"])  # the name is a speaker's, or not
@pytest.mark.parametrize(
    ("removed", "other", "is_repeated"),
    [
        ("Missed you at the meetup, Jonas!", "Jonas brings the projector to the meetup", False),
        ("Thanks, Jonas!", "Jonas!", False),
        ("Congratulations, Jonas!", "Congratulations, Jonas!", False),
        ("Hello Jonas Lindqvist and Priya Raman", "Jonas Lindqvist and Priya Raman", False),
        ("@jonas_k could you unlock the studio?", "@jonas_k the invoice is paid", False),
        (f"See {LINK}", f"The typo in {LINK} is fixed", False),
        ("The lease ends in 2031", "My passport expires in 2031", False),
        ("Jonas brings the projector to the meetup", "Priya brings the projector to the meetup", False),
        ("Jonas brings the projector to the meetup", "Jonas brings the biscuits to the meetup", False),
        ("Jonas brings the projector to the meetup", "Who brings the projector to the meetup?", False),
        ("Jonas brings the projector to the meetup", "Jonas won't bring the projector to the meetup", False),
        ("The rehearsal starts at 7 in the chapel", "The rehearsal starts at 8 in the chapel", False),
        ("Try a networking restart", "Does a restart of the router fix networking?", False),
        ("It is on the website", "I wonder if it is on the website or in the brochure", False),
        ("雪合戦!", "雪合戦は楽しいです", False),
        ("Stay safe! Bye!", "I will call from the airport. Stay safe, bye", False),
        ("I use Gnome", "The editor uses the Gnome printing dialog", False),
        ("Danke für den Kuchen, Jonas", "Jonas bringt den Beamer und die Kabel mit", False),
        ("佐藤さん、昨日はありがとう", "佐藤さんがプロジェクターを持ってきます", False),
        ("王小明、昨天聚会没见到你", "王小明带投影仪来聚会", False),
        ("Jonas brings the projector to the meetup", "I heard that Jonas is bringing the projector", True),
        ("Jonas brings the projector to the meetup", "Don't worry, Jonas brings the projector to the meetup.", True),
        ("@priya the rehearsal starts at 7 in the chapel", "Reminder: rehearsal starts at 7 in the chapel", True),
        (f"The onboarding checklist moved to {LINK}", f"Bo says the onboarding checklist moved to {LINK}", True),
        ("The deploy is cancelled", "I heard that the deploy is cancelled, so go home", True),
        ("Jonas is vegan", "Remember that Jonas is vegan, so skip the cheese", True),
        ("Das Wartungsfenster ist am Mittwoch", "Wie gesagt, das Wartungsfenster ist am Mittwoch", True),
        ("定例会議は月曜日に大阪で行われます", "定例会議は月曜日に大阪で行われるそうです", True),
        ("王小明带投影仪来聚会", "听说王小明带投影仪来聚会", True),
        (LONG, f"Forwarding what Bo wrote yesterday about the flat. {LONG} I find that odd.", True),
    ],
)
def test_a_removed_message_marks_only_what_says_the_same(db, named, removed, other, is_repeated):
    id, *_ = chat(db, [("Bo", removed), (named, "Morning"), ("Cy", other), ("佐藤", "はい"), ("王小明", "好的")])
    assert repeats_after(db, *db.memory.forget(id, "retract")) == is_repeated
    assert marked(db) == [other] * is_repeated


@pytest.mark.parametrize("mode", ["retract", "archive"])
@pytest.mark.parametrize("question", ["Who brings the projector?", "Missed you at the meetup, Jonas!"])
def test_the_question_does_not_complete_a_match(db, mode, question):
    id, _ = chat(db, [("Bo", "Missed you at the meetup, Jonas!"), ("Cy", "Jonas brings the projector to the meetup")])
    db.memory.forget(id, mode)
    text = db.memory.context(question).text
    assert "projector" in text and not lines(text)


@pytest.mark.parametrize("other", ["Jonas brings the projector", "@jonas_k the invoice is paid", f"Read {LINK} first"])
@pytest.mark.parametrize("named", ["Jonas", "Ines"])
def test_a_removed_fact_does_not_follow_a_name_a_mention_or_a_link(db, named, other):
    chat(db, [(named, "Morning"), ("Cy", other)])
    db.memory.forget(db.memory.store(f"Jonas (@jonas_k) maintains {LINK}").id, "retract")
    assert not marked(db)


def test_a_loose_match_quotes_the_removed_fact_and_is_not_said_to_repeat_it(db):
    id = db.memory.store("The migration scripts are approved by Ingrid").id
    say(db, "The migration is ready, and waits for Ingrid")
    assert repeats_after(db, *db.memory.forget(id, "retract")) == 0
    (found,) = db.memory.recall("migration")
    assert found.repeats is None and found.successor.content.startswith('wrong in whole or in part: "The migration s')


def test_a_name_is_enough_in_the_turn_that_stored_the_fact(db):
    id, message = db.memory.store("Ingrid approves migrations").id, say(db, "Ingrid reviews all schema changes")
    db.memory.forget(id, "retract")
    assert not marked(db)
    db.execute("MATCH (a {id: $message}), (b {id: $id}) CREATE (a)-[:STORED]->(b)", {"message": message, "id": id})
    (line,) = lines(db.memory.context("schema changes").text)
    assert line.startswith('- wrong in whole or in part: "Ingrid approves migrations"')


def test_what_is_not_to_be_kept_still_takes_along_a_message_with_its_rare_number(db):
    id, _ = chat(db, [("Bo", "The lock of the studio opens with 73914"), ("Cy", "I wrote 73914 on my hand")])
    db.memory.forget(id, "hide")
    assert not db.memory.context("What did Cy write on the hand?").text


def test_a_loose_match_with_a_correction_that_cannot_be_quoted_gets_no_line(db):
    corrected(db, project="example.org/shop", type="fact")
    say(db, "Priya restarted the staging database")
    say(db, f"{CLAIM.format(5544)}, says Priya")
    (line,) = lines(db.memory.context("Priya", current_project=["/work/notes"]).text)
    assert "5544" in line


# Each message is a frame with three parts, so many differ only in a name or in one word.
LANGUAGES = {
    "English": (
        "Jonas Priya Mei Tomas Ingrid Kofi Lucia Omar Hana Felix Noor Sven".split(),
        "projector invoice banner ladder recipe tent contract playlist poster kettle budget trailer camera roster "
        "printer survey piano manual badge heater".split(),
        "meetup workshop picnic rehearsal audit concert retreat auction tournament exhibition".split(),
        [
            "{name} brings the {thing} to the {event}",
            "Missed you at the {event}, {name}! How is the {thing}?",
            "@{name} could you check the {thing} before the {event}?",
            "Thanks for fixing the {thing} after the {event}, {name}",
            "{name} and {other} disagree about the {thing}",
            "Notes on the {thing} from {name}: https://wiki.example.org/{event}/notes",
            "@{name} @{other} the {event} needs {number} more helpers for the {thing}",
            "I owe {name} {number} euros for the {thing}",
            "Thanks, {name}!",
            "@{name} https://wiki.example.org/{event}/notes",
        ],
    ),
    "Chinese": (
        "王小明 李华 张伟 陈静 刘洋 赵敏 孙强 周杰 吴芳 郑爽 黄磊 林峰".split(),
        "投影仪 发票 横幅 梯子 菜谱 帐篷 合同 歌单 海报 水壶 预算 拖车 相机 名单 打印机 问卷 钢琴 手册 "
        "胸牌 暖气".split(),
        "聚会 讲座 野餐 排练 审计 音乐会 团建 拍卖 比赛 展览".split(),
        [
            "{name}带{thing}来{event}",
            "{name}、{event}上没见到你、{thing}怎么样了?",
            "@{name} 请在{event}之前检查{thing}",
            "{event}以后{name}修好了{thing}",
            "{name}和{other}对{thing}有分歧",
            "{name}关于{thing}的笔记 https://wiki.example.org/{number}",
            "我欠{name}{number}元{thing}的钱",
            "{event}的{thing}还需要{number}位帮手",
            "谢谢{name}!",
        ],
    ),
}


@pytest.mark.parametrize(("language", "seed"), [("English", 0), ("Chinese", 1)])
def test_forty_removals_among_a_thousand_messages_mark_at_most_four_others(db, language, seed):
    chance, (names, things, events, frames) = random.Random(seed), LANGUAGES[language]
    said = {}
    while len(said) < 1_000:
        speaker, name, other = chance.sample(names, 3)
        parts = {"thing": chance.choice(things), "event": chance.choice(events), "number": chance.randint(2, 60)}
        said[chance.choice(frames).format(name=name, other=other, **parts)] = speaker
    ids = chat(db, [(speaker, text) for text, speaker in said.items()])
    counted = sum(repeats_after(db, *db.memory.forget(id, "retract")) for id in chance.sample(ids, 40))
    assert counted <= 4 and len(marked(db)) <= 4
