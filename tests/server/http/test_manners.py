"""What browsers, load balancers and newcomers expect of an HTTP server."""

import http.client
from contextlib import closing

import pytest

import memoradb
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port


@pytest.fixture(scope="module")
def port():
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, token="open-sesame")
    with memoradb.open() as db, running(db, config):
        db.execute("CREATE (:`<script>`)-[:KNOWS]->()")
        yield config.http_port


def ask(port, method, path, body=None, token="open-sesame", **headers):
    with closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request(method, path, body, {"Authorization": f"Bearer {token}"} | headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def test_the_page_shows_the_contents_as_text_and_only_with_a_token(port):
    _, page = ask(port, "GET", "/")
    assert "&lt;script&gt;" in page and "<script>" not in page and "<td>KNOWS<td>1" in page
    assert [ask(port, "GET", "/" + link.split('"')[0])[0] for link in page.split('<a href="')[1:]] == [200] * 3
    status, page = ask(port, "GET", "/", token="")
    assert status == 200 and "KNOWS" not in page
    assert ask(port, "GET", "/api/v1/schema", token="")[0] == 401


@pytest.mark.parametrize("token", ["", "open-sesame"])
@pytest.mark.parametrize("path", ["/", "/api/v1/health", "/api/v1/changes", "/api/v1/nodes/7", "/query", "/nothing"])
def test_head_is_get_without_a_body(port, path, token):
    assert ask(port, "HEAD", path, token=token) == (ask(port, "GET", path, token=token)[0], "")


def test_the_sender_of_a_large_body_can_read_the_refusal(port):
    body = bytes(20 << 20)
    assert ask(port, "POST", "/query", body, token="wrong")[0] == 401
    assert ask(port, "POST", "/nothing", body)[0] == 404
    assert ask(port, "POST", "/query", body, **{"Content-Encoding": "gzip"})[0] == 415


def test_a_type_of_quality_zero_is_not_sent(port):
    accept = "application/json, application/vnd.memoradb+msgpack;q=0"
    assert '"rows":[[1]]' in ask(port, "POST", "/query", '{"query": "RETURN 1"}', Accept=accept)[1]


def test_the_wire_client_is_told_that_it_has_the_http_port(port):
    with pytest.raises(memoradb.MemoraDBError, match="http://"):
        memoradb.connect(f"memoradb://127.0.0.1:{port}")
