"""A client for each protocol that writes a text at one member and looks for it at another, and ways to cut members off.

No client carries a bookmark from one call to the next, like a program behind a load balancer.
"""

import json
import signal
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPResponse
from typing import Any
from urllib.parse import urlsplit

import neo4j
import psutil

import memoradb
from memoradb.cluster.local import LocalMember
from memoradb.core.errors import NotLeader
from tests.waiting import eventually

WRITE = "CREATE (:Fresh {text: $text})"
READ = "MATCH (n:Fresh) RETURN collect(n.text) AS texts"
PATIENT_MS = 60_000


class Refused(Exception):
    """A raw client's request has failed. The argument is the answer."""


@contextmanager
def frozen(*members: LocalMember) -> Iterator[None]:
    for member in members:
        member.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for member in members:
            member.signal(signal.SIGCONT)


@contextmanager
def cut_off(member: LocalMember) -> Iterator[None]:
    """Pause a member's voter. The member goes on serving clients, but hears of no commit and of no election."""
    (voter,) = psutil.Process(member.pid).children()
    voter.suspend()
    try:
        yield
    finally:
        voter.resume()


def catch_ups(member: LocalMember) -> int:
    """Return how many requests have waited for the member to be up to date."""
    return member.request("GET", "metrics")[1]["cluster_catch_ups"]


def send(url: str, path: str, body: str | None, headers: dict[str, str]) -> tuple[HTTPResponse, str]:
    with closing(HTTPConnection(urlsplit(url).netloc, timeout=120)) as connection:
        connection.request("GET" if body is None else "POST", path, body, headers)
        response = connection.getresponse()
        return response, response.read().decode()


class Client:
    """``read`` returns text that contains what was written, if the member shows it."""

    def __init__(self, level: str | None = None, hold_ms: int = PATIENT_MS) -> None:
        self.level, self.hold_ms = level, hold_ms

    def write(self, member: LocalMember, text: str) -> None:
        raise NotImplementedError

    def read(self, member: LocalMember) -> str:
        raise NotImplementedError

    def patiently(self, read: Callable[[], str], refusal: type[Exception]) -> str:
        """Repeat a refused read, for a protocol that cannot ask the member to hold it for longer."""
        return eventually(read, ignoring=(refusal,)) if self.hold_ms == PATIENT_MS else read()


class RawHttp(Client):
    def post(self, member: LocalMember, path: str, body: object, url: str = "", **headers: str) -> str:
        headers |= {"Authorization": f"Bearer {member.token}", "Content-Type": "application/json"}
        headers |= {"Memoradb-Hold-Ms": str(self.hold_ms)} | ({"Memoradb-Read": self.level} if self.level else {})
        response, answer = send(url or member.http, path, json.dumps(body), headers)
        if response.status >= 400:
            raise Refused(answer)
        return answer

    def write(self, member: LocalMember, text: str) -> None:
        self.post(member, "/query", {"query": WRITE, "parameters": {"text": text}})

    def read(self, member: LocalMember) -> str:
        return self.post(member, "/query", {"query": READ})


class HttpTransaction(RawHttp):
    def read(self, member: LocalMember) -> str:
        name = json.loads(self.post(member, "/api/v1/transactions", {}))["id"]
        found = self.post(member, "/query", {"query": READ, "transaction": name})
        self.post(member, f"/api/v1/transactions/{name}/commit", {})
        return found


class MemoryRoutes(RawHttp):
    def operation(self, member: LocalMember, name: str, inputs: object) -> str:
        return self.post(member, f"/api/v1/memory/{name}", inputs)

    def write(self, member: LocalMember, text: str) -> None:
        self.operation(member, "store", {"content": f"The word is {text}."})

    def read(self, member: LocalMember) -> str:
        return self.operation(member, "recent", {"limit": 30})


class WebUi(MemoryRoutes):
    def in_window(self, member: LocalMember, path: str, body: object) -> str:
        response, _ = send(member.http, f"/?token={member.token}", None, {})
        cookie = "; ".join(value.partition(";")[0] for value in response.headers.get_all("Set-Cookie") or ())
        return self.post(member, response.headers["Location"] + path, body, Cookie=cookie)

    def operation(self, member: LocalMember, name: str, inputs: object) -> str:
        return self.in_window(member, f"api/memory/{name}", inputs)


