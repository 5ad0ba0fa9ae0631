"""What conflicts teach about queues, and which turns transactions take because of it."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import WriteConflict
from memoradb.storage.overlay import Overlay
from memoradb.storage.transactions import writer_queue
from memoradb.storage.transactions.contention import BLIND_TURNS, RECENT_NS, Contention
from memoradb.storage.transactions.writer_queue import LEASE_SECONDS, Turn
from memoradb.storage.view import Element
from tests.storage.work import calls_to
from tests.storage.workload import commit

STATEMENT = ("statement", None)
"""The key of a first statement of an unrestricted caller."""


def nodes(*numbers):
    return frozenset((Element.NODE, number) for number in numbers)


def conflict(contention, clashed, is_predicted=True, turn=None):
    """Record a conflict on some nodes, or on a phantom if there are none, and return the statement's entry."""
    contention.record(nodes(*clashed), nodes(*clashed), STATEMENT, is_predicted, turn, None)
    return contention.find(STATEMENT)


@pytest.fixture
def contention():
    return Contention(ManualClock())


def test_a_conflict_is_forgotten_after_a_while():
    clock = ManualClock()
    contention = Contention(clock)
    assert calls_to(clock.monotonic_ns, lambda: contention.is_recent) == 0
    assert conflict(contention, [0]) and contention.is_recent
    clock.advance(RECENT_NS)
    assert not contention.find(STATEMENT) and not contention.is_recent


@pytest.mark.parametrize(
    ("conflicts", "queue", "is_roaming", "is_blind"),
    [
        pytest.param([([0], True)], 1, False, False, id="predicted"),
        pytest.param([([0], False)], 1, False, True, id="unpredicted"),
        pytest.param([([], False)], 1, True, True, id="phantom"),
        pytest.param([([0], True), ([0], True)], 1, False, False, id="the same node again"),
        pytest.param([([0], True), ([1], True)], 2, False, True, id="another node"),
        pytest.param([([0], False), ([1], True)], 2, False, True, id="another node during blind turns"),
        pytest.param([([], False), ([1], True)], 1, True, True, id="roaming on"),
        pytest.param([([], True), ([1], True)], 2, False, True, id="roaming without blind turns"),
        pytest.param([([0], True), ([1], True), ([], False), ([0], True)], 1, True, True, id="roaming to a queue"),
    ],
)
def test_conflicts_decide_the_queue_of_a_statement(contention, conflicts, queue, is_roaming, is_blind):
    for clashed, is_predicted in conflicts:
        entry = conflict(contention, clashed, is_predicted)
    assert (entry.queue.number, entry.is_roaming, entry.blind_turns > 0) == (queue, is_roaming, is_blind)


def test_a_lease_doubles_whenever_it_was_too_short(contention):
    turn, leases = Turn(conflict(contention, [0]).queue, None), []
    for has_expired in (False, True, True):
        turn.has_expired = has_expired
        leases.append(conflict(contention, [0], turn=turn).lease_seconds / LEASE_SECONDS)
    assert leases == [1, 2, 4]


@pytest.fixture
def engine(monkeypatch):
    monkeypatch.setattr(writer_queue, "monotonic", lambda: 0.0)  # no lease ends
    with memoradb.open(clock=ManualClock()) as db:
        commit(db.storage, lambda view: view.create_nodes(3, ["N"], {}))
        yield db.storage


def writing(engine, written, statement="statement"):
    """Begin a transaction whose first statement has written some nodes."""
    transaction = engine.begin()
    transaction.contender.begin_statement(lambda: statement, transaction.overlay)
    for node in written:
        transaction.view.set_item(Element.NODE, node, "k", 1)
    return transaction


def occupy(queue, thread=None):
    turn = Turn(queue, thread)
    assert turn.try_acquire()
    return turn


@pytest.mark.parametrize(
    ("node", "blind_turns", "has_turn", "left"), [(0, 2, True, 2), (1, 2, True, 1), (1, 0, False, 0)]
)
def test_a_blind_turn_is_spent_only_on_nodes_without_a_queue(engine, node, blind_turns, has_turn, left):
    entry, transaction = conflict(engine.contention, [0]), writing(engine, [node])
    entry.blind_turns = blind_turns
    assert (transaction.contender.first_turn(transaction.overlay) is not None) == has_turn
    assert entry.blind_turns == left


@pytest.mark.parametrize(
    ("clashed", "written", "statement", "waits"),
    [
        ([0], [0], "other", True),
        ([0], [1], "other", False),
        ([0], [1], "statement", False),
        ([], [1], "statement", True),
        ([], [], "statement", False),
    ],
)
def test_a_commit_waits_if_it_writes_a_contended_node_or_roams(engine, clashed, written, statement, waits):
    occupy(conflict(engine.contention, clashed).queue)
    assert writing(engine, written, statement).try_commit_turn() != waits


def test_a_free_commit_turn_is_taken_once(engine):
    queue, transaction = conflict(engine.contention, [0]).queue, writing(engine, [0])
    assert transaction.try_commit_turn() and transaction.try_commit_turn()
    assert len(queue.turns) == 1


def test_without_contention_a_commit_does_not_list_its_writes(engine):
    assert calls_to(Overlay.write_set, writing(engine, [0]).try_commit_turn) == 0


def test_an_exclusive_transaction_needs_no_turn(engine):
    with engine.begin(exclusive=True) as transaction:
        assert transaction.try_commit_turn()


def test_a_commit_that_is_going_to_fail_does_not_wait(engine):
    occupy(conflict(engine.contention, [0]).queue)
    engine.contention.note_change(nodes(0), engine.position + 1)
    assert writing(engine, [0]).try_commit_turn()


def test_a_thread_never_waits_for_its_other_transaction(engine, monkeypatch):
    monkeypatch.setattr(writer_queue, "WAITERS_MAX", 0)
    queue, transaction = conflict(engine.contention, [0]).queue, writing(engine, [0])
    occupy(queue, thread=1)
    transaction.contender.thread = 1
    assert not transaction.take_turn(Turn(queue, 1))
    assert transaction.try_commit_turn()


def test_a_full_queue_refuses_a_transaction_and_names_itself(engine, monkeypatch):
    monkeypatch.setattr(writer_queue, "WAITERS_MAX", 0)
    queue = conflict(engine.contention, [0]).queue
    occupy(queue)
    with pytest.raises(WriteConflict, match="Too many") as refusal:
        writing(engine, [0]).take_turn(Turn(queue, None))
    assert refusal.value.turn == queue.number


def test_a_turn_on_the_latest_state_needs_no_restart_and_serves_the_commit_too(engine):
    queue, transaction = conflict(engine.contention, [0]).queue, writing(engine, [0])
    assert not transaction.take_turn(Turn(queue, None))
    assert transaction.try_commit_turn()


@pytest.mark.parametrize(("written", "is_roaming"), [([0], False), ([], False), ([1], True)])
def test_a_statement_roams_if_it_writes_other_nodes_after_its_restart(engine, written, is_roaming):
    entry, transaction = conflict(engine.contention, [0]), writing(engine, [0])
    commit(engine, lambda view: view.create_node([], {}))
    assert transaction.take_turn(transaction.contender.first_turn(transaction.overlay))
    for node in written:
        transaction.view.set_item(Element.NODE, node, "k", 1)
    transaction.commit()
    assert (entry.is_roaming, entry.blind_turns) == (is_roaming, BLIND_TURNS if is_roaming else 0)
