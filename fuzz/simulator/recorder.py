"""Records a simulation and renders it as an event log or a space-time diagram.

The log lists the faults that remain after shrinking, then every event and message. Read it backwards from the
violation; ``grep "node 1:"`` follows one member. The diagram shows the last half second. Time runs down, nodes are
lines, and messages are arrows with tooltips, dashed if they were lost.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final
from xml.sax.saxutils import escape

from memoradb.consensus.codec import PeerMessage
from memoradb.consensus.raft.events import Event, Observer
from memoradb.consensus.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    RequestVote,
    VoteReply,
)
from memoradb.consensus.raft.progress import Progress

from .schedule import MILLISECOND, SECOND


@dataclass(frozen=True, slots=True)
class Letter:
    """A message with its send and arrival times."""

    message: PeerMessage
    sent: int
    arrived: int | None
    """The arrival time, or None if the message was lost."""


@dataclass(slots=True)
class Recorder:
    """Collects the Raft events, messages and faults of a run."""

    now: Callable[[], int] = lambda: 0
    """Returns the virtual time. The observed cluster sets this."""
    notes: list[tuple[int, int, str]] = field(default_factory=list)
    """Events as (time, node id, description). Node 0 means the whole cluster."""
    letters: list[Letter] = field(default_factory=list)

    def observer(self, node: int, also: Observer) -> Observer:
        """Return an observer that records a node's Raft events and forwards them to ``also``."""

        def observe(event: Event, *facts: object) -> None:
            also(event, *facts)
            told = ", ".join(_fact(fact) for fact in facts)
            self.note(node, event.name.lower().replace("_", " ") + (f": {told}" if told else ""))

        return observe

    def note(self, node: int, what: str) -> None:
        """Record an event at the current virtual time."""
        self.notes.append((self.now(), node, what))

    def witness(self, message: PeerMessage, sent: int, arrived: int | None) -> None:
        """Record a message. This is the network's ``Witness`` callback."""
        self.letters.append(Letter(message, sent, arrived))

    # --- as text

    def text(self, since: int = 0) -> str:
        """Format all events and messages from time ``since`` on, in chronological order."""
        lines = [(time, f"node {node}: {what}" if node else what) for time, node, what in self.notes]
        for letter in self.letters:
            fate = "lost" if letter.arrived is None else f"arrives {_time(letter.arrived)}"
            message = letter.message
            lines.append((letter.sent, f"  {message.sender} -> {message.to} {describe(message)}, {fate}"))
        return "\n".join(
            f"{_time(time)}  {line}" for time, line in sorted(lines, key=lambda item: item[0]) if time >= since
        )

    # --- as a picture

    def picture(self, since: int, until: int) -> str:
        """Draw a space-time diagram (Lamport 1978) as SVG, with time running down and one vertical line per node."""
        shown = [letter for letter in self.letters if since <= letter.sent <= until]
        notes = [note for note in self.notes if since <= note[0] <= until and note[1]]
        nodes = sorted({letter.message.sender for letter in shown} | {node for _, node, _ in notes})
        across = {node: LEFT + i * COLUMN for i, node in enumerate(nodes)}
        # The time axis is not linear: each distinct event time gets one row.
        moments = sorted({time for time, _, _ in notes} | {t for x in shown for t in (x.sent, x.arrived or x.sent)})
        down = {time: TOP + i * ROW for i, time in enumerate(moments)}
        height = TOP + len(moments) * ROW + ROW
        width = LEFT + len(nodes) * COLUMN + COLUMN
        parts = [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" '
            'font-size="10"><rect width="100%" height="100%" fill="white"/>'
        ]
        for node, x in across.items():
            parts.append(f'<line x1="{x}" y1="{TOP - 10}" x2="{x}" y2="{height}" stroke="#999"/>')
            parts.append(f'<text x="{x}" y="{TOP - 16}" text-anchor="middle" font-size="13">node {node}</text>')
        for time in moments:
            parts.append(f'<text x="4" y="{down[time] + 3}" fill="#777">{_time(time)}</text>')
        for letter in shown:
            parts.append(_arrow(letter, across, down))
        for time, node, what in notes:
            x, y = across[node], down[time]
            parts.append(f'<circle cx="{x}" cy="{y}" r="3"/><text x="{x + 6}" y="{y + 3}">{escape(what[:60])}</text>')
        return "\n".join([*parts, "</svg>"])


LEFT: Final = 120
TOP: Final = 40
COLUMN: Final = 260
ROW: Final = 14
_COLOURS: Final[dict[type, str]] = {
    AppendEntries: "#1f77b4",
    AppendReply: "#9ecae1",
    Heartbeat: "#cccccc",
    HeartbeatReply: "#dddddd",
}


def _arrow(letter: Letter, across: dict[int, int], down: dict[int, int]) -> str:
    message = letter.message
    x1, y1 = across[message.sender], down[letter.sent]
    colour = _COLOURS.get(type(message), "#d62728")
    end = across.get(message.to, x1)
    title = f"<title>{escape(describe(message))}</title>"
    if letter.arrived is None:
        x2, y2 = x1 + (end - x1) // 4, y1 + ROW // 2
        style = f'stroke="{colour}" stroke-dasharray="3 2"'
    else:
        x2, y2 = end, down[letter.arrived]
        style = f'stroke="{colour}"'
    return f'<line x1="{x1}" y1="{y1}" x2="{x2}" y2="{y2}" {style}>{title}</line>'


def describe(message: PeerMessage) -> str:
    """Summarise a message in one line."""
    name = type(message).__name__
    match message:
        case AppendEntries():
            entries = message.entries
            held = f"entries {entries[0].index} to {entries[-1].index}" if entries else "nothing"
            after = f"after {message.previous_index} (term {message.previous_term})"
            return f"{name} t{message.term}: {held} {after}, committed {message.commit_index}"
        case AppendReply():
            answer = f"not equal at {message.index}" if message.rejected else f"has all to {message.index}"
            return f"{name} t{message.term}: {answer}"
        case RequestVote():
            log = f"has all to {message.last_index} (term {message.last_term})"
            return f"{name} t{message.term}: {log}{' (poll)' * message.is_pre_vote}"
        case VoteReply():
            return f"{name} t{message.term}: {'yes' if message.granted else 'no'}{' (poll)' * message.is_pre_vote}"
        case _:
            return f"{name} t{getattr(message, 'term', 0)}"


def _fact(fact: object) -> str:
    if isinstance(fact, Progress):
        return f"{fact.flow.value} from {fact.next_index}, has all to {fact.match_index}"
    return describe(fact) if isinstance(fact, PeerMessage) else str(fact)[:80]


def _time(time: int) -> str:
    return f"{time / SECOND:10.6f}"


SHOWN: Final = 500 * MILLISECOND
"""Microseconds at the end of a run that its diagram covers."""
