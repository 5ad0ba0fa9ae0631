"""Every engine agrees with ``re``, and no match outlives its statement."""

import random
import re
import subprocess

import pytest

from memoradb.core.errors import Cancelled
from memoradb.core.patterns import pattern, process
from memoradb.core.patterns.pattern import Pattern

ATOMS = r"a k s é . \w \W \d \s \b \B ^ $ \Z \n [^a] [a-ſ] (?=a) (?<!k) (?a:\w) (?>a*) (a|k)\1 a{,2} (?-i:k)".split()  # noqa: RUF001


@pytest.mark.slow
def test_the_other_engines_agree_with_re(monkeypatch, capfd):
    monkeypatch.setattr(pattern, "STEPS_MAX", 0)
    monkeypatch.setattr(pattern, "_SHORT", 1 << 20)
    chance = random.Random(1)

    def part(depth):
        if not depth or chance.random() < 0.4:
            return chance.choice(ATOMS)
        return f"(?:{part(depth - 1)}{chance.choice(['', '|'])}{part(depth - 1)}){chance.choice(['', '*', '+?', '?'])}"

    for _ in range(100):
        text = chance.choice(["", "(?i)", "(?m)", "(?s)", "(?a)"]) + part(2) + part(1)
        compiled = Pattern(text)
        for _ in range(20):
            subject = "".join(chance.choices("aaakK \n\x1c1é\u212a\u0663", k=chance.randrange(4)))
            assert compiled.matches(subject) == bool(re.fullmatch(text, subject)), (text, subject)
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize("text", ["(a+)+$", r"(\w|a)*\d", "(?i)(.*a){20}", "a?" * 40 + "a" * 40, r"^(\w+\s?)*$"])
@pytest.mark.parametrize("end", ["!", "é!\n"])
def test_exponential_patterns_are_answered(text, end):
    assert Pattern(text).matches_each(["a" * 40 + end, "a" * 5_000 + end]) == [False, False]


@pytest.mark.parametrize("text", ["(é+)+", "(?=é).*é"])
def test_a_child_process_gives_the_same_answers(monkeypatch, text):
    monkeypatch.setattr(pattern, "STEPS_MAX", 0)
    monkeypatch.setattr(pattern, "_VISITS_MAX", 0)
    assert Pattern(text).matches_each(["éé", "é!"]) == [True, False]


def cancel(*_):
    raise Cancelled("Cancelled.")


def test_cancelling_ends_the_child_process(monkeypatch):
    children, start = [], subprocess.Popen
    monkeypatch.setattr(subprocess, "Popen", lambda *a, **k: children.append(start(*a, **k)) or children[0])
    monkeypatch.setattr(process, "check_cancelled", cancel)
    with pytest.raises(Cancelled):
        Pattern(r"(?=a)(a|aa)+\1").matches("a" * 200 + "!")
    assert children[0].returncode is not None


def test_compiling_a_long_pattern_can_be_cancelled(monkeypatch):
    monkeypatch.setattr(pattern, "spend", cancel)
    with pytest.raises(Cancelled):
        Pattern("a|b" * 100)
