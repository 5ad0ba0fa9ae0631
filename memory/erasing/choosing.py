"""Find the nodes that an erasure selects, all that came of them, and the memories that a person should look at too."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from typing import Final
from unicodedata import normalize

from memoradb.core.pieces import checked

from ..graph.erased import Mark
from ..graph.facts import KEY_PREFIX
from ..graph.membership import source_in
from ..graph.names import key_of
from ..model.conversation import REPLIES, STORED
from ..model.former import CORRECTS, FORMER
from ..model.visibility import is_admitted
from ..model.withdrawals import REPEATS, STATED
from ..schema import RESTS_ON
from ..text.contact_details import details_in
from .past import Node, Past

QUOTE_MIN: Final = 16
"""The fewest characters of a text that others do not repeat by chance."""
KEY_MIN: Final = 10
"""The fewest characters of a text that a hash does not contain by chance."""
RESTS_ON_IT: Final = "rests on it"
SELECTED: Final = "selected"
REPEATS_IT: Final = "repeats it"
ITS_TURN: Final = "the turn that stored it"
DELETED: Final = "deleted on another machine"
"""Such a node leaves no mark, so its source can be imported again."""
RENEWABLE: Final = {"Session": ("title",), "Entity": ("aliases",), "ImportedDocument": ("path",)}
"""The properties that a node can lose and still serve the memories that stay."""

_SOUGHT_MAX: Final = 32
"""The most words that are quicker to search for in a text than the text is to split."""
_TRACE: Final = ("Trace", "Step", "ToolCall")


def plain(text: str) -> str:
    """Return the form in which texts are compared: case, accents' encoding and white space do not count."""
    return " ".join(_folded(text).split())


def _folded(text: str) -> str:
    """Return a text with the words of ``plain``. This is far quicker, and suffices to rule out most texts."""
    return normalize("NFKC", text).casefold()


class Quotes:
    """The texts of some memories that are too long to be repeated by chance."""

    def __init__(self, memories: Iterable[Node]) -> None:
        # A quote is filed under its longest inner word, so that a large erasure need not try each one on each text.
        self._by_space: dict[str, dict[str, set[str]]] = {}
        for node in memories:
            for text in (plain(text).rstrip(".!") for text in node.texts("content", FORMER)):
                if len(text) >= QUOTE_MIN:
                    word = max(text.split()[1:-1], key=len, default="")
                    self._by_space.setdefault(node.space, {}).setdefault(word, set()).add(text)

    def are_in(self, texts: Iterable[str], space: str) -> bool:
        """Return whether some texts repeat a whole memory of a space."""
        if not (by_word := self._by_space.get(space)):
            return False
        said = _folded("\n".join(texts))
        if len(by_word) <= _SOUGHT_MAX:
            words = [word for word in by_word if word in said]
        else:
            words = by_word.keys() & {"", *said.split()}
        if not words:
            return False
        said = " ".join(said.split())
        return any(quote in said for word in words for quote in by_word[word])