class WebConsole(WebUi):
    write = RawHttp.write

    def read(self, member: LocalMember) -> str:
        answer = self.in_window(member, "api/console/run", {"text": READ})
        if not json.loads(answer)["results"]:
            raise Refused(answer)
        return answer


class Mcp(RawHttp):
    def tool(self, member: LocalMember, name: str, arguments: object) -> str:
        def ask(body: dict[str, Any], **headers: str) -> str:
            accept = "application/json, text/event-stream"
            return self.post(member, "/mcp", {"jsonrpc": "2.0", "id": 1} | body, member.mcp, Accept=accept, **headers)

        meta = {
            "io.modelcontextprotocol/protocolVersion": "2026-07-28",
            "io.modelcontextprotocol/clientCapabilities": {},
        }
        headers = {"Mcp-Protocol-Version": "2026-07-28", "Mcp-Method": "tools/call", "Mcp-Name": name}
        answer = ask(
            {"method": "tools/call", "params": {"name": name, "arguments": arguments, "_meta": meta}}, **headers
        )
        if '"isError":true' in answer or '"result"' not in answer:
            raise Refused(answer)
        return answer

    def write(self, member: LocalMember, text: str) -> None:
        self.tool(member, "store_memory", {"content": f"The word is {text}."})

    def read(self, member: LocalMember) -> str:
        return self.tool(member, "query", {"query": "MATCH (m:Memory) RETURN m.content ORDER BY id(m) DESC LIMIT 30"})


class Wire(Client):
    """Python's client, which connects for each call as a command does."""

    protocol = "wire"

    def connect(self, member: LocalMember) -> memoradb.Database:
        level = self.level or "bookmark"
        return memoradb.connect(getattr(member, self.protocol), read=level, retry_seconds=self.hold_ms / 1e3)

    def write(self, member: LocalMember, text: str) -> None:
        with self.connect(member) as db:
            db.execute(WRITE, {"text": text})

    def read(self, member: LocalMember) -> str:
        with self.connect(member) as db:
            return str(db.execute(READ).value())


class PythonHttp(Wire):
    protocol = "http"


class WireTransaction(Wire):
    def read(self, member: LocalMember) -> str:
        with self.connect(member) as db:
            return str(db.transaction(lambda transaction: transaction.execute(READ).value()))


class Joined(Wire):
    def connect(self, member: LocalMember) -> memoradb.Database:
        return memoradb.open(member.data)

    def read(self, member: LocalMember) -> str:
        with self.connect(member) as db:
            return self.patiently(lambda: str(db.execute(READ, read=self.level).value()), NotLeader)


class Bolt(Client):
    def run(self, session: neo4j.Session, metadata: dict[str, str]) -> object:
        return session.run(neo4j.Query(READ, metadata)).value()

    def write(self, member: LocalMember, text: str) -> None:
        with neo4j.GraphDatabase.driver(member.bolt, auth=("", member.token)) as driver:
            driver.execute_query(WRITE, text=text)

    def read(self, member: LocalMember) -> str:
        metadata = {"memoradb.read": self.level} if self.level else {}
        with (
            neo4j.GraphDatabase.driver(member.bolt, auth=("", member.token)) as driver,
            driver.session(default_access_mode=neo4j.READ_ACCESS) as session,
        ):
            return self.patiently(lambda: str(self.run(session, metadata)), neo4j.exceptions.TransientError)


class BoltTransaction(Bolt):
    def run(self, session: neo4j.Session, metadata: dict[str, str]) -> object:
        with session.begin_transaction(metadata) as transaction:
            return transaction.run(READ).value()


TRANSACTIONS_ON_LEADER = (HttpTransaction, WireTransaction)
"""These cannot say that they only read, so they always need a leader."""

WITH_LEVELS = (RawHttp, MemoryRoutes, WebUi, WebConsole, Mcp, Wire, PythonHttp, Joined, Bolt, BoltTransaction)
