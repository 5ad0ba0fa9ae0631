"""A personal store and a team's store, each with a server."""

import random
import re

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError
from memoradb.core.origin import PROGRAM
from memoradb.core.rng import SeededRandom
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.server.served import Served
from tests.window.visitor import cookies_with

WORDS = ("Ada", "Paris", "garden", "violin", "chat", "apollo", "lives_in", "Note", "KNOWS", "colour")
SECRETS = tuple(f"{word}qqx" for word in WORDS)
STATEMENTS = (
    "MATCH (n) OPTIONAL MATCH (n)-[r]->(m) RETURN n, r, m",
    "EXPLAIN MATCH (n:Noteqq)-[:KNOWSqq]->() RETURN n.colourqq",
    "AS OF TRANSACTION 20 MATCH (n) RETURN n",
    "CALL db.changes(0)",
    "SHOW INDEXES",
)
QUOTING = {
    "CALL db.schema.outline({examples: true})": "'Paris'",
    "MATCH (n:Place {town: 'PARIS'}) RETURN n": "'Paris'",
    "MATCH (n) WHERE n.town = 'ari' RETURN count(n)": "'Paris'",
    "MATCH ()-[r]->() WHERE r.town STARTS WITH 'PAR' RETURN r": "'Paris'",
    "MATCH (n:Place {town: 'PARISQQX'}) RETURN n": "No value",
    "MATCH (m:Memory) WHERE m.content CONTAINS 'QQX' RETURN m": "No value",
    "MATCH (m) WHERE m.content STARTS WITH 'ADA' OR m.name = 'ADA' RETURN m": "No value",
}
"""Statements whose replies show values that they do not ask for, and what shows that they did look."""
BY_NAME = {
    "space|spaces": ["ada", "team", "bo", ""],
    "session": ["chat"],
    "(current_)?project": ["apollo"],
    "predicate": ["lives_in"],
    "subject|names?|start|topic|near|other": ["Ada", "garden", "apollo"],
    "query|text|statement": [*STATEMENTS, "Ada garden"],
    "question|task|prompt|content|to": ["Where does Ada live?", "Ada has a garden and a violin", "gardenqq"],
    "since|until|at|believed|valid_.*|review_by": ["2001-01-01T00:00Z", "2031-01-01T00:00Z"],
    "index.*": ["memory_text", "vectors"],
    "labels?": ["Memory", "Note"],
}
"""Texts that get past the checks of inputs with these names. Others get words and ids."""
VARYING = re.compile(r'_(?:ms|ns|us|seconds)": ?[\d.e-]+|\b[\d.]+ ?[mµn]?s\b|127.0.0.1:\d+|\w{8}-[\da-f-]{27}')
"""Times, ports and the id of the database."""


def tell(db, space, words):
    """Use most of the memory layer in a space, and return the ids of the memories."""
    name, city, thing, other, session, project, predicate, label, type, key = words
    memory, shared = db.memory, {"space": space, "session": session, "project": project}
    fact = {"subject": name, "predicate": predicate, **shared}
    first = memory.store(f"{name} lives in {city}", object=city, episode=other, concepts=thing, **fact).id
    steps = [{"thought": thing, "tool": other}]
    plan = memory.store(f"{name} buys a {other}", type="decision", based_on=first, steps=steps, reason=city, **shared)
    liked = memory.store(f"{name} likes a {thing}", type="preference", about=[name, other], space=space).id
    memory.store(f"{name} likes a {thing}", space=space)
    memory.update(first, f"{name} lives near {city}", reason=thing)
    memory.pin(liked)
    memory.join_names(name, other, space=space or "")
    memory.add([f"{name} has a {thing} and a {other}"], **shared)
    memory.summarise(session=session, space=space)
    memory.undo(memory.store(f"{name} sold the {other}", **shared).transaction)
    db.execute(
        f"CREATE (:{label} {{space: $s, {key}: $v, e: [1.0, 2.0]}})-[:{type} {{{key}: $v}}]->(:{label} {{space: $s}})",
        {"s": space, "v": city},
    )
    previous = PROGRAM.set(name)
    db.restricted(space or "").memory.recall(f"{name} {thing}")
    PROGRAM.reset(previous)
    return [first, plan.id, liked]


