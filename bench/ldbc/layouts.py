"""Arranges the network as each engine's queries expect it."""

from __future__ import annotations

from typing import Final

import pyarrow as pa
import pyarrow.compute as pc

from bench.public.graph import Tables

from .network import Network

SUBTYPES: Final = {
    "City": "Place",
    "Country": "Place",
    "Continent": "Place",
    "Company": "Organisation",
    "University": "Organisation",
}
FOREIGN_KEYS: Final = (
    ("IS_PART_OF", "City", "Country", "PartOfPlaceId"),
    ("IS_PART_OF", "Country", "Continent", "PartOfPlaceId"),
    ("IS_LOCATED_IN", "Company", "Country", "LocationPlaceId"),
    ("IS_LOCATED_IN", "University", "City", "LocationPlaceId"),
    ("IS_LOCATED_IN", "Person", "City", "LocationCityId"),
    ("IS_LOCATED_IN", "Message", "Country", "LocationCountryId"),
    ("IS_SUBCLASS_OF", "TagClass", "TagClass", "SubclassOfTagClassId"),
    ("HAS_TYPE", "Tag", "TagClass", "TypeTagClassId"),
    ("HAS_MODERATOR", "Forum", "Person", "ModeratorPersonId"),
    ("HAS_CREATOR", "Message", "Person", "CreatorPersonId"),
    ("REPLY_OF", "Message", "Message", "ParentMessageId"),
)
"""Relationship type, source, target, and the column of the source's table."""
LINK_TABLES: Final = {
    "Person_knows_Person": "KNOWS",
    "Person_hasInterest_Tag": "HAS_INTEREST",
    "Person_studyAt_University": "STUDY_AT",
    "Person_workAt_Company": "WORK_AT",
    "Person_likes_Message": "LIKES",
    "Forum_hasMember_Person": "HAS_MEMBER",
    "Forum_hasTag_Tag": "HAS_TAG",
    "Message_hasTag_Tag": "HAS_TAG",
}
INTERACTIVE_TABLES: Final = {
    "Place": ("place", "pl", {"id": "placeid", "PartOfPlaceId": "containerplaceid"}),
    "Organisation": ("organisation", "o", {"id": "organisationid", "LocationPlaceId": "placeid"}),
    "TagClass": ("tagclass", "tc", {"id": "tagclassid"}),
    "Tag": ("tag", "t", {"id": "tagid", "TypeTagClassId": "tagclassid"}),
    "Person": ("person", "p", {"id": "personid", "LocationCityId": "placeid"}),
    "Forum": ("forum", "f", {"id": "forumid", "ModeratorPersonId": "moderatorid"}),
    "Message": (
        "message",
        "m",
        {
            "imageFile": "ps_imagefile",
            "CreatorPersonId": "creatorid",
            "LocationCountryId": "locationid",
            "ParentMessageId": "c_replyof",
        },
    ),
    "Person_knows_Person": ("knows", "k", {}),
    "Person_hasInterest_Tag": ("person_tag", "pt", {}),
    "Person_studyAt_University": ("person_university", "pu", {"UniversityId": "organisationid"}),
    "Person_workAt_Company": ("person_company", "pc", {"CompanyId": "organisationid"}),
    "Person_likes_Message": ("likes", "l", {}),
    "Forum_hasMember_Person": ("forum_person", "fp", {"creationDate": "joindate"}),
    "Forum_hasTag_Tag": ("forum_tag", "ft", {}),
    "Message_hasTag_Tag": ("message_tag", "mt", {}),
}
"""For each table, its name in Interactive's SQL, the prefix of its columns, and the columns with other names."""


def tables_for(network: Network, suite: str, engine: str) -> Tables:
    if engine != "duckdb":
        return _graph(network, suite, engine)
    knows = network["Person_knows_Person"]
    both_ways = pa.concat_tables([knows, knows.select([1, 0, 2]).rename_columns(knows.column_names)])
    network = network | {"Person_knows_Person": both_ways.sort_by("Person1Id")}
    return Tables(_bi_tables(network) if suite == "bi" else _interactive_tables(network), [])


