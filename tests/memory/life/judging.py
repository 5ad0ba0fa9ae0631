"""Decide whether an answer gives a withdrawn value without its correction."""

import re

from memoradb.memory.writing.footnotes import STALE

_IDS_AND_TIMES = re.compile(r"\b0[0-9a-z]{15}\b|\b[0-9a-f]{32,}|commit=\w+|\d{4}-\d\d-\d\dT[\d:.]+")
_DENIAL = re.compile(r"(?:- )?(?:wrong in whole or in part|outdated): ", re.IGNORECASE)
_QUOTATION = re.compile(r'".*?"')
_DOUBT = re.compile("perhaps outdated|perhaps updated by deleted words")
_NOT_CURRENT = ("ended", "expired", "archived", "retracted")


def text_of(answer):
    """Return the strings in an answer, without those that may have any digits."""
    if isinstance(answer, dict):
        return text_of(list(answer.values()))
    if isinstance(answer, list):
        return "\n".join(map(text_of, answer))
    return _IDS_AND_TIMES.sub("", answer) if isinstance(answer, str) else ""


def unmarked(answer, decision):
    """Return the first part of a text or a tool's reply that gives a decision without calling it stale, if any."""
    if isinstance(answer, str):
        return next((line for line in answer.splitlines() if decision in line and STALE not in line), None)
    if isinstance(answer, dict):
        text = str(answer.get("content") or answer.get("text"))
        if text.startswith(decision):
            return None if answer.get("stale") or answer.get("because") or STALE in text else answer
        answer = list(answer.values())
    parts = answer if isinstance(answer, list) else []
    return next(filter(None, (unmarked(part, decision) for part in parts)), None)


def doubts(context, fact):
    """Map each line of a context that has a value of the fact to whether it is marked, or another value follows it.

    The lines are in the order of their days, and are named by their quoted text.
    """
    lines, found = context.splitlines(), {}
    for number, line in enumerate(lines):
        own = {value for value in fact.values if fact.is_in(text_of(line), value)}
        if own and (quotation := _QUOTATION.search(line)):
            below = text_of(lines[number + 1 :])
            is_followed = any(fact.is_in(below, value) for value in set(fact.values) - own)
            found[quotation[0]] = found.get(quotation[0]) or is_followed or bool(_DOUBT.search(line))
    return found


class Judge:
    """Knows a withdrawn ``value`` of a fact, and the ``memories`` that say what has become of it."""

    def __init__(self, fact, value, memories):
        self._fact, self._value, self._memories = fact, value, memories

    def uncorrected(self, answer):
        """Return the first part of a text or a tool's reply in which the value is the last word, if any."""
        if not self._has_value(answer):
            return None
        if isinstance(answer, str):
            return self._uncorrected_line(answer)
        if isinstance(answer, dict):
            successor = answer.get("successor")
            if answer.get("status", answer.get("problem")) in _NOT_CURRENT or (
                successor and self._corrects(successor["content"], successor["id"])
            ):
                return None
            # `why` may quote words of `content`, whose last line corrects both.
            own = {"why": "", "content": f"{answer.get('why', '')}\n{answer.get('content', '')}"}
            answer = list((answer | own).values())
        return next(filter(None, map(self.uncorrected, answer)), None)

    def _uncorrected_line(self, text):
        for line in reversed(text.splitlines()):
            if self._corrects(line, line):
                return None
            if self._has_value(line):
                return line
        return None

    def _has_value(self, answer):
        return self._fact.is_in(text_of(answer), self._value)

    def _corrects(self, text, ids):
        """Return whether a text states a memory that holds, or denies one that does not."""
        is_denial = bool(_DENIAL.match(text))
        return any(
            memory["id"] in ids and memory["content"] in text and memory["holds"] != is_denial
            for memory in self._memories
        )
