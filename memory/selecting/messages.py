"""Read what ``model.conversation`` declares. Whatever needs turns, or whose words a text has, asks here.

Most of it comes from the doc values. A message that lacks its part was stored by an earlier release, and is read as its
upgrade will leave it.

Saving a message records its kind, the prompt that it answers, and the kind of session. Its author, and which part of a
prompt was typed rather than pasted, are computed on reading, because a correction can change its text and source.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Final, NamedTuple, cast

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Direction, GraphView

from ..call import Call
from ..documents.fields import Place, places_of
from ..documents.reader import Documents, DocValues
from ..documents.values import KINDS, PARTS, SOURCES
from ..model.conversation import DIALOGUES, REPLIES, Author, Kind, Part, author_of
from ..model.deleted import CITED_PROMPT
from ..model.restrictions import BASED_ON, have, have_value, neighbours
from ..upgrading import module_of

_AUTHORS: Final = np.array(
    [[[author_of(source, part, kind) for kind in KINDS] for part in PARTS] for source in SOURCES], np.int8
)
_IN_TURNS: Final = (_AUTHORS != Author.OTHER) & np.outer(
    [part in (Part.PROMPT, *REPLIES) for part in PARTS], [kind in DIALOGUES for kind in KINDS]
)
_PROMPT: Final = PARTS.index(Part.PROMPT)
_STEPS_MAX: Final = 500
"""The replies that are passed on the way to the user's next words."""


class Inferred(NamedTuple):
    """What the upgrade records of an old message. The slot -1 stands for no message."""

    part: Part
    kind: Kind | None
    is_private: bool
    prompt: int
    reply: int


class Messages:
    """The place of some memories in their conversations. Each array has an entry for each of ``slots``.

    The slot -1 stands for no memory. Its entries are false, or -1. A caller that has their doc ``values`` passes them.
    """

    def __init__(self, call: Call, view: GraphView, slots: IntArray, values: DocValues | None = None) -> None:
        self._call, self._view, self.slots = call, view, slots
        self._values = values = Documents(view).doc_values(slots) if values is None else values
        self.sessions: IntArray = np.maximum(values["session"], -1)
        self._parts = values["part"]
        self._old: dict[int, Inferred] = {}
        """By their place among ``slots``."""
        if len(old := values["is_old"].nonzero()[0]):
            self._read_old(old)

    @property
    def _kinds(self) -> IntArray:
        return self._values["kind"]

    @property
    def days(self) -> FloatArray:
        """When each was said; see ``days_of``."""
        return self._values["at"]

    def _read_old(self, places: IntArray) -> None:
        inferred = module_of("conversations").inferred(self._call, self._view, self.slots.take(places))
        self._old = dict(zip(places.tolist(), inferred, strict=True))
        self._parts[places] = [PARTS.index(message.part) for message in inferred]
        self._kinds[places] = [KINDS.index(message.kind) for message in inferred]

    def are(self, *parts: Part) -> BoolArray:
        """Return a mask of the messages with one of these parts, or with any if none is given."""
        if not parts:
            return self._parts != 0
        return _table(PARTS, parts).take(self._parts)

    def by_part(self, numbers: Mapping[Part, int]) -> NDArray[np.int8]:
        """Return the small number that stands for each one's part, or 0."""
        return np.array([numbers.get(part, 0) if part else 0 for part in PARTS], np.int8).take(self._parts)

    def are_in(self, *kinds: Kind) -> BoolArray:
        """Return a mask of the memories in sessions of these kinds."""
        return _table(KINDS, kinds).take(self._kinds)

    def are_by(self, author: Author) -> BoolArray:
        """Return a mask of the memories that have this author's words.

        That of ``ASSISTANT`` or ``OTHER`` is the same for every reader, and so may be cached. The others are not.
        """
        authors = self._looked_up(_AUTHORS)
        if author not in (Author.ASSISTANT, Author.OTHER) and self._call.authors.may_occur:
            is_persons = (authors == Author.USER) | (authors == Author.NOTES)
            authors[is_persons & self._call.authors.are_others(self._view, self.slots)] = Author.COLLEAGUE
        return authors == author

    def _looked_up[T: np.generic](self, table: NDArray[T]) -> NDArray[T]:
        """Index a table by source, part and kind. One index is several times as fast as three."""
        return table.take(
            (self._values["source"].astype(np.int16) * len(PARTS) + self._parts) * len(KINDS) + self._kinds
        )

    def are_colleagues_words(self) -> BoolArray:
        """Return a mask of other people's messages, and of what a model has drawn from those.

        Unlike what they have stored for the others on purpose, these were meant for their own assistant.
        """
        view, found = self._view, self._call.authors.are_others(self._view, self.slots)
        if len(places := found.nonzero()[0]):
            slots = self.slots.take(places)
            is_rule = view.has_label(slots, "Preference") | view.has_label(slots, "Decision")
            cites_prompt = have_value(
                view, neighbours(view, slots, BASED_ON, Direction.OUT), "message", Part.PROMPT.value
            )
            is_drawn = have(view, slots, "distilled") | have(view, slots, CITED_PROMPT) | (is_rule & cites_prompt)
            found[places] = self._are_recorded().take(places) | is_drawn
        return found

    def are_work(self) -> BoolArray:
        """Return a mask of the captured messages that have a project, or whose session may have changed a file.

        Outside a project, people also use a coding assistant as a chatbot. Such a session is ranked like a chat.
        """
        is_work = self.are_in(Kind.CODING)
        captured = is_work.nonzero()[0]
        without_project = captured.compress(~have(self._view, self.slots.take(captured), "project"))
        if len(without_project):
            is_work[without_project] = ~self._have_changed_nothing(self.sessions.take(without_project))
        return is_work

    def _have_changed_nothing(self, sessions: IntArray) -> BoolArray:
        """Return a mask of the sessions that have replies, of which none changed a file. Hidden ones count too.

        Changed files are recorded with a turn's reply, so nothing is known of a session that has none.
        """
        whole = _whole(self._call, self._view)
        members = whole.far_ends(distinct(sessions.compress(sessions >= 0)), ("IN_SESSION",), Direction.IN)
        messages = Messages(self._call.unguarded, whole, members.astype(np.int64))
        with_reply = messages.sessions.compress(messages.are(Part.REPLY))
        with_change = messages.sessions.compress(have(whole, members, "changed"))
        return is_in(sessions, with_reply) & ~is_in(sessions, with_change)

    def are_in_turns(self) -> BoolArray:
        """Return a mask of the prompts and replies between one person and an assistant."""
        return self._looked_up(_IN_TURNS)

    def are_inferred_private(self) -> BoolArray:
        """Return a mask of the old messages that their upgrade will mark as off the record."""
        found = np.zeros(len(self.slots), np.bool_)
        found[[place for place, message in self._old.items() if message.is_private]] = True
        return found

    def may_stand(self) -> BoolArray:
        """Return a mask of the memories that may be a rule, or enter the briefing, without a pin.

        Other people's text may not, since that would make injected text permanent. Neither may a message, which may
        be an old order, unless it was made a preference or a decision, or a person has approved it outside a turn.
        """
        view, is_message = self._view, self._are_recorded()
        is_promoted = view.has_label(self.slots, "Preference") | view.has_label(self.slots, "Decision")
        is_approved = self._values["source"] == SOURCES.index("human_curation")
        is_message &= ~(is_promoted | (is_approved & ~self.are_in(*DIALOGUES)))
        return ~(is_message | self.are_by(Author.OTHER))

    def are_archive(self) -> BoolArray:
        """Return a mask of chats, mail and notes. Without a project, a repository gets them only on request."""
        is_attached = self.are_in(Kind.CHAT, Kind.GROUP) & self.are_by(Author.OTHER)
        return self._are_recorded() | self.are_in(Kind.NOTES, Kind.CLIPPING) | is_attached

    def _are_recorded(self) -> BoolArray:
        """Return a mask of the messages, except what one speaker has stored on purpose, which has no source."""
        return self.are() & (have(self._view, self.slots, "source") | (self._kinds != 0))

    def prompts(self) -> IntArray:
        """Return the prompt that each reply answers."""
        found = self._values["prompt"].astype(np.int64)
        for place, message in self._old.items():
            found[place] = message.prompt
        return found

    def replies(self) -> IntArray:
        """Return the reply to each prompt. Of several, such as those to a recurring prompt, the newest counts."""
        found = self._values["reply"].astype(np.int64)
        for place, message in self._old.items():
            if found[place] < 0:
                found[place] = message.reply
        return found

    def before(self) -> IntArray:
        """Return the memory before each in its session."""
        return self._values["before"].astype(np.int64)

    def places(self) -> list[Place]:
        """Return the place of each."""
        return places_of([self._parts, self._kinds, self.prompts(), self.replies(), self._values["after"]])


