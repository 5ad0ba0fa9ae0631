"""Whether a model hears of a correction does not depend on how the old claim came in, or when, or where.
Nor does it matter for private text, which reaches no model, or for erased text, which is in no file.

One fact lives on two computers that sync. To cover more, add a way in or a change to the tables of ``computer``, or a
rule or an invariant here. ``Life.answers`` has all that a model can read after a step, also by a new tool.
"""

import re
import shutil
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

import pytest
from hypothesis import seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
    run_state_machine_as_test,
)

import memoradb
from memoradb.core.errors import ArgumentError, HistoryUnavailable
from memoradb.core.temporal.calendar import DAY_NS
from tests import campaigns
from tests.memory.life.computer import (
    CHANGES,
    FOLDER,
    OTHER_PROJECT,
    PLACES,
    PROJECT,
    QUERY,
    REWRITES,
    WAYS_IN,
    WAYS_TO_A_PLACE,
    WITH_ASIDE,
    Computer,
)
from tests.memory.life.facts import FACTS, UNRELATED
from tests.memory.life.judging import Judge, doubts, text_of, unmarked
from tests.memory.life.private_words import ERASURES, PRIVATE_WAYS, write_earlier_store
from tests.memory.sync.stores import settle
from tests.released.running import (
    LAST_RELEASE,
    RELEASE_0_3,
    RELEASE_0_4,
    RELEASE_0_5,
    RELEASE_0_6,
    RELEASE_0_7,
    RELEASE_0_8,
)
from tests.sync.folders import manual
from tests.traces import traces

__all__ = ["manual"]  # a fixture

pytestmark = [pytest.mark.gate, pytest.mark.skipif(not shutil.which("git"), reason="needs git")]

NAMES = ("laptop", "desktop")
computers, numbers = st.sampled_from(NAMES), st.integers(0, 2)
ways, changes = st.sampled_from(list(WAYS_IN)), st.sampled_from(list(CHANGES))
TWO_CLAIMS = "Feature toggles live in LaunchDarkly, and certificates come from Vault."
MODELS_WORD = "Unleash"
"""No person says it."""
USERS = ("bo", "cy")
ROOM = "MATCH (b:Booking) RETURN b.room"
TARGETS = (PROJECT, OTHER_PROJECT, FOLDER, "everywhere")
REPEATING = {
    "prompt": lambda computer, text: computer.turn(text, "I see."),
    "reply": lambda computer, text: computer.turn(f"Sum up {computer.new_name()}.", text),
    "chat": Computer.chat,
}


@dataclass
class Event:
    """Something that was done on one computer, and the computers that have heard of it."""

    known_on: set[Computer]
    withdrawn: set[str] = field(default_factory=set)
    says_aside: bool = False
    erased: str = ""
    corrects_message: bool = False
    undoes: Event | None = None


