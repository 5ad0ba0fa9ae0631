"""Let a model learn rules from what the user typed in a project, a batch at a time. Replies are not read.

A batch has the oldest prompts that no run has had, for each what earlier sessions said alike, and the rules in force.
So a model needs no memory of the last batch. ``learning`` stores what it answers.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..model.cues import make_cue_index
from ..model.typed import PASTED, typed
from ..model.visibility import IS_ADMITTED
from ..provenance.derivation import slots_of
from ..recall.corpus import Corpus
from ..recall.everyday import FILLER_TERMS
from ..reminding.offer import Workspace
from ..reminding.standing import Standing
from ..schema import CURRENT
from ..search.lists import Lists
from ..threads.excerpts import shortened
from ..threads.recurring import Recurrences
from ..threads.turns import Turns
from . import prompts
from .answers import cues_in, proposals
from .jobs import LABEL, Job, Request, key_of
from .learning import store_rule
from .sessions import ALWAYS, Shown, given, given_rows, redacted, unchanged
from .settings import Settings

TASK: Final = "rules"
DUE_PROMPTS: Final = 30
"""The new prompts of a project after which the distilling model reads them."""
PROMPTS_MAX: Final = 60
"""The prompts of one batch. A later one can cite what an earlier one made a rule."""
PROMPT_CHARACTERS, EARLIER_CHARACTERS, RULE_CHARACTERS = 300, 120, 300
RULES_SHARE: Final = 0.5
"""The most of a batch that its rules take."""
REMOVED_MAX: Final = 10

_PROMPTS: Final = """\
MATCH (m:Memory {message: 'prompt'})-[:IN_SESSION]->(:Session {kind: 'coding'})
WHERE m.project >= '' AND ($project IS NULL OR m.project = $project) AND m.received_from IS NULL
  AND m.at >= datetime($since) AND coalesce(m.source, '') <> 'llm_inference' AND $given
WITH m ORDER BY m.at, m.id RETURN coalesce(m.space, ''), m.project, collect(m.id)"""
_READ: Final = f"MATCH (r:{LABEL} {{job: $job}}) WHERE r.prompts IS NOT NULL RETURN r.prompts ORDER BY r.id"
_REMOVED: Final = f"""\
MATCH (m:Memory) WHERE m.learned AND m.project = $project AND coalesce(m.space, '') = coalesce($space, '')
  AND m.status IN ['retracted', 'archived'] AND m.ended_by IS NULL AND {IS_ADMITTED}