def may_have_messages(documents: Documents) -> bool:
    """Return False if no memory is a message."""
    return "message" in documents.view.property_keys() or documents.may_have("is_old")


def places_at(call: Call, documents: Documents, slots: Sequence[int]) -> list[Place]:
    """Return the places of a few memories. That is quicker than ``Messages`` if the index has them."""
    found = [stored and stored.place for stored in map(documents.__getitem__, slots)]
    if None not in found:
        return cast("list[Place]", found)
    return Messages(call, documents.view, np.array(slots, np.int64)).places()


def follow_ups(call: Call, documents: Documents, replies: Sequence[int]) -> dict[int, int]:
    """Map some replies to the user's next words after them, which may refuse them. Not all replies have any."""
    if call.unguarded is not call:
        documents = Documents(_whole(call, documents.view))
    found, reached = dict[int, int](), dict(zip(replies, replies, strict=True))
    for step in range(_STEPS_MAX + 1):
        walking, reached = reached, {}
        for (reply, slot), place in zip(
            walking.items(), places_at(call.unguarded, documents, [*walking.values()]), strict=True
        ):
            if step and place.part == _PROMPT:
                found[reply] = slot
            elif place.after >= 0:
                reached[reply] = place.after
        if not reached:
            break
    return found


@cache
def _table(all_values: tuple[object, ...], wanted: tuple[object, ...]) -> BoolArray:
    return np.array([value in wanted for value in all_values])


def in_order(call: Call, view: GraphView, slots: IntArray, sessions: IntArray) -> IntArray:
    """Return the places of some memories by session, and within one in the order of the conversation."""
    anchors, whole = slots.copy(), _whole(call, view)
    late = have(view, anchors, "follows").nonzero()[0]
    while len(late):
        anchors[late] = neighbours(whole, anchors.take(late), "NEXT", Direction.IN)
        late = late.compress(have(whole, anchors.take(late), "follows"))
    return np.lexsort((slots, (sessions << 32) + anchors))


def _whole(call: Call, view: GraphView) -> GraphView:
    """Return the view without the guard, behind which a hidden message would break the order of its session."""
    return view if call.unguarded is call else call.unguarded.context.view
