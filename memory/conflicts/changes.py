"""Judge whether a statement changes an earlier one that is close to it.

Closeness says what a change is about, so the wording need only tell that something has changed, and whether the two
have different subjects.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from enum import IntEnum
from typing import Final, TypeAlias

from .outlines import Outline

FEW: Final = 5
"""The most memories that may have the words of a pair, if only these link it."""
_PAIR: Final = 2

Count: TypeAlias = Callable[[Collection[str]], int]
"""Returns the number of memories that have all of some terms."""


class Certainty(IntEnum):
    """How sure it is that a statement takes the place of an earlier one."""

    NONE = 0
    ALIKE = 1
    """They may have one subject, but nothing tells of a change."""
    LIKELY = 2
    SURE = 3


def loose_certainty(new: Outline, old: Outline, count: Count) -> Certainty:
    """Return how sure it is that a statement takes the place of an earlier one, if it does not by ``outdates``."""
    if new.counts_once and old.counts_once and not (new.is_change or new.is_news):
        return Certainty.NONE  # two payments
    words = shared_by(new, old) - {new.voice}
    is_named = _names_as_former(new, old)
    if not (new.is_claim and (words or is_named)):
        return Certainty.NONE
    if new.voice and old.voice and new.voice != old.voice:
        return Certainty.NONE
    if _are_apart(new, old):
        # "Tom took over as lead of the squad"; "All pipelines were ported from Jenkins"
        takes_place = len(words) > 1 and 2 * len(words) > len(old.topic)
        names_value = is_named and not new.common.isdisjoint(new.subject)
        return Certainty.LIKELY if new.is_change and (takes_place or names_value) else Certainty.NONE
    may_end = new.is_settled and old.is_claim and not old.is_event
    if may_end and ((new.is_change and _replaces(new, old, count)) or _has_other_amount(new, old, count)):
        return Certainty.SURE
    if not (new.is_change or new.is_news or (new.is_event and not old.is_event)):
        return Certainty.ALIKE
    if is_named or len(words) > 1:
        return Certainty.LIKELY
    is_thing = not words.isdisjoint(new.common | old.common)
    most = FEW if is_thing or new.is_change else _PAIR + new.is_news
    return Certainty.LIKELY if words and not new.former and count(words) <= most else Certainty.ALIKE


def shared_by(new: Outline, old: Outline) -> frozenset[str]:
    """Return the terms of an earlier statement's topic that a later one has or implies."""
    is_another = old.owned is not None and old.owned not in new.terms
    return (new.topic if is_another else new.topic | new.implied) & old.topic


def _names_as_former(new: Outline, old: Outline) -> bool:
    """Return whether what a statement declares to be over is in an earlier one. Many have the same day or number."""
    return not new.former.isdisjoint(old.terms if new.lead & old.topic else old.topic)


def _are_apart(new: Outline, old: Outline) -> bool:
    """Return whether each has a word in its subject that the other lacks, as two children or two services have."""
    return not ({*new.subject} <= {*old.terms} or {*old.subject} <= {*new.terms})


def _replaces(new: Outline, old: Outline, count: Count) -> bool:
    """Return whether a change names the earlier value, or puts another in the same place."""
    if (old.owned and old.owned not in new.terms) or (new.owned and new.owned not in old.terms):
        return False
    shared = new.topic & old.topic
    if new.former:
        if new.former <= {*old.terms} or not new.former.isdisjoint(old.values.get("name", ())):
            is_there = not new.lead or not new.lead.isdisjoint(old.terms)
            is_value = new.former.isdisjoint(old.subject)  # "dropped Mia at school" ends nothing about her
            is_known = new.former <= old.former or any(claim.is_denied for claim in old.statement.claims)
            return is_there and is_value and not is_known
        if new.former - new.common:
            return False
    if old.topic <= new.topic and old.values.items() <= new.values.items():
        return False
    things = shared & (new.common | old.common)
    added = new.topic.difference(old.topic, new.values.get("name", ()))
    if _differ(new, old, "day") and shared and not added:
        return True
    if things and len(added) <= 2 and (_differ(new, old, "day") or _differ(new, old, "number")):
        return True
    if things and not added and _differ(new, old, "name"):
        # "The API moved to AWS" changes "The API is in Go" only if nothing else is known of the API.
        says_more = not old.topic - new.topic <= old.values["name"]
        if count(shared - {new.voice}) <= (_PAIR if says_more else FEW):
            return True
    if new.subject not in ([], old.subject) or shared.isdisjoint(old.subject) or len(added) > 2:
        return False
    if any(new.modifiers[noun] != old.modifiers[noun] for noun in things & new.modifiers.keys() & old.modifiers.keys()):
        return True  # "likes aisle seats", and "now prefers window seats"
    # Only one word differs, between the verb and the end: "drinks tea in the morning".
    differences = [place for place, term in enumerate(old.terms) if new.terms[place : place + 1] != [term]]
    return len(differences) == 1 and len(old.subject) < differences[0] < len(old.terms) - 1


