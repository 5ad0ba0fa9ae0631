"""Find the stored rules that name a command or an edited file.

A rule is a sentence that forbids or demands something. A command gets it only where it forbids the command or makes it
a condition: "use pnpm, never npm" tells nothing to a model that runs pnpm. The model that stores a rule may also name
its commands and paths in ``cues``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.text.analyzer import analyzer
from memoradb.storage.view import Element

from ..activity.conversations import Trigger
from ..call import Call
from ..memo import memoized
from ..model.cues import each_cue
from ..model.status import has_status
from ..outputs import Found
from ..packing.offer import Offer, Reason
from ..ranking.cues import cues_of
from ..ranking.hits import HIT, load_whole_memories, places_of
from ..ranking.later import overruling
from ..selecting.corpus import Corpus
from ..selecting.filters import Filter
from ..text.everyday import COMMON, FILLER
from .earlier import EarlierThreads
from .later import add_later_words

RULES_MAX: Final = 2
RULES_BYTES: Final = 1_300
READ_MAX: Final = 4_000
"""Characters read of a command, and of a memory."""
CANDIDATES_MAX: Final = 1_000

_RULES: Final = Reason(
    "these rules about what was just run or edited, which the user wants respected",
    "a rule that names this command or file",
)
_IS_APPROVED: Final = "(m.distilled IS NULL OR m.learned OR m.source = 'human_curation')"
"""A learned rule, a memory that no model distilled, or one that the user has approved since."""

_CANDIDATES: Final = """\
UNWIND $nodes AS node MATCH (m:Memory) WHERE id(m) = node AND {active} AND {approved}
WITH m ORDER BY coalesce(m.pinned = true, false) DESC, coalesce(m.importance, 3) DESC, m.at DESC
RETURN coalesce(m.pinned = true, false) OR m:Preference, m:Decision, m.cues,
  CASE WHEN m.learned OR m.cited_prompt OR EXISTS {{ (m:Preference|Decision)-[:BASED_ON]->({{message: 'prompt'}}) }}
    THEN m.id END,
  m.content, {hit}"""
_STRICT: Final = re.compile(
    r"\b(?:never(?! \w*[^\Ws]s )|must|(?<!to )avoid|do not|don['\u2019]t|forbidden|not allowed)\b", re.IGNORECASE
)
_DIRECTIVE: Final = re.compile(
    _STRICT.pattern + r"|\b(?:always(?! \w*[^\Ws]s )|instead of|rather than)\b"
    r"|^\W*(?:use|prefer|run|ask|only|before|after|no)\b",
    re.IGNORECASE,
)
"""What makes an English sentence a rule. "Cobra never prints errors" only describes."""
_GERMAN_DIRECTIVE: Final = re.compile(r"\b(?:nie|niemals|immer|nicht|keine?n?|muss|darf|statt)\b", re.IGNORECASE)
_LEAD: Final = (
    r"\b(?:never|not?|don['\u2019]t|avoid|instead of|rather than|before|after|when|with|for)"
    r"(?P<verb> (?:you )?(?:use|using|run|running|call|do))?(?: an?| any| every)?(?: [\w-]+(?:,| or))?[\s*]+"
)
"""What stands before a command that is forbidden or is a condition."""
_CONDITION: Final = re.compile(r"[`*]* (?:must|may|is|needs|requires|only|with|without|from|in)\b", re.IGNORECASE)
"""What follows a command about which a rule demands something."""
_QUOTED: Final = re.compile(r"""<<.*|"[^"]*"|'[^']*'""", re.DOTALL)
_PREFIX: Final = re.compile(r"\w+=.*|sudo|env|time|npx")
_LOOKING: Final = frozenset("ls cd pwd cat head tail grep rg echo wc which nl".split())
_LOOKING_WITH_GIT: Final = frozenset("status log diff show".split())
_WITH_SUBCOMMANDS: Final = ("git", "gh")
"""As a cue, such a program alone would fit most commands."""
_EVERYDAY: Final = frozenset(f"{COMMON} {FILLER}".split())


