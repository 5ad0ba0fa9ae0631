"""Make pairs of sentences that differ only in typing, or slightly in meaning.

In sentences.tsv, braces mark slots and [one|other] marks two different meanings.
"""

import random
import re
import unicodedata
from collections.abc import Iterator
from pathlib import Path

CHOICE = re.compile(r"\[(.*?)\|(.*?)\]")
FULL_WIDTH = {code: code + 0xFEE0 for code in range(0x21, 0x7F)}
QUOTES = {
    "German": "„“",
    "French": "«»",
    "Spanish": "«»",
    "Russian": "«»",
    "Greek": "«»",
    "Arabic": "«»",
    "Japanese": "「」",
}


def _fill(template: str, slots: dict[str, str], side: int = 1) -> str:
    """Fill the slots, taking the first or second side of every choice."""
    return CHOICE.sub(lambda match: match[side], template).format(**slots)


def _recase(rng: random.Random, language: str, text: str) -> str:
    """Write one lower-case word with a capital, or wholly in capitals."""
    words = text.split(" ")
    places = [i for i, word in enumerate(words) if len(word) > 3 and word.islower()]
    if not places:
        return text
    place = rng.choice(places)
    word = words[place]
    # Greek drops its accents in all capitals, which could hide a meaning.
    end = 1 if language == "Greek" else rng.choice([1, len(word)])
    head = word[:end].replace("i", "İ") if language == "Turkish" else word[:end]
    words[place] = head.upper() + word[end:]
    return " ".join(words)


def _retypings(rng: random.Random, language: str, text: str) -> dict[str, str]:
    """Give each kind of harmless change; one that does not apply changes nothing."""
    left, right = QUOTES.get(language, "“”")
    spaced = [text.replace(" ", space) for space in ("  ", "\u00a0")]
    hidden = [
        "\ufeff" + text,
        text + ("\u200f" if language == "Arabic" else "\u200e"),
        text.replace(" ", " \u200b", 1),
        re.sub(r"([a-z]{3})([a-z]{3})", "\\1\u00ad\\2", text, count=1),
    ]
    wide_digits = re.sub(r"[0-9]", lambda match: match[0].translate(FULL_WIDTH), text)
    dashed = text.replace(" - ", rng.choice([" \u2013 ", " \u2014 "]))
    return {
        "letter_case": _recase(rng, language, text),
        "final_mark": text[:-1] + rng.choice(["", "."]),
        "spaces": rng.choice([" " + text, text + " ", text + "\n", *spaced]),
        "quotes": re.sub(r'"(.*?)"', rf"{left}\1{right}", text).replace("'", "\u2019"),
        "dashes": re.sub(r"(?<=\w)-(?=\w)", rng.choice("\u2010\u2011"), dashed),
        "unicode_form": unicodedata.normalize("NFD", text),
        "full_width": (text.translate(FULL_WIDTH) if language in ("Chinese", "Japanese") else wide_digits),
        "invisible": rng.choice(hidden),
    }


def _draw(rng: random.Random, language: str, rows: dict[str, list[str]], is_harmless: bool) -> tuple[str, str, str]:
    """Draw a kind of change, a sentence and its changed form."""
    first, second, third = rng.sample(rows["names"][0].split(","), 3)
    number, other_number = map(str, rng.sample(range(11, 50), 2))
    month, day, other_day = rng.sample(range(1, 13), 3)
    date = f"2026-{month:02}-{day:02}"
    slots = {"a": first, "b": second, "n": number, "date": date, "sign": ""}
    kinds = [kind for kind in rows if kind != "names"]
    if is_harmless:
        text = _fill(rng.choice(rows[rng.choice(kinds)]), slots)
        options = _retypings(rng, language, text)
        kind = rng.choice([kind for kind in options if options[kind] != text])
        return kind, text, options[kind]
    kind = rng.choice([*kinds, "name", "number"])
    template = rng.choice(rows.get(kind) or rows[rng.choice(kinds)])
    dates = [f"2026-{day:02}-{month:02}", f"2026-{month:02}-{other_day:02}"]
    edits = {
        "order": {"a": second, "b": first},
        "name": {"a": third},
        "number": {"n": rng.choice([other_number, number + "0"])},
        "date": {"date": rng.choice(dates)},
        "sign": {"sign": rng.choice("-\u2212")},
    }
    changed = _fill(template, slots | edits.get(kind, {}), 1 if kind in edits else 2)
    return kind, _fill(template, slots), changed


def pairs(seed: int, count: int) -> Iterator[tuple[str, str, str, str, bool]]:
    """Yield (language, kind, text, changed, is_harmless); every other pair is harmless."""
    table: dict[str, dict[str, list[str]]] = {}
    source = Path(__file__).with_name("sentences.tsv").read_text(encoding="utf-8")
    for line in source.splitlines()[1:]:
        language, kind, text = line.split("\t")
        table.setdefault(language, {}).setdefault(kind, []).append(text)
    languages = list(table)
    rng = random.Random(seed)
    for index in range(count):
        language = languages[index // 2 % len(languages)]
        is_harmless = index % 2 == 0
        kind, text, changed = _draw(rng, language, table[language], is_harmless)
        yield language, kind, text, changed, is_harmless
