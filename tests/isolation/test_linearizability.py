"""Auto-commit statements from many threads are linearizable."""

import itertools
import random
import threading
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.fuzz.histories import Operation, Register, check_linearizable
from tests.isolation.together import together


@pytest.mark.parametrize("path", [None, "graph"])
def test_statements_on_registers_are_linearizable(path: str | None, tmp_path: Path) -> None:
    registers, threads, steps = 3, 4, 45
    with memoradb.open(None if path is None else tmp_path / path) as db:
        db.execute("CREATE CONSTRAINT FOR (r:Register) REQUIRE r.name IS UNIQUE")
        db.execute("UNWIND range(0, $n - 1) AS name CREATE (:Register {name: name})", {"n": registers})
        meeting = threading.Barrier(threads)
        clock = itertools.count()
        history: list[Operation] = []
        written = [[-1] for _ in range(registers)]

        def work(thread: int) -> None:
            choice = random.Random(thread)
            for step in range(steps):
                name, value = choice.randrange(registers), thread * 1000 + step
                kind = choice.choice(("read", "write", "cas"))
                began, argument, result = next(clock), None, None
                if step % 2:
                    meeting.wait(30)  # all have begun before any ends
                try:
                    if kind == "read":
                        result = db.execute("MATCH (r:Register {name: $name}) RETURN r.value", {"name": name}).value()
                    elif kind == "write":
                        argument = value
                        written[name].append(value)
                        db.execute(
                            "MATCH (r:Register {name: $name}) SET r.value = $value", {"name": name, "value": value}
                        )
                    else:
                        argument = choice.choice(written[name][-3:]), value
                        done = db.execute(
                            "MATCH (r:Register {name: $name}) WHERE r.value = $expected SET r.value = $value RETURN 1",
                            {"name": name, "value": value, "expected": argument[0]},
                        )
                        result = bool(done.rows)
                except MemoraDBError as error:  # auto-commit statements never conflict
                    raise AssertionError("a statement failed") from error
                history.append(Operation(thread, kind, name, argument, result, began, next(clock)))

        together(threads, work)
        assert len(history) == threads * steps
        verdict = check_linearizable(history, Register())
        assert verdict.answer == "valid", str(verdict)
