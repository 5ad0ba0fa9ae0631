"""The text of each benchmark operation in Cypher and in SQL, and the layout of the data in both models.

q1 to q9 are the queries of the public "graph-benchmark" with one change: every ORDER BY before a LIMIT has a
tie-breaker, so that all engines must return the same rows.
"""

NODES = [
    ("Person", "nodes/persons"),
    ("City", "nodes/cities"),
    ("State", "nodes/states"),
    ("Country", "nodes/countries"),
    ("Interest", "nodes/interests"),
]
EDGES = [
    ("FOLLOWS", "edges/follows", "Person", "Person"),
    ("LIVES_IN", "edges/lives_in", "Person", "City"),
    ("HAS_INTEREST", "edges/has_interest", "Person", "Interest"),
    ("CITY_IN", "edges/city_in", "City", "State"),
    ("STATE_IN", "edges/state_in", "State", "Country"),
]

TABLES = {
    "person": (
        "nodes/persons",
        "id BIGINT PRIMARY KEY, name TEXT, gender TEXT, birthday DATE, age BIGINT, isMarried BOOLEAN",
    ),
    "city": (
        "nodes/cities",
        "id BIGINT PRIMARY KEY, city TEXT, state TEXT, country TEXT, lat DOUBLE, lon DOUBLE, population INT",
    ),
    "state": ("nodes/states", "id BIGINT PRIMARY KEY, state TEXT, country TEXT"),
    "country": ("nodes/countries", "id BIGINT PRIMARY KEY, country TEXT"),
    "interest": ("nodes/interests", "id BIGINT PRIMARY KEY, interest TEXT"),
    "follows": ("edges/follows", "src BIGINT, dst BIGINT"),
    "lives_in": ("edges/lives_in", "src BIGINT, dst BIGINT"),
    "has_interest": ("edges/has_interest", "src BIGINT, dst BIGINT"),
    "city_in": ("edges/city_in", "src BIGINT, dst BIGINT"),
    "state_in": ("edges/state_in", "src BIGINT, dst BIGINT"),
}
"""The file and the columns of each SQL table."""

_TWO_HOPS = "MATCH (a:Person)-[:FOLLOWS]->(b:Person)-[:FOLLOWS]->(c:Person)"
_PAIRS = "RETURN count(*) AS n, sum(a.age + b.age) AS ages"

