"""Every engine gives the results of Java, and no match outlives its statement."""

import random
import subprocess

import pytest

from memoradb.core.errors import ArgumentError, Cancelled
from memoradb.core.patterns import pattern, process
from memoradb.core.patterns.pattern import Pattern

ATOMS = r"a k s é . \w \W \d \s \b \B ^ $ \Z \n [^a] [a-ſ] (?=a) (?<!k) \R (?>a*) (a|k)\1 a{,2} (?-i:k)".split()  # noqa: RUF001


JAVA = [
    (r"^(?i)ab", ["AB"], []),
    (r"a(?i)b|c", ["aB", "C"], ["AB"]),
    (r"(a(?i)b)c(?i:d(?-i)e)", ["aBcDe"], ["aBCde", "abcdE"]),
    (r"(?i)é|k", ["é", "K"], ["É", "\u212a"]),
    (r"(?iu)é[^ä]", ["Éa"], ["éÄ"]),
    (r"(?x) a b  # note", ["ab"], ["a b"]),
    (r"\w\d\s", ["a1 "], ["é1 ", "a\u0663 ", "a1\x1c"]),
    (r"(?U)\w\d\b", ["é\u0663"], []),
    (r"é\ba", ["éa"], []),
    (r"\B", [""], []),
    (r"\p{L}\pN\P{Lu}", ["é1a"], ["é1A"]),
    (r"\p{Alpha}\p{Punct}", ["a$"], ["é$"]),
    (r"\p{IsAlphabetic}\p{IsGreek}\p{InCyrillic}\p{sc=Han}\p{javaLowerCase}", ["éλж中é"], ["éaж中é"]),
    (r"(?i)\p{Lu}\p{Lower}", ["éA"], []),
    (r"\Qa.b\E+\Q(", ["a.bb("], ["axb("]),
    (r"[a-z&&[^aeiou]][a[0-9]]", ["b1"], ["a1", "b["]),
    (r"[^a-z&&[^k]][]a][\w-.]", ["k]-"], ["a]-"]),
    (r"\h\v\R\R", ["\xa0\x85\r\n\n"], ["\n\n\n\n"]),
    (r".", ["\x0b"], ["\r", "\x85", "\u2028"]),
    (r"(?d).(?s).", ["\r\n"], ["\n\n"]),
    (r"a\Z\s*", ["a\n", "a\r\n"], ["a\n\n"]),
    (r"a\z\s*", ["a"], ["a\n"]),
    (r"(?m)a$\s+^b?", ["a\rb"], ["a\n"]),
    (r"a*+a|b{1,2}+b", ["bbb"], ["aa", "bb"]),
    (r"(?<x>a|b)\k<x>\11", ["bbb1"], ["abb1"]),
    (r"(?i)(.)\1", ["aA"], ["éÉ"]),
    (r"\x41\x{1F600}\ud83d\ude00\0101\cJ\e\N{DIGIT ONE}", ["A😀😀A\n\x1b1"], []),
    (r".*(?<=a|bc)", ["xa", "xbc"], ["xc"]),
    (r"\X", ["e\u0301"], ["ee"]),
]
PYTHON = [(r"(?P<x>a)(?P=x)b{,2}(?#note)\U00000041{", ["aabA{"], []), (r"(a)?(?(1)b|c)", ["ab", "c"], ["ac"])]


@pytest.mark.parametrize(("text", "matching", "others"), JAVA + PYTHON)
def test_the_syntax_is_that_of_java(monkeypatch, text, matching, others):
    expected = [True] * len(matching) + [False] * len(others)
    assert Pattern(text).matches_each(matching + others) == expected
    monkeypatch.setattr(pattern, "STEPS_MAX", 0)
    assert Pattern(text).matches_each(matching + others) == expected


@pytest.mark.parametrize(
    "text", [*r"( ) [a [b-a] a** \y \p{Nothing} \N{nothing} \x{110000} \k<x> (?<x>)(?<x>) (?q) a{2,1}".split(), "\\"]
)
def test_an_invalid_pattern_is_an_error(text):
    with pytest.raises(ArgumentError, match="Invalid regular expression"):
        Pattern(text)


def test_the_other_engines_agree_with_re(monkeypatch, capfd):
    monkeypatch.setattr(pattern, "_SHORT", 1 << 20)
    chance = random.Random(1)

    def part(depth):
        if not depth or chance.random() < 0.4:
            return chance.choice(ATOMS)
        return f"(?:{part(depth - 1)}{chance.choice(['', '|'])}{part(depth - 1)}){chance.choice(['', '*', '+?', '?'])}"

    for _ in range(100):
        text = chance.choice(["", "(?i)", "(?m)", "(?s)", "(?iu)"]) + part(2) + part(1)
        compiled = Pattern(text)
        for _ in range(20):
            subject = "".join(chance.choices("aaakK \n\r\x1c1é\u212a\u0663", k=chance.randrange(4)))
            assert compiled._matches_unlocked(subject) == bool(compiled._fullmatch(subject)), (text, subject)
    assert capfd.readouterr().err == ""


@pytest.mark.parametrize(
    "text", ["(a+)+$", r"(\p{L}+)+", r"(\w|a)*\d", "(?i)(.*a){20}", "a?" * 40 + "a" * 40, r"^(\w+\s?)*$"]
)
@pytest.mark.parametrize("end", ["!", "é!\n"])
def test_exponential_patterns_are_answered(text, end):
    assert Pattern(text).matches_each(["a" * 40 + end, "a" * 5_000 + end]) == [False, False]


@pytest.mark.parametrize("text", ["(é+)+", "(?=é).*é", "..(?<=é{2,3})"])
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
