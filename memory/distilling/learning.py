"""The one path on which a model's rule is stored, whether the assistant or the distilling model wrote it.

A rule is a preference or a decision that cites prompts which the user typed, and it holds in their project.
Without a project, it inherits from its prompts that it stays out of repositories.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..editing.stored_memory import StoredMemory
from ..ids import first_id_at, time_of_id
from ..inputs import Item
from ..model.access import Audience
from ..model.changing import Edit
from ..model.conversation import Author, Kind, Part
from ..model.typed import PASTED, typed
from ..model.visibility import no_memory
from ..operation import joined_notes
from ..provenance.derivation import slots_of
from ..schema import MEDIUM, level_of
from ..selecting.gate import Gate
from ..selecting.messages import Messages
from ..storing.items import Stored, store_items
from ..text.normalising import is_repetition
from .jobs import LABEL, key_of
from .merging import inherited, terms_of, why_merge_waits
from .permissions import WAITS, is_derived_rule, rewrites_rule, why_it_waits
from .prompts import MERGED_MAX, PROPOSALS_MAX
from .sessions import given, given_rows, is_inferred, set_outdated

ASSISTANT: Final = "the assistant"
"""The ``model`` of the runs whose batches were given to an assistant."""
OPEN_NS: Final = 6 * 3_600 * SECOND_NS
"""How long an assistant's memories that cite a batch count as its answer."""
SAME_SHARE: Final = 0.6
"""The share of their terms from which a new rule is another wording of a removed one."""
IMPORTANT: Final = int(MEDIUM) + 1
"""The importance of a rule that matters in every session. Only a person gives more."""

_ENDS_OWN: Final = f"{WAITS}, as the user stored the old one."
_OVERRULED: Final = "It is not in force: the rule that it would replace is newer than its prompts, and stays."
_REPLACED: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) WHERE m:Preference|Decision AND $given
RETURN DISTINCT m {.id, .client, .source, .trust, .distilled, .pinned, .reviewed}"""
_OPEN: Final = f"""\
MATCH (r:{LABEL}) WHERE r.id >= $since AND r.model = $model
  AND (any(id IN $prompts WHERE id IN r.prompts) OR any(id IN $rules WHERE id IN r.rules))
RETURN r.id ORDER BY r.id DESC LIMIT 1"""
_RULES: Final = """\
MATCH (m:Memory) WHERE m:Preference|Decision AND coalesce(m.space, '') = coalesce($space, '')
  AND (m.project IS NULL OR m.project = $project) AND m.status IN $statuses AND m.ended_by IS NULL
RETURN m.id, m.content"""
_MARK: Final = "MATCH (m:Memory {id: $id}) SET m.distilled = $run, m.learned = true, m.was_typed = true"
_COUNT: Final = f"""\
MATCH (r:{LABEL} {{id: $run}}) SET r.stored = coalesce(r.stored, 0) + 1, r.rules = coalesce(r.rules, []) + [$id]
RETURN r.stored"""


def store_declared(call: Call, item: Item) -> Stored | None:
    """Store an item that answers a batch, or that must wait for what it may permit. Return None for any other."""
    if run := _answered_run(call, item):
        stored = store_rule(call, item, run)
        rows: list[Any] = call.rows(_COUNT, run=run, id=stored.id) if stored.status in ("created", "pending") else []
        if rows and rows[0][0] > PROPOSALS_MAX:
            raise ArgumentError(
                f"A batch gives at most {PROPOSALS_MAX} new rules.", hint="Keep those that matter most."
            )
        return stored
    must_declare = call.is_by_model and (
        is_derived_rule(call, item) or rewrites_rule(call, item.get("supersedes") or (), item["content"])
    )
    note = why_it_waits(item.get("permits"), must_declare=must_declare) or _why_replacing_waits(call, item)
    if not note:
        return None
    if (outdated := item.get("supersedes")) and not item.get("key"):
        # As a mere repetition of a text in force, it would end them without waiting.
        item = item.copy()
        item["key"] = key_of(item["content"], *sorted(outdated))
    (stored,) = store_items(call, [item], with_similar=True, withhold=True)
    return _explained(stored, note)


def _why_replacing_waits(call: Call, item: Item) -> str | None:
    """Return the note for a merge or a derived rule, outside a batch, that would end one of the user's own rules.

    Replacing a single rule without citing a prompt is a correction, which the user has just asked for.
    """
    if not (call.is_by_model and item.get("supersedes")):
        return None
    replaced = given_rows(call, _REPLACED, ids=list(item.get("supersedes") or ()))
    rules = [rule for (rule,) in replaced]
    if len(rules) > MERGED_MAX:
        return why_merge_waits(item["content"], rules)
    has_own = any(not is_inferred(rule) and rule["client"] != call.client for rule in rules)
    return _ENDS_OWN if has_own and (len(rules) > 1 or is_derived_rule(call, item)) else None


def _answered_run(call: Call, item: Item) -> str | None:
    """Return the open run whose prompts a model's item cites, or whose rules it confirms or merges."""
    if not call.is_by_model or LABEL not in call.context.view.labels():
        return None
    cited, outdated = list(item.get("based_on") or ()), set(item.get("supersedes") or ())
    rules = sorted(outdated) if len(outdated) > 1 and outdated.issuperset(cited) else []
    since = first_id_at(max(0, call.context.now_ns - OPEN_NS))
    found = call.rows(_OPEN, since=since, model=ASSISTANT, prompts=cited, rules=[item["content"], *rules])
    if not found and cited and time_of_id(item["content"]):
        raise ArgumentError("An id confirms a rule only in answer to a batch.", hint="Call learn_rules with `again`.")
    return str(found[0][0]) if found else None


