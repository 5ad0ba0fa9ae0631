"""A batch of calls gives what its calls give one by one: rows, order, counters, errors and graph.

Only the order of new ids is not promised.
"""

import random

import pytest
from msgspec.structs import replace

from memoradb.memql.apoc import paths
from memoradb.memql.exec.rows.procedure import ProcedureCall
from memoradb.memql.kernels import compile as kernels
from memoradb.memql.procedures.registry import Procedure
from tests import campaigns
from tests.memql.apoc.outcomes import DELETING, EACH, NODES, outcome


def check(monkeypatch, seed, statements):
    together = outcome(seed, statements)
    monkeypatch.setattr(Procedure, "call_many", lambda *_: None)
    for ours, single in zip(together, outcome(seed, statements), strict=True):
        assert ours == single


def merge_rows(chance, is_node):
    """Draw rows from few names and values, so that keys repeat and patterns overlap."""
    names = chance.sample([["A"], ["B"], ["C"], ["A", "B"], ["B", "A", "B"], ["C", "x y"], [], None], 3)
    keys = chance.choice([["k"], ["k"], ["k", "j", "jk"], ["jk"], ["k", "k", ""] if not is_node else ["k"]])
    written = chance.choice(["vw", "vwxyz", "vwk", "vj"])
    values = chance.choice([[0, 1, 2, 7, 8], [0, 1, 1.0, True, "1", [1], [1.0], float("nan")], range(40)])

    def properties():
        chosen = chance.sample(written, chance.randrange(3))
        return chance.choice([None, *[{key: chance.choice([None, *values[:4]]) for key in chosen}] * 4])

    rows = [
        {
            "names": chance.choice(names) if is_node else chance.choice("RRST"),
            "identity": {key: chance.choice(values) for key in chance.choice(keys)},
            "created": properties(),
            "matched": properties(),
            "a": chance.randrange(4),
            "b": chance.randrange(4),
        }
        for _ in range(chance.choice([4, 12, 40]))
    ]
    for _ in range(chance.choice([0, 0, 0, 1, 2])):
        field = chance.choice(["names", "identity", "created", "matched", "a"])
        chance.choice(rows)[field] = chance.choice([None, 99, "", [""], {}, {"k": None}, {"v": {"a": 1}}, {"": 1}])
    return rows


@campaigns.seeds(quick=4, long=60, soak=192)
def test_merges_agree_with_single_calls(seeds):
    for seed in seeds:
        with pytest.MonkeyPatch.context() as monkeypatch:
            chance, statements = random.Random(seed), []
            for _ in range(2):
                is_node, variant = chance.random() < 0.5, chance.choice(["", "", ".eager", "WithStats"])
                matched = chance.choice(["r.matched"] * 4 + ["{v: coalesce(a.v, 0) + 1}"])
                if is_node:
                    call, fields = f"node{variant}(r.names, r.identity, r.created, {matched})", "node"
                else:
                    call, fields = f"relationship{variant}(a, r.names, r.identity, r.created, b, {matched})", "rel"
                fields += ", stats" if variant == "WithStats" else ""
                before = chance.choice([""] * 9 + [DELETING])
                after = chance.choice([f"r.a, {fields}"] * 3 + ["r.a LIMIT 2", "count(*)"])
                text = f"{NODES}{before}{EACH}CALL apoc.merge.{call} YIELD {fields} RETURN {after}"
                statements.append((text, merge_rows(chance, is_node)))
            check(monkeypatch, seed, statements)


OPTIONS = {
    "relationshipFilter": ["R>", "<S|R>", "R|R>", ">", "R>,S", "S,<R,R>"],
    "labelFilter": ["+A", "-B", ">A", "/B", "A:B|>B", "A,B", "*"],
    "sequence": ["A,R>,*,S"],
    "minLevel": [0, 1, 1, 2],
    "maxLevel": [0, 1, 2, 3, True],
    "limit": [0, 1, 3],
    "optional": [True],
    "bfs": [True, False],
    "filterStartNode": [True],
    "beginSequenceAtStart": [False],
    "endNodes": [[1, 2, 5]],
    "terminatorNodes": [[4, 6]],
    "allowlistNodes": [[*range(8)]],
    "denylistNodes": [[0, 7]],
}


@campaigns.seeds(quick=4, long=60, soak=192)
def test_subgraphs_agree_with_single_calls(seeds):
    for seed in seeds:
        with pytest.MonkeyPatch.context() as monkeypatch:
            chance, statements = random.Random(seed), []
            monkeypatch.setattr(paths, "_STEPS_MAX", chance.choice([4, 60, 10_000]))
            for _ in range(3):
                rows = []
                for _ in range(2):
                    config = {
                        key: chance.choice(OPTIONS[key]) for key in chance.sample(sorted(OPTIONS), chance.randrange(5))
                    }
                    rows += [{"a": chance.randrange(13), "b": chance.randrange(12), "config": config} for _ in range(4)]
                start, before = chance.choice(["a", "a", "[b, ns[0], b]"]), chance.choice([""] * 15 + [DELETING])
                call = f"CALL apoc.path.subgraphNodes({start}, r.config) YIELD node RETURN r.a, id(node)"
                statements.append((NODES + before + EACH + call, rows))
            check(monkeypatch, seed, statements)


@campaigns.seeds(quick=4, long=26, soak=90)
def test_degrees_agree_with_single_calls(seeds):
    lookup = kernels.lookup
    for seed in seeds:
        with pytest.MonkeyPatch.context() as monkeypatch:
            chance, statements = random.Random(seed), []
            for name in ("degree", "degree.in", "degree.out"):
                filters = [None, "", "R", "<R|S>", "R|R", "Z", *chance.choice([[], [], [], [1]])]
                rows = [{"a": chance.randrange(13), "b": 0, "filter": chance.choice(filters)} for _ in range(80)]
                before = chance.choice(["", "", "CALL (ns) { WITH ns[0] AS n CREATE (n)-[:R]->(n) } ", DELETING])
                arguments = chance.choice(["a", "a, 'R>'", "a, r.filter"])
                statements.append((f"{NODES}{before}{EACH}RETURN apoc.node.{name}({arguments})", rows))
            together = outcome(seed, statements)
            monkeypatch.setattr(kernels, "lookup", lambda name: (found := lookup(name)) and replace(found, kernel=None))
            assert together == outcome(seed, statements)


@pytest.mark.parametrize(
    "call",
    [
        "apoc.merge.node([['A', 'B'][i % 2]], {k: i % 7}, {k: i % 7, v: i}, {w: i})",
        "apoc.merge.relationshipWithStats(n, ['R', 'S'][i % 2], {k: i % 7}, {v: i}, n, {w: i})",
        "apoc.path.subgraphNodes(n, {maxLevel: 2})",
    ],
)
def test_usual_calls_are_not_made_one_by_one(monkeypatch, db, call):
    db.execute("CREATE (:N)")
    monkeypatch.delattr(ProcedureCall, "_single")
    field = "stats" if "Stats" in call else "node"
    assert db.execute(f"MATCH (n:N) UNWIND range(1, 50) AS i CALL {call} YIELD {field} RETURN count(*)").rows == [(50,)]
