"""Write an equation of Word (Office Math, ECMA-376 part 1, 22.1) on one line, as people type it: ``(a+b)/2``."""

from __future__ import annotations

import re
from typing import Any, Final

_ATOM: Final = re.compile(r"[^\W\d]|[\d.]+|\W|\([^()]*\)")
"""What needs no parentheses as an operand."""


def linear(element: Any) -> str:
    """Return the text of an element of lxml. One that has no notation of its own gives the text of its parts."""

    def part(name: str) -> str:
        return "".join(map(linear, element.iterfind(f"{{*}}{name}")))

    def each(name: str) -> list[str]:
        return list(map(linear, element.iterfind(f"{{*}}{name}")))

    kind = local_name(element)
    match kind:
        case "t":
            return element.text or ""
        case "del" | "moveFrom":
            return ""
        case "f" if _setting(element, "type") == "noBar":  # a binomial coefficient
            return f"{_operand(part('num'))}¦{_operand(part('den'))}"
        case "f":
            return f"{_operand(part('num'))}/{_operand(part('den'))}" + _gap(element)
        case "sSup" | "sSub" | "sSubSup":
            base = part("e")
            is_compound = re.search(r"[-+\u2212/ ]", base)
            return (_operand(base) if is_compound else base) + _scripts(part("sub"), part("sup")) + _gap(element)
        case "sPre":
            return f"{_scripts(part('sub'), part('sup'))} {part('e')}"
        case "limLow":
            return part("e") + _scripts(part("lim"), "")
        case "limUpp":
            return part("e") + _scripts("", part("lim"))
        case "rad":
            degree = part("deg")
            return f"({part('e')})^(1/{_operand(degree)})" if degree else f"√({part('e')})"
        case "nary":
            return f"{_setting(element, 'chr', '∫')}{_scripts(part('sub'), part('sup'))} {part('e')}"
        case "d":
            inside = _setting(element, "sepChr", "|").join(each("e"))
            return _setting(element, "begChr", "(") + inside + _setting(element, "endChr", ")")
        case "func":
            return f"{part('fName')} {part('e')}"
        case "acc":
            return _operand(part("e")) + _setting(element, "chr", "\u0302")
        case "bar":
            return _operand(part("e")) + ("\u0305" if _setting(element, "pos") == "top" else "\u0332")
        case "m":
            return f"[{'; '.join(each('mr'))}]"
        case "mr":
            return ", ".join(each("e"))
        case "eqArr":
            return "; ".join(each("e"))
        case "oMathPara":
            return "; ".join(each("oMath"))
        case _:
            return "".join(map(linear, element))


def local_name(element: Any) -> str:
    """Return an element's name without its namespace, of which Word has two sets."""
    return str(element.tag).rpartition("}")[2]


def _setting(element: Any, name: str, default: str = "") -> str:
    found = element.find(f"{{*}}{local_name(element)}Pr/{{*}}{name}")
    return default if found is None else next(iter(found.attrib.values()), "")


def _operand(text: str) -> str:
    return text if _ATOM.fullmatch(text) else f"({text})"


def _scripts(lower: str, upper: str) -> str:
    return (f"_{_operand(lower)}" if lower else "") + (f"^{_operand(upper)}" if upper else "")


def _gap(element: Any) -> str:
    """Return a space if what follows would read as a part of the last operand, as in ``1/2 x``."""
    following = element.getnext()
    return " " if following is not None and next(following.itertext(), "")[:1].isalnum() else ""