CYPHER = {
    "q1": """MATCH (f:Person)-[:FOLLOWS]->(p:Person)
             RETURN p.id AS id, p.name AS name, count(f.id) AS n ORDER BY n DESC, id LIMIT 3""",
    "q2": """MATCH (f:Person)-[:FOLLOWS]->(p:Person)
             WITH p, count(f.id) AS n ORDER BY n DESC, p.id LIMIT 1
             MATCH (p)-[:LIVES_IN]->(c:City)
             RETURN p.name AS name, n, c.city AS city, c.state AS state, c.country AS country""",
    "q3": """MATCH (p:Person)-[:LIVES_IN]->(c:City)-[*1..2]->(co:Country)
             WHERE co.country = $country
             RETURN c.city AS city, avg(p.age) AS a ORDER BY a, city LIMIT 5""",
    "q4": """MATCH (p:Person)-[:LIVES_IN]->(ci:City)-[*1..2]->(co:Country)
             WHERE p.age >= $lo AND p.age <= $hi
             RETURN co.country AS country, count(co) AS n ORDER BY n DESC, country LIMIT 3""",
    "q5": """MATCH (p:Person)-[:HAS_INTEREST]->(i:Interest)
             WHERE lower(i.interest) = lower($interest) AND lower(p.gender) = lower($gender)
             WITH p, i
             MATCH (p)-[:LIVES_IN]->(c:City)
             WHERE c.city = $city AND c.country = $country
             RETURN count(p) AS n""",
    "q6": """MATCH (p:Person)-[:HAS_INTEREST]->(i:Interest)
             WHERE lower(i.interest) = lower($interest) AND lower(p.gender) = lower($gender)
             WITH p, i
             MATCH (p)-[:LIVES_IN]->(c:City)
             RETURN count(p.id) AS n, c.city AS city, c.country AS country ORDER BY n DESC, city LIMIT 5""",
    "q7": """MATCH (p:Person)-[:LIVES_IN]->(:City)-[:CITY_IN]->(s:State)
             WHERE p.age >= $lo AND p.age <= $hi AND s.country = $country
             WITH p, s
             MATCH (p)-[:HAS_INTEREST]->(i:Interest)
             WHERE lower(i.interest) = lower($interest)
             RETURN count(p.id) AS n, s.state AS state, s.country AS country ORDER BY n DESC, state LIMIT 1""",
    "q8": """MATCH (a:Person)-[r1:FOLLOWS]->(b:Person)-[r2:FOLLOWS]->(c:Person) RETURN count(*) AS n""",
    "q9": """MATCH (a:Person)-[r1:FOLLOWS]->(b:Person)-[r2:FOLLOWS]->(c:Person)
             WHERE b.age < $age_1 AND c.age > $age_2 RETURN count(*) AS n""",
    "point": "MATCH (p:Person {id: $id}) RETURN p.name, p.age",
    "hop1": "MATCH (p:Person {id: $id})-[:FOLLOWS]->(q:Person) RETURN q.id",
    "hop2": "MATCH (p:Person {id: $id})-[:FOLLOWS]->(:Person)-[:FOLLOWS]->(q:Person) RETURN count(DISTINCT q.id)",
    "var13": "MATCH (p:Person {id: $id})-[:FOLLOWS*1..3]->(q:Person) RETURN count(DISTINCT q.id)",
    "sp": "MATCH p = shortestPath((a:Person {id: $a})-[:FOLLOWS*..6]->(b:Person {id: $b})) RETURN length(p)",
    "tri": """MATCH (x:City {id: $city}),
                    (a:Person)-[:FOLLOWS]->(b:Person)-[:FOLLOWS]->(c:Person), (a)-[:FOLLOWS]->(c),
                    (a)-[:LIVES_IN]->(x), (b)-[:LIVES_IN]->(x), (c)-[:LIVES_IN]->(x)
              RETURN count(*)""",
    "create1": """CREATE (:Person {id: $id, name: $name, gender: $gender, birthday: date('1990-01-01'),
                                   age: $age, isMarried: false})""",
    "batch_nodes": """UNWIND $rows AS r
             CREATE (:Person {id: r.id, name: r.name, gender: r.gender, age: r.age, isMarried: false})""",
    "batch_edges": """UNWIND $rows AS r MATCH (a:Person {id: r.a}), (b:Person {id: r.b})
             CREATE (a)-[:FOLLOWS]->(b)""",
    "update1k": "UNWIND $rows AS r MATCH (p:Person {id: r.id}) SET p.age = r.age",
    "count_persons": "MATCH (p:Person) RETURN count(p)",
    "count_follows": "MATCH (:Person)-[f:FOLLOWS]->(:Person) RETURN count(f)",
    "sum_age": "MATCH (p:Person) RETURN sum(p.age)",
    "paths13": "MATCH p = (a:Person {id: $id})-[:FOLLOWS*1..3]->(b:Person) RETURN p",
    "two_hop": f"{_TWO_HOPS} RETURN count(*) AS n",
    "two_hop_ends": f"{_TWO_HOPS} WHERE a.age < $young AND c.age > $old RETURN count(*) AS n",
    "two_hop_grouped": f"{_TWO_HOPS} RETURN c.id AS id, count(*) AS n ORDER BY n DESC, id LIMIT 10",
    "two_hop_flat": f"{_TWO_HOPS} WHERE a.age < c.age RETURN count(*) AS n",
    "scan": "MATCH (p:Person) WHERE p.age > $age RETURN count(*) AS n, avg(p.age) AS a",
    "contains": "MATCH (p:Person) WHERE p.name CONTAINS $part RETURN count(*) AS n",
    "top": "MATCH (p:Person) RETURN p.age AS age, p.name AS name ORDER BY age DESC, name LIMIT 10",
    "group_by_name": "MATCH (p:Person) RETURN p.name AS name, count(*) AS n ORDER BY n DESC, name LIMIT 10",
    "columns": "MATCH (p:Person) RETURN p.id, p.name, p.age",
    "one_match": f"UNWIND $rows AS r MATCH (a:Person {{id: r.a}}), (b:Person {{id: r.b}}) {_PAIRS}",
    "two_matches": f"UNWIND $rows AS r MATCH (a:Person {{id: r.a}}) MATCH (b:Person {{id: r.b}}) {_PAIRS}",
}

_JOINED = "follows f JOIN follows g ON g.src = f.dst"
_ENDS = f"{_JOINED} JOIN person a ON a.id = f.src JOIN person c ON c.id = g.dst"
_GEO = """lives_in l JOIN person p ON p.id = l.src JOIN city c ON c.id = l.dst JOIN city_in ci ON ci.src = c.id
          JOIN state s ON s.id = ci.dst"""