def store_rule(call: Call, item: Item, run: str) -> Stored:
    """Store a rule of a run. The model decides neither its source and trust, nor where it holds.

    The id or the text of a rule in force confirms that rule. Superseding several rules merges them.

    Raises:
        ArgumentError: it cites something other than typed prompts of one project, or the user has removed it before.
    """
    content = item["content"]
    confirmed = _current(call, [content]) if time_of_id(content) else given(call, [content])
    rivals = _current(call, list(item.get("supersedes") or ()))
    named = confirmed | rivals
    prompts = _prompts(call, [id for id in item.get("based_on") or () if id not in named], item.get("space"))
    rule: Any = {
        "content": confirmed[content]["content"] if confirmed else content,
        "type": "preference" if item.get("type") == "preference" else "decision",
        "cues": item.get("cues"),
        "source": "llm_inference",
        "at": max((prompt["at"] for prompt in prompts), key=DateTime.utc_ns, default=None),
        "space": item.get("space"),
        "project": next((one["project"] for one in prompts or named.values() if one["project"]), None),
        "based_on": [prompt["id"] for prompt in prompts],
        "personal": item.get("personal"),
        "importance": IMPORTANT if int(item.get("importance") or MEDIUM) > MEDIUM else int(MEDIUM),
        "metadata": None,
        "valid_to": None,
    }
    same = _same(call, rule) or next((one for one in confirmed.values() if _holds_for(call, one, rule)), None)
    if same and rivals.keys() <= {same["id"]}:
        return _confirm(call, rule, same)
    if same:
        rivals[same["id"]] = same
    elif confirmed:
        raise ArgumentError(f"`{content}` is no rule in force here.", hint="Give the text of the rule.")
    else:
        _check_not_removed(call, rule)
    return _store_new(call, rule, list(rivals.values()), item.get("permits"), run)


def _store_new(call: Call, rule: Any, rivals: list[Any], permits: object, run: str) -> Stored:
    note = why_it_waits(permits, must_declare=True)
    if len(rivals) > 1:
        rule = rule | inherited(call, rule, rivals)
        note = note or why_merge_waits(rule["content"], rivals)
    elif not rule["based_on"]:
        raise ArgumentError("A new rule cites prompts of the batch.")
    if any(level_of(rival["importance"]) > MEDIUM for rival in rivals):
        rule["importance"] = IMPORTANT
    is_of_chat = rule["project"] is None and not _reach_repositories(call, rule["based_on"])
    if set_outdated(rule, rivals):
        note = note or _ENDS_OWN
    if is_of_chat and any(_reach_repositories(call, [id]) for id in rule.get("supersedes", ())):
        note = note or f"{WAITS}, as the old one also applies in repositories."
    (stored,) = store_items(call, [rule], with_similar=False, withhold=bool(note))
    if stored.status in ("created", "pending"):
        call.rows(_MARK, id=stored.id, run=run)
    if len(rivals) > 1:  # merged rules stay true, so nothing that rests on them is stale
        call.withdrawals[:] = [gone for gone in call.withdrawals if gone.id not in stored.ended]
    if rule["valid_to"]:
        stored.holds, stored.note = "nowhere", joined_notes(stored.note, _OVERRULED)
    elif is_of_chat:
        stored.holds = "outside repositories"
    return _explained(stored, note or f"{WAITS}.")