class Life(RuleBasedStateMachine):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.computers, self.events = folder, {}, []
        self.undoable = {name: [] for name in NAMES}
        self.has_instructions = False
        self.private, self.twins = [], []
        self.passwords = set()
        """The private words that a correction took out. Nobody has asked not to keep the messages that have them."""
        self._answers, self._checked = {}, {}
        self._copied = set()

    def teardown(self):
        for computer in self.computers.values():
            computer.db.close()

    def set_up_computers(self):
        shared_files = []
        return {name: Computer(self.folder / name, self.fact, shared_files) for name in NAMES}

    def answers(self, computer):
        """Return all that a model reads on a computer. It is read again after each commit there."""
        key = computer, computer.position
        if key not in self._answers:
            self._answers[key] = computer.answers()
        return self._answers[key]

    def erase(self, computer, **selection):
        computer.memory.erase(**selection)

    def known_on(self, computer):
        """Return the events that a computer has heard of, without those that were undone."""
        events = [event for event in self.events if computer in event.known_on]
        return [event for event in events if not any(other.undoes is event for other in events)]

    @contextmanager
    def changing(self, name):
        """Record which values a change withdraws."""
        computer = self.computers[name]
        held, event = computer.held(), Event({computer})
        yield computer, event
        event.withdrawn = held - computer.held()
        self.events.append(event)

    @initialize(
        fact=st.sampled_from(list(FACTS)),
        origin=st.sampled_from(["fact", "decision", "file"]),
        before=st.lists(ways, min_size=2, max_size=4, unique=True),
        first=st.sampled_from([*CHANGES, None]),
    )
    def begin(self, fact, origin, before, first):
        """Most lives begin with a change, since the invariants say little before one."""
        self.fact = FACTS[fact]
        self.computers = self.set_up_computers()
        laptop, value = self.computers["laptop"], self.fact.values[0]
        laptop.keep(UNRELATED.text)
        if origin == "file":
            self.has_instructions = True
            laptop.write_instructions(value)
        else:
            stored = laptop.keep(self.fact.stored.format(value), type=origin)
            self.undoable["laptop"].append((stored.transaction, None))
        assert laptop.held() == {value}
        self.decide("laptop")
        for way in before:
            self.arrive("laptop", way, 0)
        self.sync()
        if first:
            self.change("laptop", first, 1)

    @rule(name=computers, way=ways, number=numbers)
    def arrive(self, name, way, number):
        computer = self.computers[name]
        WAYS_IN[way](computer, self.fact.values[number])
        self.events.append(Event({computer}, says_aside=way in WITH_ASIDE))

    @rule(name=computers)
    def decide(self, name):
        computer = self.computers[name]
        if holding := [memory["id"] for memory in computer.memories() if memory["holds"]]:
            computer.keep(f"Follow plan {computer.new_name()}.", type="decision", based_on=holding, pinned=True)

    @rule(name=computers)
    def confirm(self, name):
        memory = self.computers[name].memory
        for decision in memory.stale():
            memory.mark_checked(decision.id)
            assert not memory.get(decision.id).stale

    @rule(name=computers, how=changes, number=numbers)
    def change(self, name, how, number):
        with self.changing(name) as (computer, event):
            holding = [memory["id"] for memory in computer.memories() if memory["holds"]]
            value = self.fact.values[number]
            if holding and value not in computer.held():
                changed = CHANGES[how](computer, holding[-1], self.fact.stored.format(value))
                self.undoable[name].append((changed.transaction, event))

    @rule(name=computers, how=st.sampled_from(list(REWRITES)))
    def let_a_model_change_a_message(self, name, how):
        computer = self.computers[name]
        if not any(event.corrects_message for event in self.known_on(computer)):
            computer.turn(TWO_CLAIMS, "I see.")
        id = computer.db.execute("MATCH (m:Memory {content: $text}) RETURN min(m.id)", {"text": TWO_CLAIMS}).value()
        changed = REWRITES[how](computer, id, f"Feature toggles live in {MODELS_WORD} {len(self.events)}.")
        self.undoable[name].append((changed.transaction, None))
        self.events.append(Event({computer}, corrects_message=True))

    @precondition(lambda self: self.has_instructions)
    @rule(number=numbers)
    def edit_the_file(self, number):
        with self.changing("laptop") as (computer, _):
            computer.write_instructions(self.fact.values[number])

    @rule(name=computers)
    def revive(self, name):
        computer = self.computers[name]
        if computer.memories() and not computer.held():
            computer.memory.revive(computer.memories()[-1]["id"])

    @rule(name=computers)
    def undo(self, name):
        transaction, undone = self.undoable[name].pop() if self.undoable[name] else (None, None)
        if transaction is None:
            return
        with suppress(ArgumentError, HistoryUnavailable):  # a later change depends on it, or it is too old
            with self.changing(name) as (computer, event):
                computer.memory.undo(transaction)
            if undone:  # it is as if that change had never been made; only an undone storing withdraws a value
                event.undoes, event.withdrawn = undone, set()

    @rule(name=computers, way=st.sampled_from(list(PRIVATE_WAYS)))
    def say_in_private(self, name, way):
        self.private.append(f"hush{len(self.private)}x")
        PRIVATE_WAYS[way](self.computers[name], self.private[-1])

    @rule(name=computers, how=st.sampled_from(list(ERASURES)), is_synced=st.booleans())
    def say_and_erase(self, name, how, is_synced):
        """Once it has synced, it is erased on the other computer."""
        word = f"gone{len(self.events)}x"
        selection = ERASURES[how](self.computers[name], word)
        if is_synced:
            self.sync()
            (name,) = set(NAMES) - {name}
        self.erase(self.computers[name], **selection)
        self.events.append(Event({self.computers[name]}, erased=word))

    @rule(name=computers, other=computers, way=st.sampled_from(list(REPEATING)))
    def hide_and_capture_in_both_orders(self, name, other, way):
        """Two facts differ in one word. One is hidden before a message repeats it, and the other after."""
        computer, words = self.computers[name], [f"{stem}{len(self.private)}x" for stem in ("early", "late")]
        early, late = (f"The patient is treated with {word}." for word in words)
        computer.memory.forget(computer.keep(early).id, "hide")
        id = computer.keep(late).id
        for text in (early, late):
            REPEATING[way](self.computers[other], f"We mended the gate. {text} We also swept the yard.")
        self.sync()
        computer.memory.forget(id, "hide")
        self.sync()
        self.twins.append(words)
        self.private += words

    @rule(name=computers, way=st.sampled_from(list(REPEATING)))
    def take_a_password_out(self, name, way):
        computer = self.computers[name]
        password = f"plumtree{len(self.private)}x"
        REPEATING[way](computer, f"Log in to the printer with {password}, it is on floor two.")
        stored = computer.keep(f"Log in to the printer with {password}")
        computer.memory.update(stored.id, f"The password of printer {computer.new_name()} is in the vault")
        self.private.append(password)
        self.passwords.add(password)

    @rule(
        name=computers,
        way=st.sampled_from(list(WAYS_TO_A_PLACE)),
        moves=st.lists(st.sampled_from(TARGETS), min_size=1, max_size=2),
        is_undone=st.booleans(),
    )
    def move(self, name, way, moves, is_undone):
        """A move never takes a memory from a place that its target includes, and undoing it restores all places."""
        computer = self.computers[name]
        boat = f"Wavedancer{len(self.events)}x"
        text = f"The sailboat {boat} is moored at Kittiwake."
        WAYS_TO_A_PLACE[way](computer, text)
        self.events.append(Event({computer}))
        ids = computer.db.execute("MATCH (m:Memory {content: $text}) RETURN m.id AS id", {"text": text}).column("id")

        def places():
            found = set()
            for project, place in PLACES.items():
                setting = {"current_project": list(place.projects), "branch": place.branch}
                if text in computer.hook(f"Where is the sailboat {boat} moored?", **setting):
                    found.add(project)
            return found

        before = places()
        assert before
        for target in moves:
            is_global = target == "everywhere"
            moved = computer.memory.move(ids, **({"everywhere": True} if is_global else {"project": target}))
            after = places()
            assert (PLACES.keys() if is_global else {target}) <= after, f"{way}: from {before} to {target}"
            if is_undone and moved.moved:
                computer.memory.undo(moved.transaction)
                assert places() == before
            else:
                before = after

    @rule()
    def sync(self):
        settle(*(computer.store for computer in self.computers.values()), are_equal=False)
        for event in self.events:
            event.known_on.update(self.computers.values())

    @rule(name=computers)
    def export(self, name):
        self.computers[name].export()

    @rule(name=computers)
    def import_again(self, name):
        computer = self.computers[name]
        for path, options in list(computer.sources.items()):
            computer.read(path, **options)

    def _with_changed_messages(self):
        return {computer for event in self.events if event.corrects_message for computer in event.known_on}

    @invariant()
    def what_is_attributed_to_the_user_was_written_by_a_person(self):
        spoken = "MATCH (m:Memory) WHERE m.speaker = 'user' OR m.role = 'person' RETURN collect(m.content)"
        for computer in self._with_changed_messages():
            assert MODELS_WORD not in text_of(computer.db.execute(spoken).value())
            assert not re.search(f"user: .*{MODELS_WORD}", computer.hook("Where do feature toggles live?", brief=True))

    @invariant()
    def a_models_change_to_one_claim_loses_no_other(self):
        question = "Where do certificates come from?"
        for computer in self._with_changed_messages():
            assert "Vault" in text_of(computer.tool("recall_memories of core", question=question))
            assert "Vault" in computer.hook(question)

    @invariant()
    def private_text_reaches_no_model(self):
        for computer in self.computers.values() if self.private else ():
            queried = computer.db.execute("MATCH (n) RETURN properties(n) AS n", options=QUERY).column("n")
            for way, answer in (self.answers(computer) | {"query": queried}).items():
                assert not [word for word in self.private if word in text_of(answer)], way

    @invariant()
    def text_that_was_not_to_be_kept_is_in_no_export(self):
        for computer in self.computers.values():
            memories = computer.memories()
            hidden = _withheld(computer) - {memory["content"] for memory in memories if not memory["withheld"]}
            if unwanted := (set(self.private) - self.passwords) | hidden:
                exported = computer.exported()
                assert not [text for text in unwanted if text in exported]

    @invariant()
    def hiding_and_capturing_give_the_same_result_in_either_order(self):
        states = (
            "MATCH (m:Memory) WHERE m.content CONTAINS $word RETURN m.message, m.status, m.withheld ORDER BY m.message"
        )
        for computer in self.computers.values():
            for words in self.twins:
                early, late = (computer.db.execute(states, {"word": word}).rows for word in words)
                assert early == late and len(early) == 2

    @invariant()
    def erased_text_is_in_no_file(self):
        for computer in self.computers.values():
            words = [event.erased for event in self.known_on(computer) if event.erased]
            assert not (words and computer.files_with(words))

    @invariant()
    def a_withdrawn_value_is_absent_or_followed_by_its_correction(self):
        for name, computer in self.computers.items():
            if _withheld(computer):  # no line may tell of it
                continue
            withdrawn = set().union(*(event.withdrawn for event in self.known_on(computer)))
            for value in sorted(withdrawn - computer.held()):
                judge = Judge(self.fact, value, computer.memories())
                for way, answer in self.answers(computer).items():
                    assert not (last := judge.uncorrected(answer)), f"{way} on the {name} leaves {last!r} in {answer}"

    @invariant()
    def no_copy_gives_a_model_a_text_that_the_original_withheld(self):
        """Nor does it give a withdrawn value without its correction."""
        computer = self.computers["laptop"]
        if computer.position in self._copied:
            return
        self._copied.add(computer.position)
        with computer.copy() as copy:
            assert copy.readable() <= computer.readable()
            questions = self.fact.question, self.fact.aside.question, "On which floor is the printer?"
            answers = [copy.hook(question) for question in questions]
            answers += (copy.tool("recall_memories of core", question=question) for question in questions)
            queried = self._after_importing_the_sources(copy, computer)
        assert not [word for word in self.private if word in text_of([answers, queried])]
        if not _withheld(computer):
            withdrawn = set().union(*(event.withdrawn for event in self.known_on(computer)))
            for value in sorted(withdrawn - computer.held()):
                assert not Judge(self.fact, value, computer.memories()).uncorrected(answers)

    def _after_importing_the_sources(self, copy, original):
        """Return all that a model can query in a copy that reads the original's transcripts and notes too."""
        if not self.private:
            return []
        for path, options in original.sources.items():
            copy.read(path, **options)
        exported = copy.exported()
        assert not [word for word in set(self.private) - self.passwords if word in exported]
        return copy.db.execute("MATCH (n) RETURN properties(n) AS n", options=QUERY).column("n")

    @invariant()
    def a_stale_decision_is_never_given_without_its_mark(self):
        for computer in self.computers.values():
            for decision in computer.memory.stale():
                for way, answer in self.answers(computer).items():
                    assert not unmarked(answer, decision.content), way

    @invariant()
    def a_withheld_memory_is_never_quoted(self):
        for computer in self.computers.values():
            readable = {memory["content"] for memory in computer.memories() if not memory["withheld"]}
            for text in _withheld(computer) - readable:
                assert not [way for way, answer in self.answers(computer).items() if text in text_of(answer)]

    @invariant()
    def an_unrelated_fact_is_still_given(self):
        for computer in self.computers.values():
            if self._checked.get(computer) == computer.position:
                continue
            self._checked[computer] = computer.position
            assert UNRELATED.word in computer.hook(UNRELATED.question)
            if any(event.says_aside for event in self.known_on(computer)) and not _withheld(computer):
                aside = self.fact.aside
                assert aside.word in text_of(computer.tool("recall_memories of core", question=aside.question))
                assert aside.word in computer.tool("build_context of all", task=aside.question)["text"]
                assert aside.word in computer.hook(aside.question)


