# Generated from memory.py by `make generate`.

from collections.abc import Callable, Mapping
from typing import Any, Final

from .operation import Operation, Operations
from .operations import activity as _activity
from .operations import browse as _browse
from .operations import change as _change
from .operations import curate as _curate
from .operations import distilling as _distilling
from .operations import erasing as _erasing
from .operations import facts as _facts
from .operations import insight as _insight
from .operations import inspecting as _inspecting
from .operations import learning as _learning
from .operations import lifecycle as _lifecycle
from .operations import listing as _listing
from .operations import messages as _messages
from .operations import names as _names
from .operations import policy as _policy
from .operations import projects as _projects
from .operations import provenance as _provenance
from .operations import questions as _questions
from .operations import recall as _recall
from .operations import remind as _remind
from .operations import repeats as _repeats
from .operations import retention as _retention
from .operations import review as _review
from .operations import sessions as _sessions
from .operations import sharing as _sharing
from .operations import sources as _sources
from .operations import store as _store
from .operations import summaries as _summaries
from .operations import topics as _topics

class Memory:
    """The memory operations. Each runs as one statement through ``execute``, in its transaction if it has one."""

    store = _store.store
    store_all = _store.store_all
    add = _messages.add
    recall = _recall.recall
    similar = _recall.similar
    context = _recall.context
    update = _change.update
    forget = _change.forget
    undo = _change.undo
    repeats = _repeats.repeats
    recent = _browse.recent
    concepts = _browse.concepts
    explore = _browse.explore
    statistics = _insight.statistics
    facts = _facts.facts
    merge = _curate.merge
    pin = _curate.pin
    lock = _curate.lock
    revive = _curate.revive
    browse = _listing.browse
    inspect = _inspecting.inspect
    history = _inspecting.history
    questions = _questions.questions
    ask_again = _questions.ask_again
    record_questions = _questions.record_questions
    activity = _activity.activity
    timeline = _sessions.timeline
    undo_session = _sessions.undo_session
    undo_since = _activity.undo_since
    undo_span = _activity.undo_span
    split = _curate.split
    declare = _facts.declare
    approve = _change.approve
    review = _review.review
    decide = _review.decide
    keep_all = _review.keep_all
    policy = _policy.policy
    set_policy = _policy.set_policy
    topics = _topics.topics
    topic = _topics.topic
    why = _provenance.why
    impact = _provenance.impact
    stale = _provenance.stale
    mark_checked = _provenance.mark_checked
    recipients = _provenance.recipients
    expire = _lifecycle.expire
    hold = _lifecycle.hold
    lifecycle = _lifecycle.lifecycle
    summarise = _summaries.summarise
    briefing = _remind.briefing
    projects = _projects.projects
    rename_project = _projects.rename_project
    move = _projects.move
    join_names = _names.join_names
    split_name = _names.split_name
    get = _inspecting.get
    model = _distilling.model
    distil = _distilling.distil
    distilling = _distilling.distilling
    undo_run = _distilling.undo_run
    share = _sharing.share
    erase = _erasing.erase
    sources = _sources.sources
    read_source = _sources.read_source
    remove_source = _sources.remove_source
    learn = _learning.learn
    retention = _retention.retention
    set_retention = _retention.set_retention
    apply_retention = _retention.apply_retention

    def __init__(self, execute: Callable[[str, Mapping[str, Any]], Any]) -> None: ...
    def run(self, operation: Operation[..., Any], given: Mapping[str, Any]) -> Any: ...

OPERATIONS: Final[Operations]
