"""Chooses the parameters of each query by rank in the data: a typical person, a popular tag, large countries."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from bench.engine.adapters import Parameters

from .network import LANGUAGES, Network


def _ranked(column: pa.ChunkedArray) -> list[Any]:
    """Return the distinct values, the most frequent first."""
    counted = pa.Table.from_struct_array(column.drop_null().value_counts())
    return counted.sort_by([("counts", "descending"), ("values", "ascending")])["values"].to_pylist()


def _median(column: pa.ChunkedArray) -> Any:
    """Return a value of median frequency."""
    ranked = _ranked(column)
    return ranked[len(ranked) // 2]


def _having(table: pa.Table, column: str, values: Any) -> pa.Table:
    return table.filter(pc.field(column).isin(values))


def _friends(network: Network, persons: Any) -> np.ndarray:
    knows = network["Person_knows_Person"]
    forward, backward = _having(knows, "Person1Id", persons), _having(knows, "Person2Id", persons)
    return np.union1d(forward["Person2Id"], backward["Person1Id"])


def _day(year: int, month: int, day: int = 1) -> datetime:
    return datetime(year, month, day, tzinfo=UTC)


def _days_with_a_common_author(network: Network, tags: list[int]) -> list[datetime]:
    """Return for each of two tags a day on which the same person used it."""
    uses = [_having(network["Message_hasTag_Tag"], "TagId", [tag]) for tag in tags]
    first, second = (network["Message"].take(use["MessageId"]) for use in uses)
    author = _median(_having(first, "CreatorPersonId", second["CreatorPersonId"])["CreatorPersonId"])
    times = [_having(messages, "CreatorPersonId", [author])["creationDate"][0].as_py() for messages in (first, second)]
    return [_day(time.year, time.month, time.day) for time in times]


def _recruitment(network: Network) -> Parameters:
    """Return a student of the largest university, and another employer that friends from there lead to."""
    studies, jobs = network["Person_studyAt_University"], network["Person_workAt_Company"]
    students = _having(studies, "UniversityId", _ranked(studies["UniversityId"])[:1])["PersonId"]
    friendships = _having(_having(network["Person_knows_Person"], "Person1Id", students), "Person2Id", students)
    student = _median(friendships["Person1Id"])
    reached = [student]
    for _ in range(2):
        reached = np.intersect1d(_friends(network, reached), students)
    own = _having(jobs, "PersonId", [student])["CompanyId"]
    company = _median(_having(jobs, "PersonId", reached).filter(~pc.field("CompanyId").isin(own))["CompanyId"])
    return {"person2Id": student, "company": network["Organisation"]["name"][company].as_py()}


def choose(network: Network) -> dict[str, Parameters]:
    """Return the parameters by query."""

    def names(table: str, ids: list[int]) -> list[str]:
        return network[table]["name"].take(ids).to_pylist()

    persons, messages, knows = network["Person"], network["Message"], network["Person_knows_Person"]
    by_degree = _ranked(pa.chunked_array(knows["Person1Id"].chunks + knows["Person2Id"].chunks))
    # A third of the persons have more friends than the mean.
    person_id, *less_known = by_degree[len(by_degree) // 3 :]
    friends = _friends(network, [person_id])
    nearby = {*friends, *_friends(network, friends)}
    stranger = next((other for other in less_known if other not in nearby), less_known[-1])
    tag_ids = _ranked(network["Message_hasTag_Tag"]["TagId"])
    tags = names("Tag", tag_ids)
    tag = tags[len(tags) // 1_000]
    tag_class = names("TagClass", _ranked(network["Tag"]["TypeTagClassId"]))[2]
    cities = _ranked(persons["LocationCityId"])
    countries = names("Place", _ranked(network["Place"]["PartOfPlaceId"].take(persons["LocationCityId"])))
    comments = messages.filter(pc.field("ParentMessageId").is_valid())
    answered = _ranked(_having(comments, "ParentMessageId", comments["MessageId"])["ParentMessageId"])
    day_a, day_b = _days_with_a_common_author(network, tag_ids[:2])

    date = _day(2012, 6)
    person, pair = {"personId": person_id}, {"person1Id": person_id, "person2Id": stranger}
    experts = {"country": countries[0], "tagClass": tag_class}

    def period(days: int) -> Parameters:
        return {"startDate": date, "endDate": date + timedelta(days), "durationDays": days}

    return {
        "complex1": person | {"firstName": _ranked(persons["firstName"])[10]},
        "complex2": person | {"maxDate": date},
        "complex3": person | period(60) | {"countryXName": countries[1], "countryYName": countries[2]},
        "complex4": person | period(30),
        "complex5": person | {"minDate": _day(2012, 9)},
        "complex6": person | {"tagName": tag},
        "complex7": person,
        "complex8": person,
        "complex9": person | {"maxDate": date},
        "complex10": person | {"month": 5},
        "complex11": person | {"countryName": countries[1], "workFromYear": 2010},
        "complex12": person | {"tagClassName": tag_class},
        "complex13": pair,
        "complex14": pair,
        **{f"short{number}": person for number in (1, 2, 3)},
        **{f"short{number}": {"messageId": answered[len(answered) // 10]} for number in (4, 5, 6, 7)},
        "bi1": {"datetime": date},
        "bi2": {"date": date, "tagClass": tag_class},
        "bi3": experts,
        "bi4": {"date": _day(2011, 1)},
        "bi5": {"tag": tag},
        "bi6": {"tag": tag},
        "bi7": {"tag": tag},
        "bi8": period(14) | {"tag": tag},
        "bi9": period(90),
        # The SQL is written for these distances.
        "bi10": person | experts | {"minPathDistance": 3, "maxPathDistance": 4},
        "bi11": {"country": countries[0], "startDate": _day(2011, 1), "endDate": _day(2013, 1)},
        "bi12": {"startDate": date, "lengthThreshold": 80, "languages": list(LANGUAGES[1:4])},
        "bi13": {"country": countries[0], "endDate": _day(2012, 11)},
        "bi14": {"country1": countries[1], "country2": countries[2]},
        "bi15": pair | period(90),
        "bi16": {"tagA": tags[0], "dateA": day_a, "tagB": tags[1], "dateB": day_b, "maxKnowsLimit": 5},
        "bi17": {"tag": tag, "delta": 8},
        "bi18": {"tag": tag},
        "bi19": {"city1Id": cities[len(cities) // 10], "city2Id": cities[len(cities) // 10 + 1]},
        "bi20": _recruitment(network),
    }
