"""Ask the questions of real sessions again, and count how often their final answers are among the first ten results.

A question is a prompt in which a sentence ends with a question mark. The reference is the ranking of single messages.
Each team is stored as capture stores it, with the narration and fewer marks of earlier releases, and as a chat by
``add``. An answer also counts if a result quotes it.
"""

from __future__ import annotations

import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

import memoradb
from bench.report import Row
from memoradb.exchange.capturing import Capture, worth_keeping
from memoradb.exchange.transcripts import Turn, read_turns
from memoradb.memory.call import Call
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.outputs import Found
from memoradb.memory.ranking.turns import ACKNOWLEDGEMENT_MAX
from memoradb.memory.search.recalling import find_memories
from memoradb.memory.selecting.request import Criteria, SearchRequest
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure

from .sessions import teams

QUESTION = re.compile(r"\?(?!\S)")
_MARK = """\
UNWIND $pairs AS pair MATCH (answer:Memory {id: pair[0]}), (prompt:Memory {id: pair[1]})
SET answer.branch = 'main' CREATE (answer)-[:ANSWERS]->(prompt)"""


def store_as_captured(database: memoradb.Database, session: str, turns: list[Turn]) -> None:
    Capture(database, session).store(turns)


def store_with_narration(database: memoradb.Database, session: str, turns: list[Turn]) -> None:
    """Store every message, and mark only the long final answers."""
    said = [message for turn in turns for message in turn.messages]
    items = [{"content": message.text, "speaker": message.speaker, "at": message.at} for message in said]
    stored = iter(database.memory.store_all(items, session=f"captured:{session}"))
    pairs = []
    for turn in turns:
        ids = [next(stored).id for _ in turn.messages]
        if _is_answered(turn) and len(turn.messages[-1].text.encode()) >= ACKNOWLEDGEMENT_MAX:
            pairs.append([ids[-1], ids[0]])
    database.execute(_MARK, {"pairs": pairs})


def store_by_add(database: memoradb.Database, session: str, turns: list[Turn]) -> None:
    """Store what was typed and each turn's final answer, as a chatbot's program would."""
    messages = []
    for turn, following in zip(turns, [*turns[1:], Turn()], strict=False):
        for number in sorted(worth_keeping(turn, following)):
            message = turn.messages[number]
            messages.append({"role": message.speaker, "content": message.text, "at": message.at})
    database.memory.add(messages, session=session)


STORES = {"as captured": store_as_captured, "with narration": store_with_narration, "by add": store_by_add}


def _is_answered(turn: Turn) -> bool:
    return turn.is_answered and turn.messages[0].speaker == "user"


def single_messages(database: memoradb.Database, questions: list[str]) -> list[list[Found]]:
    """Return what each question finds if turns are not gathered."""
    layer, procedure = MemoryLayer(), make_procedure("answers", (), (), list)
    engine = database.backend.query_engine
    with engine.storage.begin() as transaction, engine.context_of(procedure, Options(), transaction) as context:
        requests = [
            SearchRequest(question=question, criteria=Criteria(spaces=[""]), limit=10) for question in questions
        ]
        return [find_memories(Call(context, layer), request) for request in requests]


def figures(database: memoradb.Database, asked: list[Turn], results: list[list[Found]]) -> tuple[float, float]:
    """Return the percentages of the questions that found their answer, and of the results that are prompts."""
    rows = database.execute("MATCH (m:Memory) RETURN m.id, m.speaker, m.at").rows
    speakers = {id: speaker for id, speaker, _ in rows}
    seconds = {id: at.utc_ns() // 10**9 for id, _, at in rows}
    answered = 0
    for turn, found in zip(asked, results, strict=True):
        ids = [message.id for result in found for message in (result, result.reply) if message]
        at = turn.messages[-1].at  # it identifies the answer, whose text may be masked
        answered += any(speakers[id] == "assistant" and at and seconds[id] == int(at.timestamp()) for id in ids)
    given = [speakers[result.id] for found in results for result in found]
    return 100 * answered / len(asked), 100 * given.count("user") / len(given)


def rows(entire_clone: str | None, packmind_clone: str | None) -> Iterator[Row]:
    """Yield the figures of each team in each kind of store."""
    with tempfile.TemporaryDirectory() as folder:
        for team, paths in teams(entire_clone, packmind_clone, Path(folder)):
            sessions = {path.stem: list(read_turns(str(path))) for path in paths}
            answered = [turn for turns in sessions.values() for turn in turns if _is_answered(turn)]
            asked = list({turn.id: turn for turn in answered if QUESTION.search(turn.messages[0].text)}.values())
            questions = [turn.messages[0].text for turn in asked]
            for kind, store in STORES.items():
                with memoradb.open() as database:
                    for session, turns in sessions.items():
                        store(database, session, turns)
                    recalled = [database.memory.recall(question) for question in questions]
                    ours = figures(database, asked, recalled)
                    plain = figures(database, asked, single_messages(database, questions))
                names = f"of {len(asked)} questions find their answer", "of the results are prompts"
                for name, measured, reference in zip(names, ours, plain, strict=True):
                    yield Row(f"{team}, {kind}: {name}", measured, reference, "single messages", "%")
