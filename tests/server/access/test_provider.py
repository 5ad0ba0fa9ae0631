"""Tokens from an identity provider, which the tests run on the loopback address."""

import asyncio
import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from jwt.algorithms import ECAlgorithm

from memoradb.core.clock import ManualClock
from memoradb.core.errors import ConfigurationError
from memoradb.server.access.provider import FRESH_NS, RETRY_NS, STALE_NS, Provider
from memoradb.server.config import ServerConfig
from tests.server.served import Served, serve
from tests.server.ways_in import connect
from tests.window.visitor import cookies_from

AUDIENCE = "https://memory.example.com"
KEYS = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("first", "second")}


class Documents(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        issuer: Any = self.server
        issuer.requests += 1
        keys = [ECAlgorithm.to_jwk(KEYS[name].public_key(), as_dict=True) | {"kid": name} for name in issuer.listed]
        found = {"keys": keys} if self.path == "/keys" else {"issuer": issuer.url, "jwks_uri": f"{issuer.url}/keys"}
        self.send_response(500 if issuer.is_away else 200)
        self.end_headers()
        self.wfile.write(json.dumps(found).encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass


class Issuer(HTTPServer):
    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Documents)
        self.url, self.listed = f"http://127.0.0.1:{self.server_port}", ["first"]
        self.is_away, self.requests, self.clock = False, 0, ManualClock()

    def token(self, key: str = "first", kid: str = "", algorithm: str = "ES256", **claims: Any) -> str:
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": "ada", "exp": 1 << 33, "roles": ["editor"]} | claims
        secrets = {"ES256": ECAlgorithm.to_jwk(KEYS[key], as_dict=True), "HS256": {"kty": "oct", "k": "c3Nz" * 11}}
        secret: Any = None if algorithm == "none" else jwt.PyJWK(secrets[algorithm], algorithm)
        return jwt.encode({n: v for n, v in claims.items() if v is not None}, secret, algorithm, {"kid": kid or key})


@pytest.fixture
def issuer() -> Iterator[Issuer]:
    with Issuer() as found:
        threading.Thread(target=found.serve_forever, args=(0.01,)).start()
        yield found
        found.shutdown()


@pytest.fixture
def trusting(issuer: Issuer) -> Iterator[Served]:
    with serve(bolt=True, oidc_issuer=issuer.url, oidc_audience=AUDIENCE) as served:
        served.server.endpoint.authority._provider = Provider(served.config, issuer.clock)
        yield served


def status(served: Served, token: str) -> int:
    return served.request("POST", "/query", {"query": "RETURN 1"}, {"Authorization": f"Bearer {token}"}).status


def test_the_web_ui_takes_a_token_from_its_form(issuer, trusting):
    wrong, right = (f"token={issuer.token(aud=audience)}".encode() for audience in ("other", AUDIENCE))
    assert trusting.request("POST", "/window/sign-in", wrong).status == 403
    led = trusting.request("POST", "/window/sign-in", right).headers
    cookie = {"Cookie": cookies_from(led)}
    assert trusting.request("GET", f"{led['Location']}api/account", None, cookie).json()["user"] == "oidc:ada"


@pytest.mark.parametrize(
    ("claims", "roles", "limits"),
    [
        ({}, ("editor",), (None, (), None)),
        ({"roles": "reader", "database": "shop"}, ("reader",), (None, (), ("shop",))),
        ({"roles": None, "spaces": ["ada"]}, (), (("ada",), (), None)),
        ({"read_spaces": ["news"]}, ("editor",), ((), ("news",), None)),
        ({"spaces": [], "read_spaces": []}, ("editor",), ((), (), None)),
    ],
)
def test_a_claim_that_names_no_space_to_write_allows_none(issuer: Issuer, trusting: Served, claims, roles, limits):
    authority = trusting.server.endpoint.authority
    found = asyncio.run(authority.login(issuer.token(**claims), "here"))
    token = found.token
    assert (found.user.roles, (token.spaces, token.read_spaces, token.databases)) == (roles, limits)
    assert not token.read_only and authority.identify(found) == found


def test_only_what_looks_like_a_providers_token_is_sent_to_it(trusting: Served) -> None:
    secrets = ["eyJ.a.b", "eyJ.a", "eyJ.a.b.c", "abc.a.b", None]
    assert list(filter(trusting.server.endpoint.authority.is_slow, secrets)) == ["eyJ.a.b"]


def test_claims_name_the_principal_the_roles_and_the_spaces(issuer: Issuer, trusting: Served) -> None:
    trusting.database.execute("CREATE ({space: 'other'})")
    for url in (trusting.http_url, trusting.wire_url, trusting.bolt_url):
        with connect(url, token=issuer.token(spaces=["ada"])) as ada:
            ada.execute("CREATE ()")
            assert ada.execute("MATCH (n) RETURN DISTINCT n.space AS space").column("space") == ["ada"]
    assert list(trusting.database.changes())[-1].principal == "oidc:ada"
    assert issuer.requests == 2
    assert {status(trusting, issuer.token(**claims)) for claims in ({"roles": None}, {"database": "other"})} == {403}
    assert "nodes" not in trusting.request("GET", "/api/v1/health").json()


def test_expired_unsigned_and_foreign_tokens_are_refused(issuer: Issuer, trusting: Served) -> None:
    wrong: list[dict[str, Any]] = [{"exp": 1}, {"exp": None}, {"exp": 1e300}, {"nbf": 1 << 33}, {"sub": None}]
    wrong += [{"algorithm": "none"}, {"algorithm": "HS256"}, {"key": "second"}, {"key": "second", "kid": "first"}]
    wrong += [{"aud": "other"}, {"aud": None}, {"iss": issuer.url[:-1]}, {"spaces": "ada"}]
    assert [status(trusting, issuer.token(**claims)) for claims in wrong] == [401] * len(wrong)
    assert [status(trusting, token) for token in ("eyJ..", issuer.token())] == [401, 200]
    assert issuer.requests == 2


def test_keys_are_replaced_and_outlast_an_absence(issuer: Issuer, trusting: Served) -> None:
    issuer.is_away = True
    assert status(trusting, issuer.token()) == 503
    issuer.is_away = False
    issuer.clock.advance(RETRY_NS)
    assert status(trusting, issuer.token()) == 200
    issuer.listed = ["second"]
    issuer.clock.advance(RETRY_NS)
    assert [status(trusting, issuer.token(key)) for key in ("second", "first")] == [200, 401]
    issuer.is_away = True
    for wait, expected in ((FRESH_NS, 200), (STALE_NS, 503)):
        issuer.clock.advance(wait)
        assert status(trusting, issuer.token("second")) == expected


def test_a_refused_mcp_client_finds_the_provider_and_uses_its_token(issuer: Issuer) -> None:
    from mcp.shared.auth import ProtectedResourceMetadata

    with serve(mcp=True, oidc_issuer=issuer.url, oidc_audience=AUDIENCE) as served:
        port, path = served.config.mcp_port, "/.well-known/oauth-protected-resource/mcp"
        refused = served.request("POST", "/mcp", {}, port=port)
        assert refused.headers["WWW-Authenticate"] == f'Bearer resource_metadata="http://127.0.0.1:{port}{path}"'
        found = served.request("GET", path, port=port).json()
        ProtectedResourceMetadata.model_validate(found)
        assert (found["resource"], found["authorization_servers"]) == (served.mcp_url, [issuer.url])
        proxied = {"Host": "memory.example.com", "X-Forwarded-Proto": "https"}
        assert served.request("GET", path, None, proxied, port).json()["resource"] == AUDIENCE
        headers = {"Authorization": f"Bearer {issuer.token()}", "Accept": "application/json, text/event-stream"}
        headers["Content-Type"] = "application/json"

        def post(method: str, **params: Any) -> Any:
            body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
            return served.request("POST", "/mcp", body, headers, port)

        hello = post(
            "initialize", protocolVersion="2025-06-18", capabilities={}, clientInfo={"name": "m", "version": "1"}
        )
        headers["Mcp-Session-Id"] = hello.headers["Mcp-Session-Id"]
        post("tools/call", name="store_memory", arguments={"content": "Ada rows."})
        assert list(served.database.changes())[-1].principal == "oidc:ada"


@pytest.mark.parametrize(
    "wrong", [{"oidc_audience": None}, {"oidc_issuer": "http://a.test"}, {"oidc_algorithms": "HS256"}]
)
def test_unsafe_settings_are_refused(wrong: dict[str, Any]) -> None:
    with pytest.raises(ConfigurationError, match="oidc_"):
        ServerConfig(**{"oidc_issuer": "https://a.test", "oidc_audience": AUDIENCE} | wrong).check()
