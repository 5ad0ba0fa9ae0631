"""Which operations an event runs, and in which order. The store is scripted, and the clock stands still."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from memoradb.memory.operations.remind import Briefing, briefing, deliver, remind
from memoradb.server.client import assistant
from memoradb.server.hook import delivery
from memoradb.server.hook.delivery import Delivery
from memoradb.server.hook.events import parse
from memoradb.server.hook.tool_calls import ToolCall

PROMPT = parse(b'{"hook_event_name": "UserPromptSubmit", "session_id": "s", "prompt": "Tea?"}')._replace(deadline=60)
START, STOP, COMPACTION = (PROMPT._replace(name=name) for name in ("SessionStart", "Stop", "PreCompact"))
COMMAND = PROMPT._replace(name="PreToolUse", tool_call=ToolCall("make", [], ""))
REMOTE = PROMPT._replace(remote=("scripted", "", ""))
NAMES = {briefing.statement: "briefing", remind.statement: "remind", deliver.statement: "deliver"}


class Store:
    """Stands for both the holder's session and a connection to a server."""

    def __init__(self):
        self.server, self.close, self.follow = Mock(), Mock(), AsyncMock(return_value="")
        self.connect = Mock(return_value=self)
        self.operations, self.inputs, self.texts = [], {}, {}

    def execute(self, statement, parameters, timeout_ms=None):
        name = NAMES[statement]
        self.operations.append(name)
        self.inputs[name] = parameters | parameters.get("options", {})
        return Mock(rows=[(self.texts.get(name, ""), [])])

    async def run(self, request, present):
        return Briefing(*self.execute(request.text, request.parameters).rows[0])

    def delivery(self, event, branch="main", has_left=False):
        return Delivery(
            self, event, {"session": event.session, "current_project": [], "branch": branch}, lambda: has_left
        )

    async def answer(self, event, is_written=True, **options):
        async with self.delivery(event, **options) as turn:
            told = await turn.text()
            if is_written:
                await turn.confirm()
        return told.text

    def tell(self, event, **options):
        return asyncio.run(self.answer(event, **options))


@pytest.fixture
def store(monkeypatch):
    store = Store()
    monkeypatch.setattr(delivery, "monotonic", lambda: 0)
    monkeypatch.setattr(delivery, "follow", store.follow)
    monkeypatch.setattr(assistant, "Remote", lambda *_: store)
    return store


@pytest.mark.parametrize(
    ("event", "operations", "follows"),
    [
        (PROMPT, "remind deliver", True),
        (PROMPT._replace(session=""), "remind", True),
        (PROMPT._replace(deadline=-1), "remind", True),
        (PROMPT._replace(client="goose"), "briefing remind deliver", True),
        (START, "briefing deliver", True),
        (START._replace(source="compact"), "briefing deliver", True),
        (START._replace(source="compact", client="windsurf"), "briefing", False),
        (START._replace(agent="a"), "briefing deliver", False),
        (COMMAND, "remind deliver", False),
        (REMOTE, "remind deliver", False),
        (COMPACTION, "briefing", False),
        (STOP, "", False),
    ],
)
def test_an_event_runs_only_what_its_model_can_use(store, event, operations, follows):
    store.tell(event)
    assert (store.operations, store.follow.called) == (operations.split(), follows)
    assert store.connect.call_count == (1 if event.remote else 0)


@pytest.mark.parametrize(("has_left", "told"), [(False, "Ada likes tea."), (True, "")])
def test_a_text_is_taken_from_the_outbox_only_for_a_hook_that_waits(store, has_left, told):
    store.texts["deliver"] = "Ada likes tea."
    assert store.tell(PROMPT, has_left=has_left) == told


def test_a_waiting_text_goes_at_once_when_the_work_is_slow(store):
    async def run():
        may_end = asyncio.Event()

        async def slow(*_):
            await may_end.wait()

        store.follow.side_effect, store.texts["deliver"] = slow, "Earlier"
        async with store.delivery(PROMPT._replace(deadline=0.052)) as turn:
            try:
                assert (await turn.text()).text == "Earlier" and store.operations == ["deliver"]
            finally:
                may_end.set()

    asyncio.run(run())


def test_a_remark_on_the_repository_is_kept_until_it_has_reached_the_model(store):
    store.follow.side_effect = ["It has moved.", "", ""]
    store.tell(START, is_written=False)
    assert [store.tell(event) for event in (COMPACTION, PROMPT, PROMPT)] == ["", "It has moved.", ""]


@pytest.mark.parametrize(
    ("event", "branch", "worktree"), [(PROMPT, "HEAD", "here"), (PROMPT, "main", None), (REMOTE, "HEAD", None)]
)
def test_a_local_worktree_stands_in_for_an_unnamed_branch(store, event, branch, worktree):
    store.tell(event._replace(folder="here"), branch=branch)
    assert store.inputs["remind"].get("worktree") == worktree


def test_a_prompt_counts_before_a_tool_call_in_the_same_event(store):
    store.tell(PROMPT._replace(tool_call=COMMAND.tool_call))
    assert store.inputs["remind"]["prompt"] == PROMPT.prompt


@pytest.mark.parametrize(
    ("event", "waits"), [(PROMPT, True), (COMPACTION, True), (STOP, False), (PROMPT._replace(session=""), False)]
)
def test_the_events_that_change_the_context_of_a_session_take_turns(store, event, waits):
    async def enter():
        async with store.delivery(event):
            pass

    async def run():
        async with store.delivery(event):
            second = asyncio.create_task(enter())
            await asyncio.sleep(0)
            assert second.done() is not waits
        await second

    asyncio.run(run())