def _subtypes(network: Network) -> Network:
    return {kind: network[table].filter(pc.field("type") == kind) for kind, table in SUBTYPES.items()}


def _of_posts(messages: pa.Table, column: str) -> pa.ChunkedArray:
    """Return a column with nulls for the comments. Only BI's SQL copies a post's values to its replies."""
    return pc.if_else(messages["ParentMessageId"].is_null(), messages[column], None)


def _bi_tables(network: Network) -> Network:
    tables = network | _subtypes(network)
    tables["City"] = tables["City"].rename_columns({"PartOfPlaceId": "PartOfCountryId"})
    posts = network["Message"].filter(pc.field("ParentMessageId").is_null())
    tables["Post_View"] = posts.rename_columns({"MessageId": "id"})
    return tables


def _interactive_tables(network: Network) -> Network:
    tables = {}
    for source, (name, prefix, renamed) in INTERACTIVE_TABLES.items():
        columns = [f"{prefix}_{renamed.get(column, column.lower())}" for column in network[source].column_names]
        tables[name] = network[source].rename_columns(columns)
    forums = _of_posts(network["Message"], "ContainerForumId")
    tables["message"] = tables["message"].append_column("m_ps_forumid", forums)
    for column, name, prefix in (("email", "email", "pe"), ("speaks", "language", "plang")):
        lists = network["Person"][column]
        owners, items = pc.list_parent_indices(lists), pc.list_flatten(lists)
        tables[f"person_{name}"] = pa.table({f"{prefix}_personid": owners, f"{prefix}_{name}": items})
    return tables


def _with_times(table: pa.Table, suite: str, engine: str) -> pa.Table:
    """Convert times: Interactive's Cypher expects milliseconds since 1970, and BI's expects zoned times."""
    for position, field in enumerate(table.schema):
        column = table[position]
        if suite == "interactive" and pa.types.is_temporal(field.type):
            column = column.cast(pa.timestamp("ms")).cast(pa.int64())
        elif pa.types.is_timestamp(field.type):
            column = column.cast(pa.timestamp("us", "UTC" if engine == "memoradb" else None))
        table = table.set_column(position, field.name, column)
    return table


def _edges(table: pa.Table) -> pa.Table:
    return table.rename_columns(["src", "dst", *table.column_names[2:]]).drop_null()


def _properties(table: pa.Table) -> pa.Table:
    return table.select([name for name in table.column_names if not name.endswith("Id") and name != "type"])


def _graph(network: Network, suite: str, engine: str) -> Tables:
    network = {name: _with_times(table, suite, engine) for name, table in network.items()}
    messages = network["Message"].rename_columns({"MessageId": "id"})
    messages = messages.append_column("language", _of_posts(messages, "RootPostLanguage"))
    messages = messages.drop_columns("RootPostLanguage")
    is_post = messages["ParentMessageId"].is_null()
    posts = messages.filter(is_post)
    nodes = _subtypes(network) | {name: network[name] for name in ("TagClass", "Tag", "Person", "Forum")}
    nodes["Message"] = messages.append_column("isPost", is_post)

    edges = [("CONTAINER_OF", "Forum", "Message", _edges(posts.select(["ContainerForumId", "id"])))]
    for kind, source, target, column in FOREIGN_KEYS:
        edges.append((kind, source, target, _edges(nodes[source].select(["id", column]))))
    for name, kind in LINK_TABLES.items():
        source, _, target = name.split("_")
        table = network[name]
        if (suite, kind) == ("interactive", "HAS_MEMBER"):
            table = table.rename_columns({"creationDate": "joinDate"})
        edges.append((kind, source, target, _edges(table)))

    if engine == "memoradb":  # a node of Ladybug has only one label
        del nodes["Message"]
        nodes["Post:Message"] = posts
        nodes["Comment:Message"] = messages.filter(pc.invert(is_post)).drop_columns(["imageFile", "language"])
        for kind, supertype in SUBTYPES.items():
            nodes[f"{kind}:{supertype}"] = nodes.pop(kind)
    return Tables({label: _properties(table) for label, table in nodes.items()}, edges)