def add_named_rules(offer: Offer, action: Trigger, had: set[str], until_bytes: int) -> tuple[str, list[str]]:
    """Add the rules that name a shell command or edited files. Return the words and files that they name.

    A rule from the user's prompts does not come again if the session ``had`` its id, in the briefing or with a prompt.
    With 30 such rules, one tool call in seven would get a text. The user's later words on a rule come in either case.
    """
    call, corpus, workspace = offer.call, offer.corpus, offer.workspace
    commands, files = list(_simple_commands(action.command)), action.files
    terms = corpus.reader.settings.analyze(" ".join([*(" ".join(words[:2]) for words in commands), *files]))
    each = [postings.rows for postings in corpus.index.postings(list(dict.fromkeys(terms)))]
    if cues := cues_of(call, corpus):
        said = " ".join([*(word for words in commands for word in words), *files])
        cued = cues.sharing(list(dict.fromkeys(corpus.reader.settings.analyze.phrase(said))), CANDIDATES_MAX)
        each.append(corpus.rows_of(cued)[1])
    slots: dict[int, None] = {}
    for found in sorted(each, key=len):
        rows = workspace.standing(corpus, found)
        slots.update(dict.fromkeys(corpus.version.slots.take(rows).tolist()))
    if not slots:
        return "", []
    nodes = corpus.view.ids(Element.NODE, np.array(list(slots)[:CANDIDATES_MAX], np.int64)).tolist()
    statement = _CANDIDATES.format(active=has_status(call, ["active"]), approved=_IS_APPROVED, hit=HIT)
    chosen, named_commands, named_files = [], list[str](), list[str]()
    known_ids: list[str] = []
    for is_standing, is_decision, own_cues, learned_id, content, *row in call.rows(statement, nodes=nodes):
        sentences = re.split(r"(?<=[.!?])\s+|\n", str(content)[:READ_MAX])
        rule = "\n".join(filter(_DIRECTIVE.search, sentences))
        is_literal = not rule  # its grammar is unknown, so any mention counts
        if is_literal:
            rule = "\n".join(sentences if is_standing else filter(_GERMAN_DIRECTIVE.search, sentences))
        its_commands, its_files = [], []
        if rule and not (learned_id and own_cues):  # a model has named what a learned rule is about
            its_commands = [named for words in commands if (named := _named_command(rule, words, is_literal))]
            its_files = [path for path in files if _names_file(rule, path)]
        for cue in _bare_cues(own_cues) if rule or is_decision else ():
            its_commands += filter(None, (_cued_command(cue, words) for words in commands))
            its_files += (path for path in files if _is_path(cue) and _names_file(cue, path))
        if (its_commands or its_files) and learned_id in had:
            known_ids.append(str(learned_id))
        elif its_commands or its_files:
            chosen.append(row)
            named_commands += its_commands
            named_files += its_files
        if len(chosen) == RULES_MAX:  # given ones count, or each call would bring the next two
            break

    def may_stand(rows: IntArray) -> BoolArray:
        found = corpus.view.ids(Element.NODE, corpus.version.slots.take(workspace.standing(corpus, rows)))
        approved = [row[5] for row in call.rows(statement, nodes=found.tolist())]
        return is_in(corpus.view.ids(Element.NODE, corpus.version.slots.take(rows)), approved)

    rules = load_whole_memories(call, places_of(call, chosen))
    later = later_words(call, corpus, rules, may_stand)
    following = {word.id for words in later.values() for word in words}
    rules_bytes = min(offer.size + RULES_BYTES, until_bytes)
    for rule in sorted(rules, key=lambda rule: rule.id in later):
        if rule.id not in following:
            offer.add_rule(_RULES, rule, later, rules_bytes, list_bytes=until_bytes)
    matched_ids = [*(rule.id for rule in rules), *known_ids]
    if matched_ids:
        add_later_words(offer, EarlierThreads(offer).finder, "", matched_ids, until_bytes)
    return "; ".join(dict.fromkeys(named_commands)), list(dict.fromkeys(named_files))


def later_words(call: Call, corpus: Corpus, rules: Sequence[Found], may_stand: Filter) -> dict[str, list[Found]]:
    """Map the id of each of some rules to the later memories that may overrule it, oldest first, if it has any."""
    if not rules:
        return {}
    later: dict[str, list[Found]] = {}
    for id, slots in overruling(call, corpus, [rule.id for rule in rules], may_stand, is_directive).items():
        later[id] = load_whole_memories(
            call, zip(slots, corpus.messages_in(np.array(slots)).sessions.tolist(), strict=True)
        )
    return later


@memoized
def is_directive(text: str) -> bool:
    """Return whether an English or German text forbids or demands something."""
    return any(pattern.search(text[:READ_MAX]) for pattern in (_DIRECTIVE, _GERMAN_DIRECTIVE))


@memoized
def is_strict(text: str) -> bool:
    """Return whether an English text forbids something, or says what must be."""
    return _STRICT.search(text[:READ_MAX]) is not None


