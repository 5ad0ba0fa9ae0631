"""A seeded graph shaped like LDBC's social network, with a tenth of the persons and messages of scale factor 1.

Places, organisations and tags do not scale in LDBC, so they have their full size. Degrees are log-normal. Only the
relationship types and properties that the queries read are generated. This is not LDBC's data.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date, timedelta
from typing import Any

import numpy as np
import pyarrow as pa

from .queries import Pattern

SEED = 1
SIZES = {
    "Person": 1_000,
    "Forum": 9_000,
    "Post": 100_000,
    "Comment": 205_000,
    "Tag": 16_080,
    "Tagclass": 71,
    "City": 1_343,
    "Country": 111,
    "University": 6_380,
    "Company": 1_575,
}
SCALING = ("Person", "Forum", "Post", "Comment")
SKEW = {"Person": 1.0, "Forum": 1.0, "Post": 1.1, "Comment": 0.9, "Tag": 2.0, "University": 2.0}
"""The standard deviation of the logarithm of a node's popularity, if it is not 1.5."""
LDBC_LABELS = {"City": "Place", "Country": "Place", "University": "Organisation", "Company": "Organisation"}
EDGES = {
    "containerOf": ("Forum", "Post", None),
    "commentHasCreator": ("Comment", "Person", None),
    "postHasCreator": ("Post", "Person", None),
    "hasModerator": ("Forum", "Person", None),
    "hasType": ("Tag", "Tagclass", None),
    "commentIsLocatedIn": ("Comment", "Country", None),
    "organisationIsLocatedIn": ("University", "City", None),
    "personIsLocatedIn": ("Person", "City", None),
    "isPartOf": ("City", "Country", None),
    "replyOfPost": ("Comment", "Post", None),
    "replyOfComment": ("Comment", "Comment", None),
    "studyAt": ("Person", "University", None),
    "workAt": ("Person", "Company", 2_200),
    "hasInterest": ("Person", "Tag", 23_000),
    "hasMember": ("Forum", "Person", 161_000),
    "commentHasTag": ("Comment", "Tag", 270_000),
    "forumHasTag": ("Forum", "Tag", 31_000),
    "postHasTag": ("Post", "Tag", 71_000),
    "knows": ("Person", "Person", 20_000),
    "likeComment": ("Person", "Comment", 144_000),
    "likePost": ("Person", "Post", 75_000),
}
"""Source, target and number of pairs drawn. None means at most one per source, or per post for ``containerOf``."""
LSQB_TYPES = {
    "City_isPartOf_Country": ("IS_PART_OF", "isPartOf"),
    "Person_isLocatedIn_City": ("IS_LOCATED_IN", "personIsLocatedIn"),
    "Message_isLocatedIn_Country": ("IS_LOCATED_IN", "commentIsLocatedIn"),
    "Forum_hasMember_Person": ("HAS_MEMBER", "hasMember"),
    "Forum_containerOf_Message": ("CONTAINER_OF", "containerOf"),
    "Forum_hasTag_Tag": ("HAS_TAG", "forumHasTag"),
    "Message_replyOf_Message": ("REPLY_OF", "replyOfPost", "replyOfComment"),
    "Message_hasTag_Tag": ("HAS_TAG", "postHasTag", "commentHasTag"),
    "Message_hasCreator_Person": ("HAS_CREATOR", "postHasCreator", "commentHasCreator"),
    "Tag_hasType_TagClass": ("HAS_TYPE", "hasType"),
    "Person_knows_Person": ("KNOWS", "knows"),
    "Person_likes_Message": ("LIKES", "likePost", "likeComment"),
    "Person_hasInterest_Tag": ("HAS_INTEREST", "hasInterest"),
}
"""For each table of LSQB's Kuzu schema, its type in openCypher and its parts in ``EDGES``."""


@dataclass
class Tables:
    """What one engine loads. Nodes start with the same key column, and relationships with ``src`` and ``dst``."""

    nodes: dict[str, pa.Table]
    edges: list[tuple[str, str, str, pa.Table]]
    """Type, source label, target label and rows."""