def _has_other_amount(new: Outline, old: Outline, count: Count) -> bool:
    """Return whether a statement gives another number for the same rare thing, and adds no more than its verb."""
    if not _differ(new, old, "number") or new.values["number"] <= old.values["number"]:
        return False
    if old.counts_once or (new.counts_once and not new.is_change):
        return False
    if not {*old.subject} <= {*new.terms} or (new.subject != old.subject and {*new.subject} & {*old.subject}):
        return False
    place = next(place for place, term in enumerate(old.terms) if term in old.values["number"] - new.values["number"])
    measured = {*old.terms[place + 1 : place + 3]}  # "75 micrograms of levothyroxine"
    things, added = new.common & old.common, new.topic.difference(old.topic, new.subject)
    return bool(measured) and measured <= things and len(things) > 1 and len(added) <= 1 and count(things) <= FEW


def _differ(new: Outline, old: Outline, kind: str) -> bool:
    """Return whether both have values of a kind, and the later lacks one of the earlier."""
    return kind in new.values and kind in old.values and not old.values[kind] <= new.values[kind]


def link_of(new: Outline, old: Outline) -> int:
    """Return how much links two statements: a point for each shared term, and one for the same subject."""
    is_same = not new.subject or new.subject[-1] in old.subject
    return len(shared_by(new, old) - {new.voice}) + is_same


def may_follow(new: Outline, old: Outline, missed: frozenset[str]) -> bool:
    """Return False if the wording keeps two close statements apart. The later lacks ``missed`` of what was asked."""
    if not new.is_claim or (new.voice and old.voice and new.voice != old.voice):
        return False
    return not _are_apart(new, old) or missed.isdisjoint(old.subject)


def answers(terms: Collection[str], question: frozenset[str]) -> bool:
    """Return whether a text has at least half of the terms of a question."""
    return 2 * len(question.intersection(terms)) >= len(question)


def is_answer_first(new: Outline, old: Outline, found: Certainty, question: frozenset[str], count: Count) -> bool:
    """Return whether the later of a pair that is not sure may answer a question, given as terms, for the earlier."""
    asked = question.intersection(old.terms) - {old.voice}
    met = asked.intersection((*new.terms, *new.implied))
    missed, words = asked - met, shared_by(new, old) - {new.voice}
    if found == Certainty.ALIKE:
        if not answers(old.terms, question):
            return False
        has_thing = not met.isdisjoint(new.common | old.common)
        if not missed:
            # Words that many memories have are a topic, and not one thing with a value.
            return (len(met) > 1 or has_thing) and count(words) <= FEW
        has_other_value = any(not values <= {*old.terms} for values in new.values.values())
        asks_for_value = old.terms[-1] not in missed and all(map(missed.isdisjoint, old.values.values()))
        is_rare = count(words) <= _PAIR + 1
        return has_thing and has_other_value and asks_for_value and is_rare
    names = words.intersection(old.values.get("name", ()))
    if not answers(old.terms, question):  # then it matters little to the question, and the pair must be clear
        is_close = 3 * len(words) > min(len(new.topic), len(old.topic)) or not new.former.isdisjoint(names)
        if old.is_event or not (new.is_change and is_close):
            return False
    if _names_as_former(new, old) or (names and count(names) <= _PAIR):
        return True  # it speaks of the earlier value
    if _are_apart(new, old) and not missed.isdisjoint(old.subject):
        return False
    is_about_the_rest = not met or (len(missed) > len(met) and met.isdisjoint(old.subject))
    return not is_about_the_rest or len(words) > 1