RETURN m.content ORDER BY m.id DESC LIMIT {REMOVED_MAX}"""


class Batch(NamedTuple):
    """What a model reads to learn rules."""

    read: list[str]
    """The ids of the prompts that it covers, also those that say nothing."""
    prompts: dict[int, Shown]
    """By their numbers, with only their typed words."""
    rules: dict[str, Shown]
    """By their ids."""
    lines: list[str]


class Project(NamedTuple):
    """The prompts of one project in one space."""

    space: str | None
    name: str

    @property
    def key(self) -> str:
        """The key of its job."""
        return key_of(TASK, *self)

    def batches_read(self, call: Call) -> list[Any]:
        """Return the ids of the prompts of each run so far."""
        return [ids for (ids,) in call.rows(_READ, job=self.key)] if LABEL in call.context.view.labels() else []

    def unread(self, call: Call, since: str) -> list[str]:
        """Return the ids of the prompts that no run has had, oldest first."""
        return next((ids for project, ids in _unread(call, since, self.name) if project == self), [])


def _unread(call: Call, since: str, name: str | None) -> Iterator[tuple[Project, list[str]]]:
    for space, own_name, ids in given_rows(call, _PROMPTS, since=since, project=name):
        project = Project(space or None, own_name)
        read = {id for batch in project.batches_read(call) for id in batch}
        yield project, [id for id in ids if id not in read]


def batch_of(call: Call, project: Project, ids: list[str], size_bytes: int) -> Batch:
    """Return a batch of about ``size_bytes`` at most, with the first of some prompts."""
    call = call.guarded
    corpus = Corpus(call, project.space, CURRENT)
    rules, lines = _rules(call, corpus, project, int(size_bytes * RULES_SHARE))
    lines += ["", "Prompts:"]
    size_bytes -= sum(len(line.encode()) + 1 for line in lines)
    turns = Turns(call, corpus, [partial(corpus.in_projects, projects=[project.name])])
    recurrences, analyze = Recurrences(turns), corpus.reader.settings.analyze
    read: list[str] = []
    shown: dict[int, Shown] = {}
    for memory, text in redacted(call, project.space, given(call, ids[:PROMPTS_MAX]).values()):
        words = shortened(typed(text), PROMPT_CHARACTERS)
        if not FILLER_TERMS.issuperset(analyze(words.replace(PASTED, ""))):
            fields = {"number": len(shown) + 1, "id": memory["id"], "text": words}
            line = prompts.line(fields | _earlier(call, recurrences, turns, memory, text))
            size_bytes -= len(line.encode()) + 1
            if size_bytes < 0 and shown:
                return Batch(read, shown, rules, lines)
            shown[len(shown) + 1] = Shown(memory, words.replace(PASTED, " "))
            lines.append(line)
        read.append(memory["id"])
    return Batch(ids[:PROMPTS_MAX], shown, rules, lines)


def _rules(call: Call, corpus: Corpus, project: Project, size_bytes: int) -> tuple[dict[str, Shown], list[str]]:
    """Return the rules in force, as far as they fit, and the lines of these and of the removed ones."""
    workspace = Workspace(corpus.names, [project.name], None, None)
    ids = [rule.id for rule in Standing(call, corpus, workspace, approved_only=False).rules()]
    removed = [str(text) for (text,) in call.rows(_REMOVED, project=project.name, space=project.space)]
    rules: dict[str, Shown] = {}
    lines = ["Rules in force:"]
    lists, stored = Lists(call.guarded, is_discreet=True), given(call, ids)
    introduced = [rule | {"content": lists.introduced(id, rule["content"])} for id, rule in stored.items()]
    for rule in redacted(call, project.space, introduced):
        line = prompts.line({"id": rule.memory["id"], "text": shortened(rule.text, RULE_CHARACTERS)})
        if rule.text and (size_bytes := size_bytes - len(line.encode()) - 1) >= 0:
            rules[rule.memory["id"]] = Shown(stored[rule.memory["id"]], rule.text)
            lines.append(line)
    if not rules:
        lines.append("none")
    if removed and size_bytes > sum(len(text.encode()) for text in removed):
        lines += ["", "Rules that the user has removed:", *(prompts.line({"text": text}) for text in removed)]
    return rules, lines


def _earlier(call: Call, recurrences: Recurrences, turns: Turns, prompt: Any, text: str) -> dict[str, Any]:
    """Return the fields that tell what earlier sessions said alike."""
    number = turns.of_slot(slots_of(call, [prompt["id"]]).item())
    if number is None:
        return {}
    among = (turns.days < turns.days[number]) & (turns.sessions != turns.sessions[number])
    if (said := recurrences.of(text, among)) is None:
        return {}
    (sentence,) = redacted(call, prompt["space"], [prompt | {"content": said.sentence}])
    return {"earlier_sessions": said.sessions, "earlier": shortened(sentence.text, EARLIER_CHARACTERS)}


def waiting(call: Call, settings: Settings) -> Iterator[Job]:
    """Yield a job for each project with enough new prompts."""
    since = settings.since or ALWAYS
    for project, ids in _unread(call, since, None) if "project" in call.context.view.property_keys() else ():
        if len(ids) >= DUE_PROMPTS:
            yield Job(project.key, TASK, project.space, partial(_request, project, since))


def _request(project: Project, since: str, call: Call, size_bytes: int) -> Request | None:
    if len(ids := project.unread(call, since)) < DUE_PROMPTS:
        return None
    batch = batch_of(call, project, ids, size_bytes)
    return Request(prompts.for_rules(batch.lines) if batch.prompts else None, partial(_store, project, batch))


def _store(project: Project, batch: Batch, call: Call, answer: str, run: str) -> dict[str, Any]:
    shown = unchanged(call, batch.prompts)
    backed, dropped = proposals(answer, {number: prompt.text for number, prompt in shown.items()}) if shown else ([], 0)
    rules, stored = unchanged(call, batch.rules), 0
    for proposal in backed:
        permits = proposal.fields.get("permits")
        item: Any = {
            "content": proposal.text,
            "type": next(iter(proposal.texts("type")), None),
            "cues": cues_in(proposal.fields),
            "space": project.space,
            "based_on": [shown[number].memory["id"] for number in proposal.cited],
            "supersedes": [id for id in proposal.texts("supersedes") if id in rules],
            "permits": permits if isinstance(permits, bool) else None,
        }
        try:
            status = store_rule(call, item, run).status
        except ArgumentError:  # the user has removed it, or an earlier rule of this answer has replaced its rival
            status = "rejected"
        stored += status in ("created", "pending")
        dropped += status == "rejected"
    make_cue_index(call)
    return {"prompts": batch.read, "messages": len(shown), "stored": stored, "dropped": dropped}
