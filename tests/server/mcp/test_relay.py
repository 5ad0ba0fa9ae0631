"""The relay hides server exits from its client: no request is lost, duplicated or reordered."""

import json

from hypothesis import given
from hypothesis import strategies as st
from mcp_types import CONNECTION_CLOSED

from memoradb.server.mcp.relay import REPEATED, SERVERS_MAX, Client, Relay

CLIENT = Client(session="s")


def line(id=None, method=None, **more):
    message = {"jsonrpc": "2.0", "id": id, "method": method, **more}
    return json.dumps({name: value for name, value in message.items() if value is not None}).encode() + b"\n"


def greeting(id):
    return line(id, "initialize", params={"protocolVersion": "2099-01-01", "clientInfo": {"name": "Ada's"}})


class Server:
    """A fake server that runs requests not marked as retries, and enforces the handshake if one is required."""

    def __init__(self, done, needs_greeting, client):
        self.done = done
        self.repeated = client.repeated
        self.is_greeted = not needs_greeting
        self.inbox = []

    def answer(self):
        message = json.loads(self.inbox.pop(0))
        if message["method"] == "initialize":
            self.is_greeted = True
            return line(message["id"], result={"protocolVersion": "2025-11-25"})
        if "id" not in message:
            return None
        assert self.is_greeted
        id = message["id"]
        if id not in self.done or str(id) not in self.repeated:
            assert id not in self.done
            assert self.repeated.get(str(id), id) == id  # the time of the first send
            self.done[id] = len(self.done)
        return line(message["id"], result={"number": self.done[message["id"]]})


@given(
    st.lists(st.sampled_from(["ask", "work", "work and die", "die", "connect"]), max_size=3 * SERVERS_MAX),
    st.booleans(),
)
def test_every_request_is_done_once_and_answered_once_whenever_servers_die(steps, greets):
    relay, done, heard = Relay(CLIENT), {}, []
    asked = 0
    server = None

    def say(message):
        relay.from_client(message, asked)
        if server is not None:
            server.inbox.append(message)

    def connect():
        client, *messages = relay.to_new_server()
        found = Server(done, greets, Client.of(client))
        found.inbox.extend(messages)
        return found

    def end():
        heard.extend(map(json.loads, relay.server_ended()))

    def work(server):
        answer = server.answer() if server.inbox else None
        if answer is not None and relay.from_server(answer):
            heard.append(json.loads(answer))

    if greets:
        say(greeting("hello"))
        say(line(method="notifications/initialized"))
    for step in steps:
        if step == "ask":
            say(line(asked, "tools/call"))
            asked += 1
        elif step == "connect" and server is None:
            server = connect()
        elif step == "work" and server is not None:
            work(server)
        elif step == "work and die" and server is not None:
            if server.inbox:
                server.answer()  # this response is lost
            server = end()
        elif step == "die" and server is not None:
            server = end()
    server = server or connect()
    while server.inbox:
        work(server)
    answers = {message["id"]: message for message in heard}
    assert len(answers) == len(heard)
    assert set(answers) == {*range(asked), *(["hello"] if greets else [])}
    assert all(answer["result"]["number"] == done[id] for id, answer in answers.items() if id in done)
    assert not relay.waits


def test_a_new_server_is_greeted_in_the_protocol_that_the_client_agreed_on():
    relay = Relay(CLIENT)
    relay.from_client(greeting(0), 1)
    assert relay.to_new_server() == [CLIENT.line, greeting(0)]
    assert relay.from_server(line(0, result={"protocolVersion": "2025-06-18"}))
    relay.from_client(line(method="notifications/initialized"), 2)
    relay.from_client(line(0, "tools/list"), 3)  # an id may be used again once it was answered
    _, repeated, greeted, unanswered = map(json.loads, relay.to_new_server())
    assert repeated["id"] == REPEATED
    assert repeated["params"] == {"protocolVersion": "2025-06-18", "clientInfo": {"name": "Ada's"}}
    assert (greeted["method"], unanswered["method"]) == ("notifications/initialized", "tools/list")
    assert not relay.from_server(line(REPEATED, result={}))


def test_what_was_refused_or_cancelled_is_not_sent_again():
    relay = Relay(CLIENT)
    relay.from_client(greeting(1), 1)
    assert relay.from_server(line(1, error={"code": -32022, "message": "no"}))
    for id in (2, "2"):
        relay.from_client(line(id, "tools/call"), 1)
    relay.from_client(line(method="notifications/cancelled", params={"requestId": 2}), 2)
    assert relay.to_new_server() == [CLIENT.line, line("2", "tools/call")]


def test_a_request_that_ends_one_server_after_the_other_is_refused_in_the_end():
    relay = Relay(CLIENT)
    relay.from_client(line("deadly", "tools/call"), 7)
    for _ in range(SERVERS_MAX - 1):
        assert not relay.server_ended()
        client, again = relay.to_new_server()
        assert Client.of(client).repeated == {'"deadly"': 7}
        assert again == line("deadly", "tools/call")
    (refused,) = map(json.loads, relay.server_ended())
    assert (refused["id"], refused["error"]["code"]) == ("deadly", -32603)
    assert not relay.waits


def test_a_request_that_servers_abandon_in_good_order_goes_to_the_next_however_often():
    relay = Relay(CLIENT)
    relay.from_client(line(1, "tools/call"), 7)
    for _ in range(2 * SERVERS_MAX):
        assert not relay.from_server(line(1, error={"code": CONNECTION_CLOSED, "message": "Connection closed"}))
        assert not relay.server_ended()
        client, again = relay.to_new_server()
        assert (Client.of(client).repeated, again) == ({"1": 7}, line(1, "tools/call"))
    assert relay.from_server(line(1, error={"code": -32602, "message": "Invalid"})) and not relay.waits


def test_what_is_no_message_passes():
    relay = Relay(CLIENT)
    for text in (
        b"\n",
        b"{\n",
        b"[1]\n",
        b"\xff\n",
        b"[" * 100_000 + b"\n",
        b'{"method": "notifications/cancelled"}\n',
    ):
        relay.from_client(text, 1)
        assert relay.from_server(text)
    assert relay.to_new_server() == [CLIENT.line]


def test_refused_requests_are_answered_once_and_reach_no_later_server():
    relay = Relay(CLIENT)
    relay.from_client(line(1, "tools/call", params={"arguments": {"timeout_ms": "soon"}}), 0)
    assert relay.server_ended() == [] and relay.limit_ms is None
    relay.from_client(line(2, "tools/call", params={"arguments": {"timeout_ms": 500}}), 0)
    relay.from_client(greeting(3), 0)
    assert relay.limit_ms == 500
    messages = [json.loads(answer)["error"]["message"] for answer in relay.refuse("It is stopped.")]
    assert "may have done it" in messages[0] and messages[1:] == ["It is stopped."] * 2
    assert not relay.waits and relay.to_new_server() == [CLIENT.line]


def test_a_timeout_of_zero_is_a_placeholder_and_no_limit():
    relay = Relay(CLIENT)
    relay.from_client(line(1, "tools/call", params={"arguments": {"timeout_ms": 0}}), 0)
    assert relay.limit_ms is None