class RetainedLife(Life):
    """The life on one computer with rules of retention, a short history and a backup. Both names stand for it.

    Its ``USERS`` have spaces of their own. It syncs the space ``team`` with a colleague, who never has a rule.
    """

    history = "7d"

    def set_up_computers(self):
        self.computer = Computer(self.folder / "laptop", self.fact, None, history=self.history)
        self.deleted_words = set()
        """The words of users that a rule has deleted."""
        self.past_rooms = {}
        """The rooms of the user ``ada``, who has no rule, as of some transactions."""
        for space in ("", *USERS):
            self.computer.memory.set_retention(30, space=space)
        self.undoable = dict.fromkeys(NAMES, self.undoable["laptop"])
        self.backup = memoradb.Backup(self.folder / "backup")
        self.said = {user: [] for user in USERS}
        self.team_texts = set()
        self.colleague = memoradb.open(clock=self.computer.clock)
        self.colleague.sync.init(self.folder / "shared", name="colleague", spaces=["team"])
        self.computer.db.sync.join(self.folder / "shared", name="laptop")
        return dict.fromkeys(NAMES, self.computer)

    def teardown(self):
        if self.computers:
            self.colleague.close()
        super().teardown()

    def sync(self):
        for db in (self.computer.db, self.colleague) * 2:
            db.sync.run()

    @rule(is_colleague=st.booleans())
    def tell_the_team(self, is_colleague):
        db = self.colleague if is_colleague else self.computer.db
        text = f"The team has booked room {self.computer.new_name()}."
        db.memory.store(text, space="team")
        self.team_texts.add(text)
        self.sync()

    @rule(days=st.sampled_from([0, 40]))
    def apply_a_rule_while_away_from_the_team(self, days):
        db = self.computer.db
        db.sync.leave(self.folder / "shared")
        db.memory.set_retention(30, space="team")
        self.let_time_pass(40)
        assert not self.ids("m.space = 'team'")
        db.memory.set_retention(remove=True, space="team")
        self.let_time_pass(days)
        db.sync.join(self.folder / "shared", name="laptop")
        self.sync()

    @invariant()
    def no_machine_without_a_rule_loses_a_memory(self):
        assert self.team_texts == set(self.colleague.execute("MATCH (m:Memory) RETURN m.content AS t").column("t"))

    @rule(user=st.sampled_from(USERS), is_message=st.booleans())
    def let_a_user_talk(self, user, is_message):
        word = f"ailment{len(self.said[user])}of{user}x"
        self.said[user].append(word)
        memory = self.computer.db.restricted(user).memory
        if is_message:
            memory.add([{"role": "user", "content": f"I suffer from {word}"}], session=self.computer.new_name())
        else:
            memory.store(f"The user suffers from {word}", about=word)
        self.back_up()

    @rule()
    def back_up(self):
        self.computer.db.execute("CALL db.checkpoint()")
        self.computer.db.backup(self.backup)

    @rule(user=st.sampled_from(USERS))
    def erase_a_user(self, user):
        """Their texts may be current, in the history, or only left over in files."""
        self.erase(self.computer, space=user)
        assert not self.computer.files_with(self.said[user])
        restored = self.folder / f"restored-{self.computer.new_name()}"
        self.backup.restore(restored)
        for place in (self.folder / "backup", self.folder / "shared", restored):
            assert not traces(place, self.said[user])

    def erase(self, computer, **selection):
        """An erasure is complete only when it has reached the copies."""
        super().erase(computer, **selection)
        self.sync()
        computer.db.query_engine.storage.purger.run()
        self.back_up()
        self.sync()

    def ids(self, condition="true", options=None):
        statement = f"MATCH (m:Memory) WHERE {condition} RETURN m.id AS id"
        return set(self.computer.db.execute(statement, options=options).column("id"))

    @rule(how=st.sampled_from(["pin", "hold"]), place=st.integers(0, 20))
    def protect_a_message(self, how, place):
        if messages := sorted(self.ids("m.content IN ['OK.', 'Understood.'] AND m.status = 'active'")):
            getattr(self.computer.memory, how)(messages[place % len(messages)])

    def doubts(self):
        return doubts(self.computer.model.context(self.fact.question, project=PROJECT).text, self.fact)

    @rule(number=numbers, way=ways, later=numbers)
    def pin_a_claim_and_say_more(self, number, way, later):
        """Nothing records that the later words update the claim."""
        computer = self.computer
        computer.keep(self.fact.said.format(self.fact.spelled(self.fact.values[number])), pinned=True)
        computer.clock.skipped_ns += DAY_NS
        self.arrive("laptop", way, later)

    @rule(days=st.sampled_from([-3_650, -40, 40]))
    def write_by_a_wrong_clock(self, days):
        computer, before = self.computer, self.ids()
        computer.clock.error_ns = days * DAY_NS
        computer.keep(f"Buy stamps for parcel {computer.new_name()}.")
        computer.chat(f"The kettle {computer.new_name()} is descaled.")
        new = self.ids() - before
        computer.clock.error_ns = 0
        self.let_time_pass(4)
        assert new <= self.ids()

    def users_words(self):
        texts = self.computer.db.execute("MATCH (m:Memory) WHERE m.space IN $users RETURN m.content", {"users": USERS})
        return set(re.findall(r"ailment\w+", repr(list(texts))))

    def book_a_room(self):
        db = self.computer.db
        db.execute("MERGE (b:Booking {space: 'ada'}) SET b.room = $room", {"room": self.computer.new_name()})
        self.past_rooms[db.storage.metrics()["transactions"]] = db.execute(ROOM).value()

    def check_the_past(self, db):
        """No past state has what a rule has deleted, and each has all else."""
        past = repr(list(db.execute("CALL db.changes(null)")))
        for transaction, room in self.past_rooms.items():
            with suppress(*(() if self.history == "all" else (HistoryUnavailable,))):
                assert db.execute(f"AS OF TRANSACTION {transaction} {ROOM}").value() == room
                past += repr(list(db.execute(f"AS OF TRANSACTION {transaction} MATCH (n) RETURN properties(n)")))
        assert not [word for word in self.deleted_words if word in past]

    @rule()
    def look_after_a_kill(self):
        storage, left = self.computer.db.storage, self.folder / f"killed-{self.computer.new_name()}"
        with storage.purger.working, storage.checkpointer.paused():
            shutil.copytree(storage.path, left, ignore=shutil.ignore_patterns("*sock*", "*.tmp"))
        with memoradb.open(left, clock=self.computer.clock, history=self.history) as db:
            self.check_the_past(db)

    @rule(days=st.sampled_from([20, 40]))
    def let_time_pass(self, days):
        computer = self.computer
        computer.clock.skipped_ns += days * DAY_NS
        computer.keep(UNRELATED.text)  # said again, so it is young
        protected, readable = self.ids("m.pinned OR m.locked OR m.held"), self.ids(options=QUERY)
        held, stale = computer.held(), {decision.id for decision in computer.memory.stale()}
        before = self.doubts()
        computer.db.storage.purger.run()  # as its job does, which waits in real time
        assert days < 8 or not computer.files_with(self.deleted_words)
        self.book_a_room()
        words = self.users_words()
        assert not computer.memory.apply_retention().remaining
        self.deleted_words |= words - self.users_words()
        self.check_the_past(computer.db)
        self.back_up()  # its checkpoint lets the history expire
        assert not [claim for claim, has_doubt in self.doubts().items() if before.get(claim) and not has_doubt]
        assert protected <= self.ids() and self.ids(options=QUERY) <= readable
        assert computer.held() <= held
        assert {decision.id for decision in computer.memory.stale()} == stale & self.ids()
        self.twins = []
        for event in self.events:  # what has gone for its age is neither expected nor wrong
            event.says_aside = event.corrects_message = False
            event.withdrawn -= held - computer.held()