SQL = {
    "q1": """SELECT p.id, p.name, t.n FROM (SELECT dst, count(*) AS n FROM follows GROUP BY dst
             ORDER BY n DESC, dst LIMIT 3) t JOIN person p ON p.id = t.dst ORDER BY t.n DESC, p.id""",
    "q2": """SELECT p.name, t.n, c.city, c.state, c.country FROM (SELECT dst, count(*) AS n FROM follows GROUP BY dst
             ORDER BY n DESC, dst LIMIT 1) t JOIN person p ON p.id = t.dst JOIN lives_in l ON l.src = p.id
             JOIN city c ON c.id = l.dst""",
    "q3": f"""SELECT c.city, avg(p.age) AS a FROM {_GEO} JOIN state_in si ON si.src = s.id
              JOIN country co ON co.id = si.dst WHERE co.country = $country
              GROUP BY c.city ORDER BY a, c.city LIMIT 5""",
    "q4": f"""SELECT co.country, count(*) AS n FROM {_GEO} JOIN state_in si ON si.src = s.id
              JOIN country co ON co.id = si.dst WHERE p.age BETWEEN $lo AND $hi GROUP BY co.country
              ORDER BY n DESC, co.country LIMIT 3""",
    "q5": """SELECT count(*) FROM person p JOIN has_interest h ON h.src = p.id JOIN interest i ON i.id = h.dst
             JOIN lives_in l ON l.src = p.id JOIN city c ON c.id = l.dst
             WHERE lower(i.interest) = lower($interest) AND lower(p.gender) = lower($gender)
             AND c.city = $city AND c.country = $country""",
    "q6": """SELECT count(*) AS n, c.city, c.country FROM person p JOIN has_interest h ON h.src = p.id
             JOIN interest i ON i.id = h.dst JOIN lives_in l ON l.src = p.id JOIN city c ON c.id = l.dst
             WHERE lower(i.interest) = lower($interest) AND lower(p.gender) = lower($gender)
             GROUP BY c.city, c.country ORDER BY n DESC, c.city LIMIT 5""",
    "q7": f"""SELECT count(*) AS n, s.state, s.country FROM {_GEO} JOIN has_interest h ON h.src = p.id
              JOIN interest i ON i.id = h.dst WHERE p.age BETWEEN $lo AND $hi AND s.country = $country
              AND lower(i.interest) = lower($interest) GROUP BY s.state, s.country ORDER BY n DESC, s.state LIMIT 1""",
    "q8": "SELECT count(*) FROM follows a JOIN follows b ON b.src = a.dst",
    "q9": """SELECT count(*) FROM follows a JOIN person b ON b.id = a.dst JOIN follows f ON f.src = b.id
             JOIN person c ON c.id = f.dst WHERE b.age < $age_1 AND c.age > $age_2""",
    "point": "SELECT name, age FROM person WHERE id = $id",
    "hop1": "SELECT dst FROM follows WHERE src = $id",
    "hop2": "SELECT count(DISTINCT b.dst) FROM follows a JOIN follows b ON b.src = a.dst WHERE a.src = $id",
    "var13": """WITH RECURSIVE r(v, d) AS (SELECT dst, 1 FROM follows WHERE src = $id UNION
                SELECT f.dst, r.d + 1 FROM r JOIN follows f ON f.src = r.v WHERE r.d < 3)
                SELECT count(DISTINCT v) FROM r""",
    "sp": """WITH RECURSIVE r(v, d) AS (SELECT dst, 1 FROM follows WHERE src = $a UNION
             SELECT f.dst, r.d + 1 FROM r JOIN follows f ON f.src = r.v WHERE r.d < 6
             AND NOT EXISTS (SELECT 1 FROM r AS x WHERE x.v = $b))
             SELECT min(d) FROM r WHERE v = $b""",
    "tri": """SELECT count(*) FROM lives_in la JOIN follows ab ON ab.src = la.src JOIN lives_in lb ON lb.src = ab.dst
              JOIN follows bc ON bc.src = lb.src JOIN lives_in lc ON lc.src = bc.dst
              JOIN follows ac ON ac.src = la.src AND ac.dst = lc.src
              WHERE la.dst = $city AND lb.dst = $city AND lc.dst = $city""",
    "count_persons": "SELECT count(*) FROM person",
    "count_follows": "SELECT count(*) FROM follows",
    "sum_age": "SELECT sum(age) FROM person",
    "two_hop": f"SELECT count(*) FROM {_JOINED}",
    "two_hop_ends": f"SELECT count(*) FROM {_ENDS} WHERE a.age < $young AND c.age > $old",
    "two_hop_grouped": f"SELECT g.dst, count(*) AS n FROM {_JOINED} GROUP BY g.dst ORDER BY n DESC, g.dst LIMIT 10",
    "two_hop_flat": f"SELECT count(*) FROM {_ENDS} WHERE a.age < c.age",
    "scan": "SELECT count(*), avg(age) FROM person WHERE age > $age",
    "contains": "SELECT count(*) FROM person WHERE contains(name, $part)",
    "top": "SELECT age, name FROM person ORDER BY age DESC, name LIMIT 10",
    "group_by_name": "SELECT name, count(*) AS n FROM person GROUP BY name ORDER BY n DESC, name LIMIT 10",
    "columns": "SELECT id, name, age FROM person",
}