def only_looks(line: str) -> bool:
    """Return whether a shell line has commands, and all of them only show files or the state of a repository."""
    return bool(line) and not any(_simple_commands(line))


def _simple_commands(line: str) -> Iterator[list[str]]:
    """Yield the words of each command of a shell line, without quoted text and the commands that only look."""
    for part in re.split(r"[;&|()\n]+", _QUOTED.sub(" ", line[:READ_MAX])):
        words = part.split()
        while words and _PREFIX.fullmatch(words[0]):
            del words[0]
        if not words or words[0] in _LOOKING or (words[0] == "git" and _LOOKING_WITH_GIT.intersection(words[1:2])):
            continue
        if words[:2] == ["sed", "-n"]:
            continue
        if program := words[0].rpartition("/")[2]:
            yield [program, *words[1:]]


def _bare_cues(cues: object) -> Iterator[str]:
    """Yield cues without the backticks or quotes in which models write commands."""
    for cue in each_cue(cues):
        yield from re.findall(r"`([^`]+)`", cue) or [cue.strip("`'\"")]


def _cued_command(cue: str, words: list[str]) -> str:
    """Return a cue if it is the start of a command, apart from other flags, or a path that the command has."""
    program, *arguments = cue.removeprefix("./").split() or [""]
    if program.rpartition("/")[2] == words[0] and set(arguments) <= set(words[1:]):
        return cue if arguments or program not in (*_EVERYDAY, *_WITH_SUBCOMMANDS) else ""
    return cue if _is_path(cue) and any(_names_file(cue, word) for word in words[1:]) else ""


def _is_path(cue: str) -> bool:
    return " " not in cue


def _named_command(rule: str, words: list[str], is_literal: bool) -> str:
    """Return the part of a command that a rule forbids, makes a condition or sets one for, or nothing."""
    program = words[0]
    name = rf"(?<![\w/.-])(?:\./)?{re.escape(program)}(?![\w/-]|\.\w)"
    pattern = rf"(?P<lead>{_LEAD})?(?P<code>`)?{name}(?=(?P<rest>(?: -*\w[\w:-]*)*))"
    for mention in re.finditer(pattern, rule, re.IGNORECASE):
        arguments = _arguments(mention, words, is_literal)
        if program in _EVERYDAY and not (mention["verb"] or mention["code"] or arguments):  # "never go to ..."
            continue
        end = mention.end() + sum(len(word) + 1 for word in arguments)
        is_about = is_literal or mention["lead"] or _CONDITION.match(rule, end)
        if is_about and set(arguments) <= set(words):
            return " ".join([program, *arguments])
    return _named_as_verb(rule, words)


def _arguments(mention: re.Match[str], words: list[str], is_literal: bool) -> list[str]:
    """Return the words after a program's name in a rule, up to where prose goes on."""
    arguments: list[str] = []
    for word in mention["rest"].split():
        is_prose = word in _stop_words() or word in _EVERYDAY or word.endswith("ly") or _CONDITION.match(f" {word}")
        is_prose = is_prose or (is_literal and not word.startswith("-"))
        takes_any_word = words[0] == "git" or (words[0] in _EVERYDAY and word not in _stop_words())  # make clean
        is_subcommand = not arguments and takes_any_word
        if is_prose and not (mention["code"] or word in words or is_subcommand):
            break
        arguments.append(word)
    return arguments


def _named_as_verb(rule: str, words: list[str]) -> str:
    """Return a subcommand and its flag if a rule names them as one verb, as "force-push" does ``push --force``."""
    for subcommand in filter(str.isalpha, words[1:2]):
        for mention in re.finditer(rf"{_LEAD}(?P<flag>\w+)[- ]{subcommand}\b", rule, re.IGNORECASE):
            flag = mention["flag"].lower()
            if used := {f"--{flag}", f"-{flag[0]}"}.intersection(words):
                return f"{words[0]} {subcommand} {min(used)}"
    return ""


def _stop_words() -> frozenset[str]:
    return analyzer("conversation").stop_words


def _names_file(rule: str, path: str) -> bool:
    """Return whether a rule has a file's name, one of its folders with a slash, or a pattern for it."""
    for word in re.findall(r"[\w.*/-]+", rule.replace("**", "")):
        name = word.rstrip(".").removeprefix("./")
        if re.search(r"[./]|\wfile$", name) and re.search(r"\w", name):
            pattern = f"*/{name.strip('/')}"
            if fnmatchcase(f"/{path}", pattern) or fnmatchcase(f"/{path}", f"{pattern}/*"):
                return True
    return False