class Pair:
    """The two stores, each with a server."""

    spaces, read_spaces = ("ada",), ("team",)

    def __init__(self, stack, folder):
        self.served, self.secrets = [], []
        for number, hidden in enumerate((WORDS, SECRETS)):
            path, clock = folder / str(number) / "store", ManualClock(1_800_000_000 * 10**9)
            db = stack.enter_context(memoradb.open(path, durability="relaxed", clock=clock, random=SeededRandom(1)))
            self.ids = self.fill(db, hidden)
            db.execute("CALL db.awaitIndexes()")
            self.secrets.append(add_token(str(path), "ada", spaces=self.spaces, read_spaces=self.read_spaces))
            config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=0, mcp_tools="all")
            self.served.append(Served(db, stack.enter_context(running(db, config))))
        self.chance, self.problems, self.answered = random.Random(37), [], set()

    def fill(self, db, hidden):
        """Write one store, with these words for what is hidden, and return the ids of its memories."""
        db.execute("CREATE VECTOR INDEX vectors FOR (n:Note) ON n.e OPTIONS {indexConfig: {`vector.dimensions`: 2}}")
        told = (("bo", hidden), ("ada", WORDS), (None, hidden), ("team", WORDS))
        ids = [id for space, words in told for id in tell(db, space, words)]
        change = "SET n.mark = 'qqx'" if hidden is SECRETS else "DETACH DELETE n"
        db.execute(f"MATCH (n) WHERE NOT coalesce(n.space, '') IN ['ada', 'team'] AND id(n) % 3 = 0 {change}")
        return ids

    def make_sources(self):
        """Let each id also name a source that has all memories, the hidden ones too, except the read-only ones."""
        statement = "MATCH (m:Memory) WHERE coalesce(m.space, '') <> 'team' SET m.sources = $ids"
        for served in self.served:
            served.database.execute(statement, {"ids": self.ids})

    def value(self, name, schema, shapes=None):
        """Make a value of a JSON Schema."""
        choice = self.chance.choice
        if "$ref" in schema:
            return self.value(name, shapes[schema["$ref"].rpartition("/")[2]], shapes)
        if others := schema.get("anyOf"):
            return self.value(name, choice(others), shapes)
        if "enum" in schema:
            return choice(schema["enum"])
        kind = schema.get("type", "string")
        match choice(kind) if isinstance(kind, list) else kind:
            case "object":
                inputs, needed = schema.get("properties", {}), schema.get("required", ())
                share = min(0.5, 1.5 / max(1, len(inputs)))
                chosen = [one for one in inputs if one in needed or self.chance.random() < share]
                return {one: self.value(one, inputs[one], shapes) for one in chosen}
            case "array":
                return [self.value(name, schema.get("items", {}), shapes) for _ in range(choice((1, 2)))]
            case "integer":
                return max(schema.get("minimum", 0), min(schema.get("maximum", 99), self.chance.randrange(1, 50)))
            case "number":
                return choice((0.0, 0.5))
            case "boolean":
                return choice((True, False))
            case "null":
                return None
        if re.fullmatch("ids?|memory|supersedes|based_on", name):
            return choice([*self.ids, *self.ids[3:6] * 3])
        return choice(next((texts for names, texts in BY_NAME.items() if re.fullmatch(names, name)), WORDS))

    def compare(self, name, ask, *inputs):
        """Ask both stores. ``ask`` returns whether it succeeded, and the answer."""
        (is_answered, one), (_, other) = (ask(number, *inputs) for number in (0, 1))
        one, other = (VARYING.sub("", str(answer)) for answer in (one, other))
        if one != other or "qqx" in other:
            start = max(0, next((n for n, (a, b) in enumerate(zip(one, other, strict=False)) if a != b), 0) - 80)
            self.problems.append(f"{name} {inputs}\n  {one[start : start + 240]}\n  {other[start : start + 240]}")
        self.answered |= {name} if is_answered else set()

    def execute(self, number, statement, parameters):
        try:
            return True, self.served[number].database.restricted("ada", "team").execute(statement, parameters).rows
        except MemoraDBError as error:
            return False, f"{error} {error.hint}"

    def request(self, number, method, path, body=None):
        secret = self.secrets[number]
        headers = {"Authorization": f"Bearer {secret}", "Cookie": cookies_with(secret, self.served[number].http_url)}
        answer = self.served[number].request(method, path, body, headers | {"Content-Type": "application/json"})
        assert answer.status < 500 or answer.status == 503, (path, body, answer.body)
        # The name of a transaction is random.
        return answer.status < 400, "" if path.endswith(
            "/transactions"
        ) and answer.status == 201 else answer.body.decode()

    def compare_quoted_values(self):
        """Ask for examples and spellings, beside places that are erased or in another space, now and in the past."""
        create = "CREATE (n:Place {town: $town, space: $space})-[:ROAD {town: $town}]->(n) RETURN id(n)"
        for served, town in zip(self.served, ("paris", "Parisqqx"), strict=True):
            served.database.execute(create, {"town": "Paris", "space": "ada"})
            if self.spaces:
                served.database.execute(create, {"town": town, "space": "bo"})
            created = served.database.execute(create, {"town": town, "space": "ada"})
            served.database.execute(
                "MATCH (n) WHERE id(n) = $id CALL db.erase(n) YIELD nodes FINISH", {"id": created.rows[0][0]}
            )
            served.database.execute("CALL db.awaitErasures(60)")
        for time in ("", f"AS OF TRANSACTION {created.summary.transaction} "):
            for statement, expected in QUOTING.items():
                step = {"name": "query", "tools": "query", "arguments": {"query": time + statement}}
                self.compare(statement, self.request, "POST", "/api/v1/assistant/tool", step)
                _, reply = self.request(1, "POST", "/api/v1/assistant/tool", step)
                assert expected in reply and "Ada" not in reply, reply

    def check(self, declared, share):
        assert not self.problems, "\n".join(self.problems[:8])
        assert len(self.answered) >= share * len(declared), f"always refused: {set(declared) - self.answered}"