class Graph:
    """The generated graph, with at least one match for each of ``patterns``. ``scale`` multiplies what scales."""

    def __init__(self, patterns: Iterable[Pattern] = (), scale: int = 1) -> None:
        self._scale = scale
        self._sizes = {kind: n * scale if kind in SCALING else n for kind, n in SIZES.items()}
        self._random = np.random.default_rng(SEED)
        self._popularity = {k: self._random.lognormal(0, SKEW.get(k, 1.5), n) for k, n in self._sizes.items()}
        letters = list("abcdefghiklmnoprstuvw")
        self._words = np.array(["".join(self._random.choice(letters, 3 + i % 7)) for i in range(5_000)], object)
        self._prose = " ".join(self._random.choice(self._words, 200_000))
        self.nodes = {
            kind: {"ID": (i << 44) + 7 * np.arange(self._sizes[kind])} | self._properties(kind)
            for i, kind in enumerate(SIZES)
        }
        self.edges = {kind: self._pairs(kind) for kind in EDGES}
        self._planted: dict[str, set[int]] = {kind: set() for kind in SIZES}
        self._named: dict[tuple[str, str], int] = {}
        for pattern in patterns:
            self._plant(pattern)

    def _draw(self, kind: str, n: int) -> np.ndarray:
        return self._random.choice(self._sizes[kind], n, p=self._popularity[kind] / self._popularity[kind].sum())

    def _texts(self, lengths: np.ndarray) -> np.ndarray:
        starts = self._random.integers(0, len(self._prose) - 2_000, len(lengths))
        return np.array([self._prose[i : i + n] for i, n in zip(starts, lengths, strict=True)], object)

    def _properties(self, kind: str) -> dict[str, np.ndarray]:
        n, random = self._sizes[kind], self._random
        if kind == "Person":
            born = np.array([date(1980, 1, 1) + timedelta(int(days)) for days in random.integers(0, 3_700, n)])
            first, last = random.choice(self._words[:400], (2, n))
            return {"firstName": first, "lastName": last, "birthday": born}
        if kind == "Forum":
            return {"title": self._texts(random.integers(20, 45, n))}
        if kind in ("Post", "Comment"):
            content = self._texts(np.minimum(2_000, 70 + 25 * random.pareto(1.5, n)).astype(int))
            # As in LDBC, most posts are photos without text, and most comments are one of a few short words.
            short = random.random(n) < 0.7
            content[short] = None if kind == "Post" else random.choice(self._words[:20], short.sum())
            length = np.array([len(text or "") for text in content])
            return {"content": content, "length": length, "browserUsed": random.choice(self._words[:5], n)}
        names = {"name": random.choice(self._words, n) + np.array([f"_{i}" for i in range(n)], object)}
        return names | ({"type": np.full(n, kind.lower(), object)} if kind in LDBC_LABELS else {})

    def _pairs(self, kind: str) -> np.ndarray:
        source, target, n = EDGES[kind]
        if kind == "containerOf":
            return np.c_[np.sort(self._draw(source, self._sizes[target])), np.arange(self._sizes[target])]
        sources = np.arange(self._sizes[source]) if n is None else self._draw(source, n * self._scale)
        if kind.startswith("replyOf"):
            sources = sources[int(kind == "replyOfPost") :: 2]
        pairs = np.c_[sources, self._draw(target, len(sources))]
        if source == target:
            pairs = pairs[pairs[:, 0] != pairs[:, 1]]
        return np.unique(np.sort(pairs) if kind == "knows" else pairs, axis=0)

    def _plant(self, pattern: Pattern) -> None:
        rows = {name: self._plant_node(name, pattern) for name in pattern.labels}
        for source, kind, target in pattern.edges:
            pairs, new = self.edges[kind], (rows[source], rows[target])
            replaced = pairs[:, 0] == new[0] if EDGES[kind][2] is None else (pairs == new).all(axis=1)
            kept = pairs[~replaced]
            self.edges[kind] = np.insert(kept, np.searchsorted(kept[:, 0], new[0]), new, axis=0)

    def _plant_node(self, name: str, pattern: Pattern) -> int:
        """Choose a node in proportion to its degree, and make it satisfy the conditions on ``name``."""
        ends = [(kind, int(name == target)) for source, kind, target in pattern.edges if name in (source, target)]
        edge, side = ends[0] if ends else next((k, 0) for k in EDGES if EDGES[k][0] == pattern.labels[name])
        kind, candidates = EDGES[edge][side], self.edges[edge][:, side]
        row = int(self._random.choice(candidates[~np.isin(candidates, list(self._planted[kind]))]))
        for key, operator, value in (c[1:] for c in pattern.conditions if c[0] == name):
            column = self.nodes[kind][key]
            if key in ("name", "ID"):
                row = self._named.setdefault((kind, value), row)
                column[row] = value
            elif operator == ">":
                column[row] = column.max()
            elif operator in ("=", "CONTAINS"):
                others = set(self._random.choice(len(column), len(column) // 300)) - self._planted[kind]
                for i in {row, *others}:
                    column[i] = f"{column[i] or ''} {value}" if key in ("content", "title") else value
        self._planted[kind].add(row)
        return row

    def _table(self, *kinds: str) -> pa.Table:
        def ends(side: int) -> np.ndarray:
            return np.concatenate([self.nodes[EDGES[k][side]]["ID"][self.edges[k][:, side]] for k in kinds])

        return pa.table({"src": ends(0), "dst": ends(1)})

    def ldbc(self) -> Tables:
        label = {kind: LDBC_LABELS.get(kind, kind) for kind in SIZES}
        nodes = {
            name: pa.concat_tables(pa.table(self.nodes[kind]) for kind in SIZES if label[kind] == name)
            for name in dict.fromkeys(label.values())
        }
        return Tables(nodes, [(kind, label[a], label[b], self._table(kind)) for kind, (a, b, _) in EDGES.items()])

    def lsqb(self, engine: str) -> Tables:
        """Return the tables that LSQB's texts for ``engine`` expect. Peers store ``knows`` in both directions."""
        label = {kind: kind for kind in SIZES} | {"Tagclass": "TagClass"}
        nodes = {label[kind]: pa.table({"ID": self.nodes[kind]["ID"]}) for kind in SIZES}
        if engine == "memoradb":
            parts = [(name, kind) for name, *kinds in LSQB_TYPES.values() for kind in kinds]
            nodes |= {f"{kind}:Message": nodes.pop(kind) for kind in ("Post", "Comment")}
            return Tables(nodes, [(name, label[EDGES[k][0]], label[EDGES[k][1]], self._table(k)) for name, k in parts])
        edges = {name: self._table(*kinds) for name, (_, *kinds) in LSQB_TYPES.items()}
        knows = edges["Person_knows_Person"]
        edges["Person_knows_Person"] = pa.concat_tables([knows, pa.table({"src": knows["dst"], "dst": knows["src"]})])
        if engine == "duckdb":
            return Tables(self._relational(nodes, edges), [])
        nodes["Message"] = pa.concat_tables([nodes.pop("Post"), nodes.pop("Comment")])
        typed = [(name, *name.split("_")[::2], table) for name, table in edges.items()]
        return Tables(nodes, [*typed, ("Comment_replyOf_Post", "Message", "Message", self._table("replyOfPost"))])

    def _relational(self, nodes: dict[str, Any], edges: dict[str, Any]) -> dict[str, pa.Table]:
        """Return LSQB's SQL schema, which has foreign keys in the node tables. Its views become tables."""
        tables = {label: table.rename_columns([f"{label}Id"]) for label, table in nodes.items()}
        for label, column, pairs in (
            ("City", "isPartOf_CountryId", self._table("isPartOf")),
            ("Person", "isLocatedIn_CityId", self._table("personIsLocatedIn")),
            ("Tag", "hasType_TagClassId", self._table("hasType")),
            ("Post", "Forum_containerOfId", self._table("containerOf").select([1, 0])),
            ("Post", "hasCreator_PersonId", self._table("postHasCreator")),
            ("Comment", "hasCreator_PersonId", self._table("commentHasCreator")),
            ("Comment", "replyOf_PostId", self._table("replyOfPost")),
        ):
            key = f"{label}Id"
            tables[label] = tables[label].join(pairs.rename_columns([key, column]), key).sort_by(key)
        for name, pairs in (edges | {"Comment_hasTag_Tag": self._table("commentHasTag")}).items():
            source, _, target = name.split("_")
            columns = [f"{source}1Id", f"{target}2Id"] if source == target else [f"{source}Id", f"{target}Id"]
            tables[name] = pairs.rename_columns(columns)
        replies = tables.pop("Message_replyOf_Message")
        return tables | {"Comment_replyOf_Message": replies.rename_columns(["CommentId", "ParentMessageId"])}
