"""The one path on which a model's rule is stored, whether the assistant or the distilling model wrote it.

A rule is a preference or a decision that cites prompts which the user typed, and it holds in their project.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.calendar import SECOND_NS
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import DateTime
from memoradb.storage.text.analyzer import analyzer

from ..call import Call
from ..ids import first_id_at
from ..inputs import Item
from ..model.access import Audience
from ..model.conversation import Author, Kind, Part
from ..model.typed import PASTED, typed
from ..model.visibility import no_memory
from ..operation import joined_notes
from ..provenance.derivation import slots_of
from ..recall.everyday import FILLER_TERMS
from ..recall.gate import Gate
from ..recall.messages import Messages
from ..storing.items import Stored, store_items
from ..text.normalising import is_same
from .jobs import LABEL
from .permissions import WAITS, is_derived_rule, rewrites_rule, why_it_waits
from .prompts import PROPOSALS_MAX
from .sessions import given, set_outdated

ASSISTANT: Final = "the assistant"
"""The ``model`` of the runs whose batches were given to an assistant."""
OPEN_NS: Final = 6 * 3_600 * SECOND_NS
"""How long an assistant's memories that cite a batch count as its answer."""
SAME_SHARE: Final = 0.6
"""The share of their terms from which a new rule is another wording of a removed one."""

_OPEN: Final = f"""\
MATCH (r:{LABEL}) WHERE r.id >= $since AND r.model = $model AND any(id IN $ids WHERE id IN r.prompts)
RETURN r.id ORDER BY r.id DESC LIMIT 1"""
_RULES: Final = """\
MATCH (m:Memory) WHERE m:Preference|Decision AND coalesce(m.space, '') = coalesce($space, '')
  AND (m.project IS NULL OR m.project = $project) AND m.status IN $statuses AND m.ended_by IS NULL
RETURN m.id, m.content, m.key, m.project"""
_MARK: Final = "MATCH (m:Memory {id: $id}) SET m.distilled = $run, m.learned = true, m.was_typed = true"
_COUNT: Final = f"MATCH (r:{LABEL} {{id: $run}}) SET r.stored = coalesce(r.stored, 0) + 1 RETURN r.stored"


def store_declared(call: Call, item: Item) -> Stored | None:
    """Store an item that answers a batch, or that must wait for what it may permit. Return None for any other."""
    cited, run = list(item.get("based_on") or ()), None
    if call.is_by_model and cited and LABEL in call.context.view.labels():
        since = first_id_at(max(0, call.context.now_ns - OPEN_NS))
        run = next((str(id) for (id,) in call.rows(_OPEN, since=since, model=ASSISTANT, ids=cited)), None)
    if run is not None:
        stored = store_rule(call, item, run)
        rows: list[Any] = call.rows(_COUNT, run=run) if stored.status in ("created", "pending") else []
        if rows and rows[0][0] > PROPOSALS_MAX:
            raise ArgumentError(
                f"A batch gives at most {PROPOSALS_MAX} new rules.", hint="Keep those that matter most."
            )
        return stored
    must_declare = call.is_by_model and (
        is_derived_rule(call, item) or rewrites_rule(call, item.get("supersedes") or (), item["content"])
    )
    if not (note := why_it_waits(item.get("permits"), must_declare=must_declare)):
        return None
    (stored,) = store_items(call, [item], with_similar=True, withhold=True)
    return _explained(stored, note)


def store_rule(call: Call, item: Item, run: str) -> Stored:
    """Store a rule of a run. The model decides neither its source and trust, nor where it holds.

    Raises:
        ArgumentError: it cites something other than typed prompts of one project, or the user has removed it before.
    """
    prompts, content = _prompts(call, item), item["content"]
    rule: Any = {
        "content": content,
        "type": "preference" if item.get("type") == "preference" else "decision",
        "cues": item.get("cues"),
        "source": "llm_inference",
        "at": max((prompt["at"] for prompt in prompts), key=DateTime.utc_ns),
        "space": item.get("space"),
        "project": prompts[0]["project"],
        "based_on": [prompt["id"] for prompt in prompts],
        "personal": item.get("personal"),
        "metadata": None,
        "valid_to": None,
    }
    same = [(key, project) for _, text, key, project in _rules(call, rule, "active") if is_same(str(text), content)]
    if not same:
        _check_not_removed(call, rule)
    for key, project in same:
        if key:  # it was said again, which permits nothing new
            return store_items(call, [rule | {"key": key, "project": project}], with_similar=False)[0]
    outdated = list(item.get("supersedes") or ())
    rivals = given(call, outdated)
    for id in outdated:
        if id not in rivals:
            raise no_memory(call, id)
    replaces_own = set_outdated(rule, list(rivals.values()))
    note = why_it_waits(item.get("permits"), must_declare=True)
    (stored,) = store_items(call, [rule], with_similar=False, withhold=replaces_own or bool(note))
    if stored.status in ("created", "pending"):
        call.rows(_MARK, id=stored.id, run=run)
    return _explained(stored, note or f"{WAITS}, as the user stored the old one.")


def _explained(stored: Stored, note: str) -> Stored:
    if stored.status == "pending":
        stored.note = joined_notes(stored.note, note)
    return stored


def _prompts(call: Call, item: Item) -> list[Any]:
    """Return the properties of the prompts that an item cites."""
    ids = list(dict.fromkeys(item.get("based_on") or ()))
    found = given(call, ids)
    for id in ids:
        message = Messages(call, call.context.view, slots_of(call, [id]))
        is_prompt = message.are(Part.PROMPT) & message.are_in(Kind.CODING) & message.are_by(Author.USER)
        is_typed = id in found and bool(typed(found[id]["content"]).replace(PASTED, "").strip())
        if not (is_typed and (is_prompt & Gate(call, Audience.DERIVED).admits(message.slots)).all()):
            problem = f"`{id}` is no prompt that the user typed, or it was taken back."
            raise ArgumentError(problem, hint="Cite only the prompts of the batch.")
    places = {(prompt["space"] or None, prompt["project"]) for prompt in found.values()}
    if len(places) != 1 or places.pop()[0] != (item.get("space") or None):
        raise ArgumentError("A rule cites prompts of one project, in its own space.")
    return list(found.values())


def _rules(call: Call, rule: Any, *statuses: str) -> Sequence[Any]:
    return call.rows(_RULES, space=rule["space"], project=rule["project"], statuses=list(statuses))


def _check_not_removed(call: Call, rule: Any) -> None:
    terms = _terms(rule["content"])
    for _, text, _, _ in _rules(call, rule, "retracted", "archived"):
        removed = _terms(str(text))
        if len(terms & removed) >= SAME_SHARE * max(1, len(terms), len(removed)):
            raise ArgumentError("The user has removed such a rule, so it is not learned again.")


def _terms(text: str) -> set[str]:
    return set(analyzer("conversation").phrase(text)) - FILLER_TERMS
