"""When a repeated relationship binds its length instead of its list."""

import pytest

PATH = "MATCH p = (a:P {id: 0})-[r:R*1..3]->(b)"


@pytest.mark.parametrize(
    "text",
    [
        f"{PATH} RETURN b.id, length(p)",
        f"{PATH} RETURN b, sum(size(r))",
        f"{PATH}-[:IN]->() RETURN size(nodes(p))",
        f"{PATH} WITH b, p, nodes(p) AS unread SKIP 0 RETURN b, length(p)",
        f"{PATH} WITH r AS hops, b ORDER BY b.id RETURN size(hops) + b.id",
        f"{PATH} RETURN length(p), size([length(p)]), COUNT {{ (b)-->() }}",
    ],
)
def test_the_rule_fires_once_if_only_the_length_is_read(people, text):
    assert people.checked(text).rules.count("path_to_length") == 1


@pytest.mark.parametrize(
    "text",
    [
        f"{PATH} RETURN b.id",
        f"{PATH} RETURN length(p), p",
        f"{PATH} RETURN length(p), r[0].w",
        f"{PATH} WHERE r[0].w = 2 RETURN length(p)",
        f"{PATH} RETURN sum(length(p)), max(r[0].w)",
        f"{PATH} WITH DISTINCT r RETURN size(r)",
        f"{PATH} CALL (r) {{ UNWIND r AS x RETURN sum(x.w) AS total }} RETURN total, size(r)",
        f"{PATH} WHERE all(x IN r WHERE 9 / x.w < 4) RETURN length(p)",
        f"{PATH}<-[:R]-() RETURN length(p)",
        "MATCH p = allShortestPaths((:P {id: 0})-[:R*]->(:P {id: 5})) RETURN length(p)",
        "MATCH p = (:P {id: 0})-[:IN*33..]->() RETURN length(p)",
    ],
)
def test_the_list_is_kept_if_it_is_needed_or_no_length_is_read(people, text):
    assert "path_to_length" not in people.checked(text).rules
