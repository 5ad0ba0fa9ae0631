"""Find the nodes that an erasure selects, all that came of them, and the memories that a person should look at too."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Iterable, Iterator
from typing import Final
from unicodedata import normalize

from pyroaring import BitMap64

from memoradb.core.concurrency.pieces import checked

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
from ..text.whole_words import Words
from .items import in_namespace
from .past import Node, Past, ids_of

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
RENEWABLE: Final = {"Session": ("title",), "Entity": ("aliases",), "ImportedDocument": ("path",), "Memory": ("path",)}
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
        self._by_word: dict[str, dict[str, set[str]]] = {}
        """The spaces of each quote."""
        self.spaces: set[str] = set()
        for node in memories:
            for text in (plain(text).rstrip(".!") for text in node.texts("content", FORMER)):
                if len(text) >= QUOTE_MIN:
                    word = max(text.split()[1:-1], key=len, default="")
                    self._by_word.setdefault(word, {}).setdefault(text, set()).add(node.space)
                    self.spaces.add(node.space)

    def are_in(self, texts: Iterable[str], space: str) -> bool:
        """Return whether some texts repeat a whole memory of a space."""
        return space in self.spaces and any(space in self.spaces_quoted_by(text) for text in texts)

    def spaces_quoted_by(self, text: str) -> set[str]:
        """Return the spaces of the memories that a text repeats."""
        said, spaces = _folded(text), set[str]()
        if len(self._by_word) <= _SOUGHT_MAX:
            words = [word for word in self._by_word if word in said]
        else:
            words = self._by_word.keys() & {"", *said.split()}
        if words:
            said = " ".join(said.split())
        for word in words:
            for quote, its_spaces in self._by_word[word].items():
                if quote in said and Words(quote).are_in(text):
                    spaces |= its_spaces
        return spaces


class Choice:
    """What one erasure removes. ``going`` has the reason for each node."""

    def __init__(self, past: Past, text: str | None, *, within_words: bool = False, is_unseen: bool = False) -> None:
        """``is_unseen`` is whether nobody looks at the choice. A memory that only seems merged then stays."""
        self._is_unseen = is_unseen
        self.past, self.going = past, dict[Node, str]()
        self.text = text
        self.within_words = within_words
        self._words = Words(text or "")
        self.is_in = self._words.are_near if within_words else self._words.are_in
        """Tells whether a text contains the selected one."""
        self._near = BitMap64()
        self.stripped: dict[Node, list[str]] = {}
        """The nodes that stay, with the properties of theirs that have held the text."""
        self.marks: list[Mark] = []
        """The marks for what is not stored yet."""
        self.asked_in: set[str] | None = set()
        """Further spaces whose recorded questions lose their texts; None for all."""

    def matches(self, texts: Iterable[str]) -> bool:
        """Return whether one of some texts contains the selected one."""
        return any(map(self.is_in, texts))

    def select(self, ids: BitMap64) -> None:
        """Add those of some nodes that have had the text, if there is one, and what came of them."""
        if self.text:
            self._select_by_text(ids)
        else:
            self._add(checked(self.past.in_order(ids)), SELECTED)
        self.take(())
        self.take_unused()

    def _select_by_text(self, ids: BitMap64) -> None:
        past, words = self.past, self._words
        self._near = self._with_text(ids, words.are_near)
        found = self._with_text(self._near, self.is_in)
        by_space = past.search(ids, words.are_all_of, "space")
        by_namespace = in_namespace(past, ids, words)
        for node in checked(past.in_order(found | by_space | by_namespace)):
            if node.id not in found:
                self.going[node] = f"the name of its {'space' if node.id in by_space else 'namespace'} is the text"
            elif node.id not in by_space and self._can_stay(node):
                self.stripped[node] = list(RENEWABLE[node.kind])
            else:
                self.going[node] = SELECTED

    def _can_stay(self, node: Node) -> bool:
        """Return whether a node can lose the properties that have the text, which its own name must not be among."""
        if node.kind == "Memory":
            return not node.is_deleted and self.is_only_in(node, "path")
        names = (*node.without_space("id"), *node.texts("name"))
        return node.kind in RENEWABLE and not node.is_deleted and not self.matches(names)

    def is_only_in(self, node: Node, key: str) -> bool:
        """Return whether one property of a node has the text, and no other."""
        others = Counter(node.texts()) - Counter(node.texts(key))
        return self.matches(node.texts(key)) and not self.matches(others)

    def _with_text(self, ids: BitMap64, test: Callable[[str], bool]) -> BitMap64:
        found = self.past.search(ids, test)
        if len(plain(self.text or "")) >= KEY_MIN:  # a program may have chosen a key that looks like a hash
            memories = ids & self.past.ids("Memory")
            found |= self.past.search(memories, lambda key: not key.startswith(KEY_PREFIX) and test(key), "key")
        return found

    def spared(self) -> BitMap64:
        """Return the ids of the nodes that stay because they have the text only inside a word or with other accents."""
        return self._near - ids_of((*self.going, *self.stripped))

    def spared_spaces(self) -> list[str]:
        """Return the spaces that keep memories although their names have the text as a word."""
        return sorted(set(filter(self._words.are_in, self.past.strings(self.staying("Memory"), "space"))))

    def is_near(self, text: str) -> bool:
        """Return whether a text contains the selected one, even if only inside a word or with other accents."""
        return self._words.are_near(text)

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

    def staying(self, *kinds: str, spaces: Container[str] | None = None) -> BitMap64:
        """Return the ids of the nodes of some kinds that are not chosen, also of deleted ones."""
        return self.past.ids(*kinds, spaces=spaces) - ids_of(self.going)

    def _add(self, nodes: Iterable[Node], why: str) -> list[Node]:
        new = [node for node in dict.fromkeys(nodes) if node not in self.going]
        self.going |= dict.fromkeys(new, why)
        return new

    def _follow(self, waiting: list[Node]) -> None:
        while waiting:
            waiting = self._add_derived(waiting)

    def _add_derived(self, nodes: list[Node]) -> list[Node]:
        """Add what came directly of some chosen nodes, and return what is new."""
        self.past.neighbours_of([node for node in nodes if node.kind in ("Memory", *_TRACE)])  # reads them at once
        added: list[Node] = []
        for node in checked(nodes):
            if node.kind in _TRACE:
                added += self._add((end for end in node.neighbours() if end.kind in _TRACE), "its trace")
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
                ("a summary of it", (one for one in resting if one.is_summary)),
                ("distilled from it", (one for one in resting if "distilled" in one.values)),
                ("a correction of it", corrections),
                ("the answer to it", answers),
                (ITS_TURN, turn),
                (REPEATS_IT, node.ends(REPEATS, STATED, outgoing=False)),
                ("a shared copy", node.ends("COPIED_FROM", outgoing=False)),
                ("merged into it", merged),
                ("its version from another machine", (end for end in node.neighbours() if _are_versions(node, end))),
                ("its wording", (one for one in node.ends("FROM", outgoing=True) if one.kind == "Episode")),
                ("its trace", node.ends("DECIDED", outgoing=False)),
            ):
                added += self._add(some, why)
        return added

    def _quoting(self) -> Iterator[Node]:
        """Yield the summaries, findings, episodes and steps that repeat a whole text without a link to it."""
        past = self.past
        memories = past.summaries | _replies(past)
        return self._repeating(past.ids("Episode", *_TRACE) | (memories & past.ids("Memory")))

    def quotes(self) -> Quotes:
        """Return the texts of the memories that go."""
        return Quotes(self.memories())

    def _repeating(self, ids: BitMap64) -> Iterator[Node]:
        quotes, past = self.quotes(), self.past
        found = past.search(past.in_spaces(ids - ids_of(self.going), quotes.spaces), quotes.spaces_quoted_by)
        return (node for node in checked(past.in_order(found)) if quotes.are_in(node.texts(), node.space))

    def _same_wordings(self) -> Iterator[Node]:
        """Yield the raw texts that equal a chosen one. Each memory that was taken from a text has its own copy."""
        raw = [node for node in self.going if node.kind == "Episode" and node.last("raw")]
        chosen = {(plain(text), node.space) for node in raw for text in node.texts("text")}
        if not chosen:
            return
        texts = {text for text, _ in chosen}
        found = self.past.search(self.past.ids("Episode"), lambda text: plain(text) in texts, "text")
        for node in checked(self.past.in_order(found)):
            if node.last("raw") and any((plain(text), node.space) in chosen for text in node.texts("text")):
                yield node

    def _unused(self) -> Iterator[Node]:
        going, past = self.going, self.past
        memories, left = self.memories(), self.staying("Memory")
        going_ids = {node.id for node in going}
        unused: list[Node] = []
        ends = [end for end in past.neighbours_of(memories) if end.kind in ("Session", "Entity", "Concept")]
        past.read_links(end.id for end in ends)
        for end in ends:
            if all(link.end in going_ids for link in end.links) and not end.is_shared:
                unused.append(end)
        yield from unused
        names = [node for node in (*unused, *going) if node.kind == "Entity"]
        aliases = {(key_of(name), node.space) for node in names for name in node.texts("aliases")}
        for entity in past.in_order(past.search(past.ids("Entity"), {key for key, _ in aliases}.__contains__, "key")):
            if not entity.links and (entity.last("key"), entity.space) in aliases:
                yield entity
        for kind, key, names in (("Predicate", "predicate", ("name",)), ("MemoryProject", "project", ("project",))):
            lost = {name for node in memories for name in node.texts(key)}
            lost.difference_update(past.strings(left, key) if lost else ())
            yield from past.in_order(past.search(past.ids(kind), lost.__contains__, *names))
        emptied = {source_in(entry) for node in memories for entry in node.texts("sources")}
        emptied.difference_update(map(source_in, past.strings(left, "sources")) if emptied else ())
        yield from past.in_order(past.where(past.ids("MemorySource"), "id", emptied.__contains__))
        ids = {id for node in memories for id in node.texts("id")}
        sessions = {(node.last("id"), node.space) for node in unused if node.kind == "Session"}
        runs = past.ids("Distillation")  # the other runs stay, so that their messages are not distilled again
        judging = past.search(runs, ids.__contains__, "judged")
        for run in past.in_order(judging | past.where(runs, "session", {id for id, _ in sessions}.__contains__)):
            if run.id in judging or (run.last("session"), run.space) in sessions:
                yield run

    def related(self) -> dict[Node, str]:
        """Return the memories that stay although they rest on an erased one or may say the same, each with a reason."""
        memories = self.memories()
        left = self.staying("Memory") - self.past.deleted
        found = dict.fromkeys(self._repeating(left), "quotes it")
        found |= dict.fromkeys(self._with_same_details(left), "has the same number or address")
        for node in memories:
            replies = (after for after in node.ends("NEXT", outgoing=True) if after.last("role") == "assistant")
            found |= dict.fromkeys(replies, "the assistant's next message")
            found |= dict.fromkeys(node.ends(*RESTS_ON, outgoing=False), RESTS_ON_IT)
            found |= dict.fromkeys(node.ends("COPIED_FROM", outgoing=True), "the original of this copy")
            if "distilled" in node.values or node.is_summary:
                found |= dict.fromkeys(node.ends(*RESTS_ON, outgoing=True), "its source")
            merged = (kept for kept in node.ends("SUPERSEDES", outgoing=False) if _is_merged(node, kept))
            found |= dict.fromkeys(merged, "it was merged into this")
        return {node: found[node] for node in self.past.in_order(left & ids_of(found))}

    def _with_same_details(self, ids: BitMap64) -> Iterator[Node]:
        by_space: dict[str, set[object]] = {}
        for node in self.memories():
            for text in node.texts("content"):
                for detail in details_in(text):
                    by_space.setdefault(node.space, set()).add(detail)
        sought = set[object]().union(*by_space.values())
        found = self.past.search(self.past.in_spaces(ids, by_space), lambda text: sought & details_in(text), "content")
        for node in checked(self.past.in_order(found)):
            if not by_space[node.space].isdisjoint(details_in(str(node.last("content")))):
                yield node


def _replies(past: Past) -> BitMap64:
    """Return the ids of what an assistant answered with. Before the upgrade, only a ``branch`` shows that."""
    memories = past.ids("Memory")
    branched = past.having(memories, "branch")
    return past.where(memories, "message", REPLIES.__contains__) | (branched - past.having(branched, "message"))


def _are_versions(one: Node, other: Node) -> bool:
    """Return whether a sync made one of two memories from a concurrent edit of the other."""
    return one.last("copy_of") == other.last("id") is not None or other.last("copy_of") == one.last("id")


def _is_merged(old: Node, kept: Node) -> bool:
    is_absorbed = old.last("status") == "archived" and old.last("ended_by") == kept.last("id")
    return is_absorbed and is_admitted({name: old.last(name) for name in old.values})  # or else it was turned down