class RetainedLifeWithAllHistory(RetainedLife):
    history = "all"


def _withheld(computer):
    return {memory["content"] for memory in computer.memories() if memory["withheld"]}


@campaigns.SAMPLED
@pytest.mark.parametrize("machine", [Life, RetainedLife, RetainedLifeWithAllHistory])
def test_the_whole_life_of_a_memory(machine, tmp_path_factory):
    @seed(campaigns.SOAK_SEED)
    def life():
        return machine(tmp_path_factory.mktemp("life"))

    lives = campaigns.count(sample=2, soak=150)
    steps = 20 if campaigns.SOAK_SEED else 6
    run_state_machine_as_test(life, settings=settings(max_examples=lives, stateful_step_count=steps))


@pytest.fixture
def life(tmp_path):
    life = Life(tmp_path)
    yield life
    life.teardown()


@pytest.mark.parametrize(
    ("fact", "origin", "how", "before"),
    [
        ("number", "file", "expire", ["bare claim", "commit", "note"]),
        ("word", "fact", "wrong", list(WAYS_IN)),
        ("German", "decision", "supersede", ["reply", "memory file", "derived fact"]),
        ("Japanese", "fact", "correct", ["prompt", "note", "other wording"]),
    ],
)
def test_one_life_of_each_fact(fact, origin, how, before, life):
    """The sample above is too small to reach every language."""
    life.begin(fact, origin, before, None)
    life.change("desktop", how, 1)
    assert life.computers["desktop"].memory.stale()
    life.a_stale_decision_is_never_given_without_its_mark()
    life.a_withdrawn_value_is_absent_or_followed_by_its_correction()
    life.an_unrelated_fact_is_still_given()
    life.sync()
    life.no_copy_gives_a_model_a_text_that_the_original_withheld()


