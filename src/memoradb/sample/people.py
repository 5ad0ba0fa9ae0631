"""The small graph that the examples of the manual use."""

from typing import Final

STATEMENT: Final = """\
CREATE (ada:Person {name: 'Ada', age: 36, born: date('1989-03-01')}),
       (bo:Person {name: 'Bo', age: 29}),
       (cy:Person:Admin {name: 'Cy', age: 41}),
       (dee:Person {name: 'Dee'}),
       (lima:City {name: 'Lima'}),
       (oslo:City {name: 'Oslo'}),
       (ada)-[:KNOWS {since: 2015}]->(bo),
       (ada)-[:KNOWS {since: 2020}]->(cy),
       (bo)-[:KNOWS {since: 2019}]->(cy),
       (cy)-[:KNOWS {since: 2021}]->(dee),
       (ada)-[:LIVES_IN]->(lima),
       (bo)-[:LIVES_IN]->(oslo),
       (cy)-[:LIVES_IN]->(lima)"""