class Choice:
    """What one erasure removes. ``going`` has the reason for each node."""

    def __init__(self, past: Past, text: str | None, *, is_unseen: bool = False) -> None:
        """``is_unseen`` is whether nobody looks at the choice. A memory that only seems merged then stays."""
        self._is_unseen = is_unseen
        self.past, self.going = past, dict[Node, str]()
        self._text = text and plain(text)
        self._longest_word = max((self._text or "").split(), key=len, default="")
        self.stripped: dict[Node, list[str]] = {}
        """The nodes that stay, with the properties of theirs that have held the text."""
        self.marks: list[Mark] = []
        """The marks for what is not stored yet."""
        self.asked_in: set[str] | None = set()
        """Further spaces whose recorded questions lose their texts; None for all."""

    @property
    def has_text(self) -> bool:
        """Whether the selection has a text."""
        return bool(self._text)

    def matches(self, texts: Iterable[str]) -> bool:
        """Return whether one of some texts contains the selected one."""
        if not self._text:
            return False
        texts = list(texts)
        return self._longest_word in _folded("\n".join(texts)) and any(self._text in plain(one) for one in texts)

    def select(self, nodes: list[Node]) -> None:
        """Add those of some nodes that have had the text, if there is one, and what came of them."""
        for node in checked(nodes):
            if not self._text:
                self.going[node] = SELECTED
            elif self.matches(node.texts()) or (len(self._text) >= KEY_MIN and self.matches(_hashed_keys(node))):
                spare = RENEWABLE.get(node.kind, ())
                if node.is_deleted or not spare or self.matches(node.texts("id", "name", "space")):
                    is_by_space = self.matches(node.texts("space")) and not self.matches(node.texts("content"))
                    self.going[node] = "the name of its space has the text" if is_by_space else SELECTED
                else:
                    self.stripped[node] = list(spare)
        self.take(())
        self.take_unused()

    def take(self, nodes: Iterable[Node], why: str = SELECTED) -> None:
        """Add some nodes, and what came of all chosen ones."""
        self._add(nodes, why)
        self._follow(list(self.going))
        self._follow(self._add(self._quoting(), "quotes it"))
        self._add(self._same_wordings(), "the same wording")

    def take_unused(self, needed: Container[int] = ()) -> None:
        """Add the names, sessions and records that only chosen memories use, except the nodes with ``needed`` ids."""
        self._add((node for node in self._unused() if node.id not in needed), "nothing else uses it")

    def memories(self) -> list[Node]:
        """Return the memories that go."""
        return [node for node in self.going if node.kind == "Memory"]

    def _add(self, nodes: Iterable[Node], why: str) -> list[Node]:
        new = [node for node in dict.fromkeys(nodes) if node not in self.going]
        self.going |= dict.fromkeys(new, why)
        return new

    def _follow(self, waiting: list[Node]) -> None:
        for node in waiting:
            if node.kind in _TRACE:
                waiting += self._add((end for *_, end in node.links if end.kind in _TRACE), "its trace")
            if node.kind != "Memory":
                continue
            resting = node.ends(*RESTS_ON, outgoing=False)
            corrections = [one for one in resting if CORRECTS in one.values and "message" in node.values]
            answers = node.ends("ANSWERS", outgoing=False)
            if self.going[node] == ITS_TURN:  # what else the turn stored on purpose stays
                resting = [one for one in resting if not one.ends(STORED, outgoing=False)]
                answers = [one for one in answers if not one.is_protected]
            turn = (said for said in node.ends(STORED, outgoing=False) if not said.is_protected)
            merged = (old for old in node.ends("SUPERSEDES", outgoing=True) if _is_merged(old, node))
            if self._is_unseen:
                merged = (old for old in merged if old.last("content") in node.texts("content"))
            for why, some in (
                ("a summary of it", (one for one in resting if "Summary" in one.labels)),
                ("distilled from it", (one for one in resting if "distilled" in one.values)),
                ("a correction of it", corrections),
                ("the answer to it", answers),
                (ITS_TURN, turn),
                (REPEATS_IT, node.ends(REPEATS, STATED, outgoing=False)),
                ("a shared copy", node.ends("COPIED_FROM", outgoing=False)),
                ("merged into it", merged),
                ("its version from another machine", (end for *_, end in node.links if _are_versions(node, end))),
                ("its wording", (one for one in node.ends("FROM", outgoing=True) if one.kind == "Episode")),
                ("its trace", node.ends("DECIDED", outgoing=False)),
            ):
                waiting += self._add(some, why)

    def _quoting(self) -> Iterator[Node]:
        """Yield the summaries, findings, episodes and steps that repeat a whole text without a link to it."""
        others = self.past.of("Episode", *_TRACE)
        others += (node for node in self.past.of("Memory") if "Summary" in node.labels or _is_reply(node))
        return self._repeating(others)

    def quotes(self) -> Quotes:
        """Return the texts of the memories that go."""
        return Quotes(self.memories())

    def _repeating(self, nodes: list[Node]) -> Iterator[Node]:
        quotes = self.quotes()
        return (node for node in checked(nodes) if node not in self.going and quotes.are_in(node.texts(), node.space))

    def _same_wordings(self) -> Iterator[Node]:
        """Yield the raw texts that equal a chosen one. Each memory that was taken from a text has its own copy."""
        raw = [node for node in self.past.of("Episode") if node.last("raw")]
        chosen = {(plain(text), node.space) for node in raw if node in self.going for text in node.texts("text")}
        for node in checked(raw) if chosen else ():
            if any((plain(text), node.space) in chosen for text in node.texts("text")):
                yield node

    def _unused(self) -> Iterator[Node]:
        going, past = self.going, self.past
        memories = self.memories()
        left = [node for node in past.of("Memory") if node not in going]
        ends = dict.fromkeys(end for node in memories for *_, end in node.links)
        unused = [
            end
            for end in ends
            if end.kind in ("Session", "Entity", "Concept") and not end.is_shared
            if all(other in going for *_, other in end.links)
        ]
        yield from unused
        names = [node for node in (*unused, *going) if node.kind == "Entity"]
        aliases = {(key_of(name), node.space) for node in names for name in node.texts("aliases")}
        yield from (one for one in past.of("Entity") if not one.links and (one.last("key"), one.space) in aliases)
        for kind, key, names in (("Predicate", "predicate", ("name",)), ("MemoryProject", "project", ("project",))):
            lost = {name for node in memories for name in node.texts(key)}
            lost.difference_update(*(node.texts(key) for node in left))
            yield from (node for node in past.of(kind) if not lost.isdisjoint(node.texts(*names)))
        emptied = {source_in(entry) for node in memories for entry in node.texts("sources")}
        emptied.difference_update(source_in(entry) for node in left for entry in node.texts("sources"))
        yield from (node for node in past.of("MemorySource") if node.last("id") in emptied)
        ids = {id for node in memories for id in node.texts("id")}
        sessions = {(node.last("id"), node.space) for node in unused if node.kind == "Session"}
        for run in past.of("Distillation"):  # the other runs stay, so that their messages are not distilled again
            if not ids.isdisjoint(run.texts("judged")) or (run.last("session"), run.space) in sessions:
                yield run

    def related(self) -> dict[Node, str]:
        """Return the memories that stay although they rest on an erased one or may say the same, each with a reason."""
        memories = self.memories()
        left = [node for node in self.past.of("Memory") if node not in self.going and not node.is_deleted]
        details = {(one, node.space) for node in memories for text in node.texts("content") for one in details_in(text)}
        found = dict.fromkeys(self._repeating(left), "quotes it")
        for node in checked(left) if details else ():
            if any((one, node.space) in details for one in details_in(str(node.last("content")))):
                found[node] = "has the same number or address"
        for node in memories:
            replies = (after for after in node.ends("NEXT", outgoing=True) if after.last("role") == "assistant")
            found |= dict.fromkeys(replies, "the assistant's next message")
            found |= dict.fromkeys(node.ends(*RESTS_ON, outgoing=False), RESTS_ON_IT)
            found |= dict.fromkeys(node.ends("COPIED_FROM", outgoing=True), "the original of this copy")
            if "distilled" in node.values or "Summary" in node.labels:
                found |= dict.fromkeys(node.ends(*RESTS_ON, outgoing=True), "its source")
            merged = (kept for kept in node.ends("SUPERSEDES", outgoing=False) if _is_merged(node, kept))
            found |= dict.fromkeys(merged, "it was merged into this")
        return {node: found[node] for node in left if node in found}


def _is_reply(node: Node) -> bool:
    """Return whether an assistant answered with it. Before the upgrade, only a ``branch`` shows that."""
    return node.last("message") in REPLIES or ("branch" in node.values and "message" not in node.values)


def _hashed_keys(node: Node) -> Iterator[str]:
    """Yield the keys that a program may have chosen, even if they look like hashes."""
    return (key for key in node.texts("key") if node.kind == "Memory" and not key.startswith(KEY_PREFIX))


def _are_versions(one: Node, other: Node) -> bool:
    """Return whether a sync made one of two memories from a concurrent edit of the other."""
    return one.last("copy_of") == other.last("id") is not None or other.last("copy_of") == one.last("id")


def _is_merged(old: Node, kept: Node) -> bool:
    is_absorbed = old.last("status") == "archived" and old.last("ended_by") == kept.last("id")
    return is_absorbed and is_admitted({name: old.last(name) for name in old.values})  # or else it was turned down