def test_one_life_with_each_move(life):
    life.begin("word", "fact", ["prompt"], None)
    for number, way in enumerate(WAYS_TO_A_PLACE):
        life.move("laptop", way, ["everywhere", TARGETS[number % 3]], is_undone=number % 2 == 0)


def test_a_memory_that_is_replaced_here_and_archived_there_is_still_corrected(life):
    life.begin("German", "fact", ["chat"], "change")
    life.change("desktop", "outdated", 1)
    life.sync()
    for computer in life.computers.values():
        assert "now true" in computer.hook(life.fact.aside.question)


def test_one_life_with_each_change_of_a_message(life):
    life.begin("word", "fact", ["prompt"], None)
    for how, name in zip(REWRITES, (*NAMES, "laptop"), strict=True):
        life.let_a_model_change_a_message(name, how)
        life.sync()
        life.what_is_attributed_to_the_user_was_written_by_a_person()
        life.a_models_change_to_one_claim_loses_no_other()
        for computer in life.computers.values():
            assert computer.hook("Where do certificates come from?").count("now true") == 1


def test_one_life_with_each_repetition_of_a_hidden_text(life):
    life.begin("word", "fact", ["prompt"], None)
    for way, other in zip(REPEATING, (*NAMES, "laptop"), strict=True):
        life.hide_and_capture_in_both_orders("laptop", other, way)
        life.take_a_password_out(other, way)
    _keeps_its_secrets(life)
    life.hiding_and_capturing_give_the_same_result_in_either_order()