def _current(call: Call, ids: list[str]) -> dict[str, Any]:
    """Like ``given``, but raise an error for a memory that the model may not see."""
    found = given(call, ids)
    for id in ids:
        if id not in found:
            raise no_memory(call, id)
    return found


def _same(call: Call, rule: Any) -> Any:
    """Return the properties of the rule in force that has the text of a new one, or None."""
    ids = [id for id, text in _rules(call, rule, "active") if is_repetition(str(text), rule["content"])]
    return next((one for one in given(call, ids).values() if _holds_for(call, one, rule)), None)


def _holds_for(call: Call, old: Any, rule: Any) -> bool:
    """Return whether a stored memory is in force wherever a new rule would be."""
    if not old["key"] or (old["space"] or None) != (rule["space"] or None):
        return False
    if not Gate(call, Audience.BRIEFING).admits(slots_of(call, [old["id"]])).all():
        return False
    return old["project"] == rule["project"] or (old["project"] is None and _reach_repositories(call, [old["id"]]))


def _reach_repositories(call: Call, ids: list[str]) -> bool:
    return bool(Gate(call, Audience.REPOSITORY_REMINDER, is_match=True).admits(slots_of(call, ids)).all())


def _confirm(call: Call, rule: Any, old: Any) -> Stored:
    """Add prompts to a rule that was said again, which permits nothing new. A learned one may become important."""
    is_models = old["learned"] and is_inferred(old) and not old["locked"]
    if is_models and rule["importance"] == IMPORTANT and level_of(old["importance"]) == MEDIUM:
        with Edit(call) as edit:
            edit.set({StoredMemory(call, old["id"]).node: {"importance": IMPORTANT}}, keeps_version=True)
    if not rule["based_on"]:
        return Stored(old["id"], "reinforced")
    again = rule | {"key": old["key"], "project": old["project"]}
    if rule["project"] is None and _reach_repositories(call, [old["id"]]):
        again["based_on"] = []  # citing a chat would take the rule out of repositories
    return store_items(call, [again], with_similar=False, are_standing=True)[0]


def _explained(stored: Stored, note: str) -> Stored:
    if stored.status == "pending":
        stored.note = joined_notes(stored.note, note)
    return stored


def _prompts(call: Call, ids: list[str], space: str | None) -> list[Any]:
    """Return the properties of the prompts that an item cites."""
    found = given(call, ids)
    for id in ids:
        message = Messages(call, call.context.view, slots_of(call, [id]))
        is_prompt = message.are(Part.PROMPT) & message.are_in(Kind.CODING) & message.are_by(Author.USER)
        is_typed = id in found and bool(typed(found[id]["content"]).replace(PASTED, "").strip())
        if not (is_typed and (is_prompt & Gate(call, Audience.DERIVED).admits(message.slots)).all()):
            problem = f"`{id}` is no prompt that the user typed, or it was taken back."
            raise ArgumentError(problem, hint="Cite only the prompts of the batch.")
    places = {(prompt["space"] or None, prompt["project"]) for prompt in found.values()}
    if len(places) > 1 or any(own != (space or None) for own, _ in places):
        raise ArgumentError("A rule cites prompts of one project, in its own space.")
    return list(found.values())


def _rules(call: Call, rule: Any, *statuses: str) -> Sequence[Any]:
    return call.rows(_RULES, space=rule["space"], project=rule["project"], statuses=list(statuses))


def _check_not_removed(call: Call, rule: Any) -> None:
    terms = terms_of(rule["content"])
    for _, text in _rules(call, rule, "retracted", "archived"):
        removed = terms_of(str(text))
        if len(terms & removed) >= SAME_SHARE * max(1, len(terms), len(removed)):
            raise ArgumentError("The user has removed such a rule, so it is not learned again.")
