"""The routes for nodes, edges and vectors answer like the last release, apart from the order within one distance."""

from functools import partial
from itertools import groupby

import pytest

from tests import campaigns
from tests.end_to_end.processes import Ports, served
from tests.released.running import LAST_RELEASE, release_environment
from tests.server.http.item_requests import GRAPH, item_requests
from tests.server.served import serve


def comparable(answer, rank=tuple):
    body = answer.json()
    for name in ("related", "similar", "results"):
        ties = groupby(body.get(name, ()), lambda node: (node.get("distance"), node.pop("score", 0)))
        body[name] = [(rank(key), sorted(nodes, key=lambda n: str(n["id"]))) for key, nodes in ties]
    return answer.status, answer.headers["Content-Type"], body


@campaigns.SAMPLED
def test_random_requests_get_the_answers_of_the_last_release(tmp_path):
    ports = Ports(wire=False)
    with served(tmp_path / "old", ports, env=release_environment(LAST_RELEASE)), serve() as new:
        for seed in range(campaigns.count(sample=1, soak=40)):
            for statement in ("MATCH (n) DETACH DELETE n", "DROP INDEX item_vectors IF EXISTS", *GRAPH):
                for port in (ports.http, new.config.http_port):
                    assert new.request("POST", "/query", {"query": statement}, port=port).status == 200
            for request in item_requests(seed, 300):
                expected = comparable(new.request(*request, port=ports.http), partial(pytest.approx, abs=1e-6))
                assert comparable(new.request(*request)) == expected, request