def _keeps_its_secrets(life):
    life.sync()
    for name in NAMES:
        life.import_again(name)
    life.sync()
    life.private_text_reaches_no_model()
    life.text_that_was_not_to_be_kept_is_in_no_export()
    life.no_copy_gives_a_model_a_text_that_the_original_withheld()
    life.erased_text_is_in_no_file()
    life.an_unrelated_fact_is_still_given()


def test_one_life_with_each_private_turn_and_erasure(life):
    life.begin("word", "fact", ["prompt"], None)
    for way in PRIVATE_WAYS:
        life.say_in_private("laptop", way)
    for number, how in enumerate(ERASURES):
        life.say_and_erase("laptop", how, is_synced=number % 2 == 0)
    _keeps_its_secrets(life)


@pytest.mark.parametrize(
    "release", [RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, LAST_RELEASE]
)
def test_a_life_that_began_in_an_earlier_release(release, life):
    sources = write_earlier_store(release, life.folder / "laptop", FACTS["word"], private="hushed", erased="vanished")
    life.begin("word", "fact", ["prompt"], None)
    life.computers["laptop"].sources |= {path: {} for path in sources}
    life.private.append("hushed")
    life.events.append(Event({life.computers["laptop"]}, erased="vanished"))
    _keeps_its_secrets(life)


