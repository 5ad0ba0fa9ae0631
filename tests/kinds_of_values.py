"""A statement that returns each kind of value."""

import datetime
from zoneinfo import ZoneInfo

DUE = datetime.date(2025, 3, 1)
TASK = {"due": DUE, "tags": ["a"]}
EXPRESSIONS = {
    "date('2025-03-01')": (DUE, "2025-03-01"),
    "localtime('09:30:00.123456789')": (datetime.time(9, 30, 0, 123_456), "09:30:00.123456789"),
    "time('09:30Z')": (datetime.time(9, 30, tzinfo=datetime.UTC), "09:30:00+00:00"),
    "localdatetime('2025-03-01T09:30')": (datetime.datetime(2025, 3, 1, 9, 30), "2025-03-01T09:30:00"),
    "datetime('2025-03-01T09:30[Europe/Oslo]')": (
        datetime.datetime(2025, 3, 1, 9, 30, tzinfo=ZoneInfo("Europe/Oslo")),
        "2025-03-01T09:30:00+01:00",
    ),
    "duration('-PT1H')": (datetime.timedelta(hours=-1), "PT-1H"),
    "point({x: 1, y: 2})": ({"x": 1.0, "y": 2.0, "crs": "cartesian"},) * 2,
    "vector([1, 2], 2, FLOAT32)": ([1.0, 2.0],) * 2,
    "t": (TASK, {"due": "2025-03-01", "tags": ["a"]}),
    "r": ({"since": 1},) * 2,
    "p": (
        {"nodes": [TASK, {}], "relationships": [{"since": 1}]},
        {"nodes": [{"due": "2025-03-01", "tags": ["a"]}, {}], "relationships": [{"since": 1}]},
    ),
    "{all: [t.due, null, [r]]}": ({"all": [DUE, None, [{"since": 1}]]}, {"all": ["2025-03-01", None, [{"since": 1}]]}),
}
"""Each kind of value, with its plain Python form and its JSON."""
GRAPH = "CREATE (:Task {due: date('2025-03-01'), tags: ['a']})-[:FOR {since: 1}]->()"
EVERY_KIND = f"MATCH p = (t:Task)-[r]->() UNWIND range(1, $rows) AS i RETURN {', '.join(EXPRESSIONS)}"
