"""Generates MATCH clauses with path selectors, path modes, match modes and quantified paths."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from .drawing import Draw
from .vocabulary import LABELS, TYPES

_DETERMINED = ("", "", "ALL", "ALL SHORTEST", "ALL SHORTEST", "SHORTEST 2 GROUPS", "SHORTEST 3 GROUPS")
_CHOOSING = ("ANY", "ANY 2", "ANY SHORTEST", "SHORTEST 1", "SHORTEST 2", "SHORTEST 5")


def searched_match(draw: Draw, name: Callable[[str], str], held: Sequence[str] = ()) -> tuple[str, list[str]]:
    """Generate a MATCH over the bound nodes ``held``, and expressions that do not depend on how it breaks ties.

    The conditions cannot fail, because a search also evaluates them on paths that it does not complete.
    """
    selector = draw.choice(_DETERMINED + _CHOOSING)
    mode = draw.choice(("", "", "", "WALK", "TRAIL", "ACYCLIC", "SIMPLE"))
    matching = draw.choice(("", "", "DIFFERENT RELATIONSHIPS", "REPEATABLE ELEMENTS"))
    quantifiers = ["{1,2}", "{,2}", "{2}", "{0,1}", "{1,3}"]
    if matching != "REPEATABLE ELEMENTS" or mode not in ("", "WALK"):
        quantifiers += ["+", "+", "+", "*", "{2,}"]
    path = name("p")
    variables, singles = [path], list(held)

    def new(letter: str) -> str:
        variables.append(name(letter))
        return variables[-1]

    def filler(variable: str, labels: Sequence[str]) -> str:
        label = draw.choice(labels)
        tests = (f":{label}", f":!{label}", " {x: 1}", f" WHERE {variable}.x <> {held[0] + '.x' if held else 2}")
        return variable + (draw.choice(tests) if draw.chance(20) else "")

    def node() -> str:
        singles.append(draw.choice(singles) if singles and draw.chance(35 if held else 10) else new("n"))
        return f"({filler(singles[-1], LABELS)})"

    def hop() -> str:
        return draw.choice(("-[{}]->", "<-[{}]-", "-[{}]-")).format(filler(new("r"), TYPES))

    def repeated() -> str:
        chain = f"({filler(start := new('n'), LABELS)})"
        for _ in range(draw.choice((1, 1, 2))):
            chain += f"{hop()}({filler(new('n'), LABELS)})"
        where = f" WHERE {start}.x <= {variables[-1]}.x" if draw.chance(25) else ""
        return f"({chain}{where}){draw.choice(quantifiers)}"

    text = node()
    for _ in range(draw.choice((1, 1, 1, 2, 2, 3))):
        text += draw.weighted(((3, lambda: hop() + draw.choice(quantifiers)), (2, repeated), (1, hop)))() + node()
    first, last = singles[len(held)], singles[-1]
    tests = [f"length({path}) > 1", f"length({path}) % 2 = 0", f"{last}.x = 1", f"{first} <> {last}"]
    inner = [f"{draw.choice(singles)}.x <= {draw.choice(singles)}.x", f"EXISTS {{ ({draw.choice(singles)})-->() }}"]
    if draw.chance(25):
        text = f"({text} WHERE {draw.choice(tests + inner)})"
    if selector in _DETERMINED:
        tests += inner
        if draw.chance(15):
            text += f", {draw.choice(('', 'ACYCLIC '))}({draw.choice((first, last))}){hop()}()"
    where = f"WHERE {draw.choice(tests)}" if draw.chance(25) else ""
    clause = " ".join(filter(None, ("MATCH", matching, f"{path} =", selector, mode, text, where)))
    return clause, variables if selector in _DETERMINED else [first, last, f"length({path})"]