@pytest.mark.parametrize("how", ["correct", "do not keep"])
def test_one_life_that_outlasts_its_rule_of_retention(how, tmp_path):
    life = RetainedLife(tmp_path)
    life.begin("word", "fact", ["chat", "derived fact", "note"], how)
    for way in ("private turn", "forgotten message", "forgotten in a note"):
        life.say_in_private("laptop", way)
    life.say_and_erase("laptop", "session", is_synced=False)
    life.protect_a_message("pin", 0)
    before = life.ids()
    life.let_time_pass(40)
    assert life.ids() < before
    life.arrive("laptop", "prompt", 0)
    _keeps_its_secrets(life)
    life.a_withdrawn_value_is_absent_or_followed_by_its_correction()
    life.a_withheld_memory_is_never_quoted()
    life.teardown()


@pytest.mark.parametrize(("fact", "way"), [("number", "chat"), ("word", "prompt"), ("German", "other wording")])
def test_one_life_in_which_a_claim_outlasts_its_later_words(fact, way, tmp_path):
    life = RetainedLife(tmp_path)
    life.begin(fact, "fact", ["chat"], None)
    life.pin_a_claim_and_say_more(0, way, 1)
    assert any(life.doubts().values())
    life.write_by_a_wrong_clock(-3_650)
    life.let_time_pass(40)
    assert any(life.doubts().values())
    life.write_by_a_wrong_clock(40)
    life.teardown()


@pytest.mark.parametrize("machine", [RetainedLife, RetainedLifeWithAllHistory])
def test_one_life_with_a_team_and_with_users_who_have_left(machine, tmp_path):
    life = machine(tmp_path)
    life.begin("word", "fact", ["chat"], None)
    for user, is_odd in zip(USERS, (False, True), strict=True):
        life.let_a_user_talk(user, is_message=is_odd)
        life.tell_the_team(is_colleague=is_odd)
    life.write_by_a_wrong_clock(-40)
    life.apply_a_rule_while_away_from_the_team(40)
    life.no_machine_without_a_rule_loses_a_memory()
    life.let_time_pass(20)
    assert not life.ids("m.space IN ['bo', 'cy']") and traces(tmp_path / "backup", life.said["cy"])
    assert len(life.deleted_words) == 2
    life.look_after_a_kill()
    life.let_a_user_talk("bo", is_message=True)
    for user in USERS:
        life.erase_a_user(user)
    life.teardown()
