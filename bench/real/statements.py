"""The questions about each graph, in the language of each engine.

MemoraDB gets the plain Cypher that one would write first. Where that has a variable-length pattern, the peers get a
wording that suits them: a shortest-path search or an inline condition for Ladybug, and joins or a recursive query
without duplicates for DuckDB. Ladybug lets a relationship repeat unless told otherwise, and follows at most 30 hops.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True)
class Statement:
    name: str
    cypher: str
    sql: str
    ladybug: str | None = None
    """Ladybug's text, if it is not ``cypher``."""

    def text(self, engine: str) -> str:
        return {"memoradb": self.cypher, "ladybug": self.ladybug or self.cypher, "duckdb": self.sql}[engine]


_HOPS_FROM_AUSTIN: Final = """
    WITH RECURSIVE reached(ID, hops) AS (
        SELECT ID, 0 FROM Airport WHERE code = 'AUS'
        UNION SELECT dst, hops + 1 FROM reached JOIN ROUTE ON src = ID WHERE hops < {})
"""

ROUTES: Final = (
    Statement(
        "countries with the most routes between them",
        """MATCH (a:Airport)-[:ROUTE]->(b:Airport) WHERE a.country < b.country
           RETURN a.country, b.country, count(*) AS n ORDER BY n DESC, a.country, b.country LIMIT 10""",
        """SELECT a.country, b.country, count(*) AS n FROM Airport a JOIN ROUTE ON src = a.ID
           JOIN Airport b ON b.ID = dst WHERE a.country < b.country GROUP BY ALL ORDER BY n DESC, 1, 2 LIMIT 10""",
    ),
    Statement(
        "one stop away, but no direct flight",
        """MATCH (a:Airport {code: 'AUS'})-[:ROUTE]->(:Airport)-[:ROUTE]->(b:Airport)
           WHERE a <> b AND NOT EXISTS { MATCH (a)-[:ROUTE]->(b) } RETURN count(DISTINCT b.code)""",
        """SELECT count(DISTINCT b.code) FROM Airport a JOIN ROUTE r ON r.src = a.ID JOIN ROUTE s ON s.src = r.dst
           JOIN Airport b ON b.ID = s.dst WHERE a.code = 'AUS' AND a.ID <> b.ID
           AND NOT EXISTS (FROM ROUTE WHERE src = a.ID AND dst = b.ID)""",
    ),
    Statement(
        "round trips of three flights",
        "MATCH (a:Airport {country: 'DE'})-[:ROUTE*3]->(a) RETURN a.code, count(*)",
        """SELECT code, count(*) FROM Airport JOIN ROUTE r ON r.src = ID JOIN ROUTE s ON s.src = r.dst
           JOIN ROUTE t ON t.src = s.dst AND t.dst = ID WHERE country = 'DE' GROUP BY ALL""",
        "MATCH (a:Airport {country: 'DE'})-[:ROUTE]->()-[:ROUTE]->()-[:ROUTE]->(a) RETURN a.code, count(*)",
    ),
    Statement(
        "trips of four flights between two airports",
        "MATCH (:Airport {code: 'AUS'})-[:ROUTE*4]->(:Airport {code: 'WLG'}) RETURN count(*)",
        # The airports are three flights apart, so no route can occur twice.
        """SELECT count(*) FROM Airport a JOIN ROUTE r ON r.src = a.ID JOIN ROUTE s ON s.src = r.dst
           JOIN ROUTE t ON t.src = s.dst JOIN ROUTE u ON u.src = t.dst JOIN Airport b ON b.ID = u.dst
           WHERE a.code = 'AUS' AND b.code = 'WLG'""",
        """MATCH (:Airport {code: 'AUS'})-[:ROUTE]->()-[:ROUTE]->()-[:ROUTE]->()-[:ROUTE]->(:Airport {code: 'WLG'})
           RETURN count(*)""",
    ),
    Statement(
        "fewest miles in up to three flights",
        """MATCH p = (:Airport {code: 'AUS'})-[:ROUTE*1..3]->(:Airport {code: 'WLG'})
           RETURN reduce(total = 0, r IN relationships(p) | total + r.miles) AS miles ORDER BY miles LIMIT 5""",
        """WITH RECURSIVE trip(ID, hops, total) AS (
               SELECT ID, 0, 0::BIGINT FROM Airport WHERE code = 'AUS'
               UNION ALL SELECT dst, hops + 1, total + miles FROM trip JOIN ROUTE ON src = ID WHERE hops < 3)
           SELECT total FROM trip JOIN Airport USING (ID) WHERE code = 'WLG' ORDER BY total LIMIT 5""",
        """MATCH p = (:Airport {code: 'AUS'})-[:ROUTE*1..3]->(:Airport {code: 'WLG'})
           RETURN list_sum(properties(rels(p), 'miles')) AS miles ORDER BY miles LIMIT 5""",
    ),
    Statement(
        "fewest flights, by `shortestPath`",
        "MATCH p = shortestPath((:Airport {code: 'AUS'})-[:ROUTE*..6]->(:Airport {code: 'FUN'})) RETURN length(p)",
        _HOPS_FROM_AUSTIN.format(6) + "SELECT min(hops) FROM reached JOIN Airport USING (ID) WHERE code = 'FUN'",
        "MATCH (:Airport {code: 'AUS'})-[r:ROUTE* SHORTEST 1..6]->(:Airport {code: 'FUN'}) RETURN length(r)",
    ),
    Statement(
        "fewest flights, by `ORDER BY length(p)`",
        """MATCH p = (:Airport {code: 'AUS'})-[:ROUTE*..6]->(:Airport {code: 'FUN'})
           RETURN length(p) ORDER BY length(p) LIMIT 1""",
        _HOPS_FROM_AUSTIN.format(6) + "SELECT min(hops) FROM reached JOIN Airport USING (ID) WHERE code = 'FUN'",
        "MATCH (:Airport {code: 'AUS'})-[r:ROUTE* SHORTEST 1..6]->(:Airport {code: 'FUN'}) RETURN length(r)",
    ),
    Statement(
        "fewest flights to each airport of a country",
        "MATCH p = (:Airport {code: 'AUS'})-[:ROUTE*1..5]->(b:Airport {country: 'NZ'}) RETURN b.code, min(length(p))",
        _HOPS_FROM_AUSTIN.format(5)
        + "SELECT code, min(hops) FROM reached JOIN Airport USING (ID) WHERE country = 'NZ' GROUP BY ALL",
        "MATCH (:Airport {code: 'AUS'})-[r:ROUTE* SHORTEST 1..5]->(b:Airport {country: 'NZ'}) RETURN b.code, length(r)",
    ),
    Statement(
        "reachable by short flights only",
        """MATCH p = (a:Airport {code: 'AUS'})-[:ROUTE*1..6]->(b:Airport)
           WHERE all(r IN relationships(p) WHERE r.miles < 500) AND a <> b RETURN count(DISTINCT b)""",
        _HOPS_FROM_AUSTIN.format("6 AND miles < 500") + "SELECT count(DISTINCT ID) - 1 FROM reached",
        """MATCH (:Airport {code: 'AUS'})-[:ROUTE* SHORTEST 1..6 (r, n | WHERE r.miles < 500)]->(:Airport)
           RETURN count(*)""",
    ),
    Statement(
        "reachable without leaving a country",
        """MATCH p = (a:Airport {code: 'YYZ'})-[:ROUTE*]->(b:Airport)
           WHERE all(n IN nodes(p) WHERE n.country = 'CA') AND a <> b RETURN count(DISTINCT b)""",
        """WITH RECURSIVE reached(ID) AS (
               SELECT ID FROM Airport WHERE code = 'YYZ'
               UNION SELECT dst FROM reached r JOIN ROUTE ON src = r.ID JOIN Airport b ON b.ID = dst
               WHERE country = 'CA')
           SELECT count(*) - 1 FROM reached""",
        """MATCH (:Airport {code: 'YYZ'})-[:ROUTE* SHORTEST 1..30 (r, n | WHERE n.country = 'CA')]->(b:Airport)
           WHERE b.country = 'CA' RETURN count(*)""",
    ),
    Statement(
        "trips with a condition on their length",
        "MATCH p = (:Airport {code: 'AUS'})-[:ROUTE*]->(b:Airport) WHERE length(p) <= 2 RETURN b.country, count(*)",
        _HOPS_FROM_AUSTIN.format(2).replace("UNION", "UNION ALL")
        + "SELECT country, count(*) FROM reached JOIN Airport USING (ID) WHERE hops > 0 GROUP BY ALL",
        "MATCH (:Airport {code: 'AUS'})-[:ROUTE*1..2]->(b:Airport) RETURN b.country, count(*)",
    ),
    Statement(
        "trips from a large country to a small one",
        "MATCH (:Airport {country: 'US'})-[:ROUTE*1..3]->(:Airport {country: 'TV'}) RETURN count(*)",
        """WITH RECURSIVE trip(ID, hops) AS (
               SELECT ID, 0 FROM Airport WHERE country = 'TV'
               UNION ALL SELECT src, hops + 1 FROM trip JOIN ROUTE ON dst = ID WHERE hops < 3)
           SELECT count(*) FROM trip JOIN Airport USING (ID) WHERE country = 'US'""",
        "MATCH (:Airport {country: 'TV'})<-[:ROUTE*1..3]-(:Airport {country: 'US'}) RETURN count(*)",
    ),
)

MOVIES: Final = (
    Statement(
        "ratings by genre",
        "MATCH (:Viewer)-[r:RATED]->(:Movie)-[:IN_GENRE]->(g:Genre) RETURN g.name, count(*), round(avg(r.rating), 6)",
        """SELECT name, count(*), round(avg(rating), 6) FROM RATED r JOIN IN_GENRE i ON i.src = r.dst
           JOIN Genre ON ID = i.dst GROUP BY ALL""",
    ),
    Statement(
        "who rated this also rated",
        """MATCH (m:Movie {title: 'Matrix, The (1999)'})<-[:RATED]-(:Viewer)-[:RATED]->(other:Movie) WHERE other <> m
           RETURN other.title, count(*) AS n ORDER BY n DESC, other.title LIMIT 10""",
        """SELECT other.title, count(*) AS n FROM Movie m JOIN RATED r ON r.dst = m.ID JOIN RATED s ON s.src = r.src
           JOIN Movie other ON other.ID = s.dst WHERE m.title = 'Matrix, The (1999)' AND other.ID <> m.ID
           GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10""",
    ),
    Statement(
        "recommend by shared movies",
        """MATCH (me:Viewer {ID: 5})-[:RATED]->(:Movie)<-[:RATED]-(:Viewer)-[:RATED]->(m:Movie)
           WHERE NOT EXISTS { MATCH (me)-[:RATED]->(m) }
           RETURN m.title, count(*) AS n ORDER BY n DESC, m.title LIMIT 10""",
        """SELECT title, count(*) AS n FROM RATED r JOIN RATED s ON s.dst = r.dst JOIN RATED t ON t.src = s.src
           JOIN Movie ON ID = t.dst WHERE r.src = 5 AND NOT EXISTS (FROM RATED WHERE src = 5 AND dst = ID)
           GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10""",
    ),
    Statement(
        "recommend by shared favourites",
        """MATCH (me:Viewer {ID: 1})-[r:RATED]->(:Movie)<-[s:RATED]-(other:Viewer)-[t:RATED]->(m:Movie)
           WHERE r.rating >= 4 AND s.rating >= 4 AND t.rating >= 4 AND NOT EXISTS { MATCH (me)-[:RATED]->(m) }
           RETURN m.title, count(DISTINCT other) AS n ORDER BY n DESC, m.title LIMIT 10""",
        """SELECT title, count(DISTINCT s.src) AS n FROM RATED r JOIN RATED s ON s.dst = r.dst
           JOIN RATED t ON t.src = s.src JOIN Movie ON ID = t.dst
           WHERE r.src = 1 AND r.rating >= 4 AND s.rating >= 4 AND t.rating >= 4
           AND NOT EXISTS (FROM RATED WHERE src = 1 AND dst = ID) GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10""",
    ),
    Statement(
        "recommend by genres",
        """MATCH (me:Viewer {ID: 1})-[:RATED]->(:Movie)-[:IN_GENRE]->(:Genre)<-[:IN_GENRE]-(m:Movie)
           WHERE NOT EXISTS { MATCH (me)-[:RATED]->(m) }
           RETURN m.title, count(*) AS n ORDER BY n DESC, m.title LIMIT 10""",
        """SELECT title, count(*) AS n FROM RATED r JOIN IN_GENRE i ON i.src = r.dst JOIN IN_GENRE j ON j.dst = i.dst
           JOIN Movie ON ID = j.src WHERE r.src = 1 AND NOT EXISTS (FROM RATED WHERE src = 1 AND dst = ID)
           GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10""",
    ),
    Statement(
        "cosine similarity of viewers",
        """MATCH (me:Viewer {ID: 1})-[x:RATED]->(:Movie)<-[y:RATED]-(other:Viewer) WHERE other <> me
           WITH other, count(*) AS n, sum(x.rating * y.rating) AS xy, sum(x.rating ^ 2) AS xx, sum(y.rating ^ 2) AS yy
           WHERE n > 10 RETURN other.ID, round(xy / sqrt(xx * yy), 6) AS c ORDER BY c DESC, other.ID LIMIT 10""",
        """SELECT y.src, round(sum(x.rating * y.rating) / sqrt(sum(x.rating ^ 2) * sum(y.rating ^ 2)), 6) AS c
           FROM RATED x JOIN RATED y USING (dst) WHERE x.src = 1 AND y.src <> 1
           GROUP BY ALL HAVING count(*) > 10 ORDER BY c DESC, 1 LIMIT 10""",
    ),
    Statement(
        "correlation of ratings, over collected maps",
        """MATCH (me:Viewer {ID: 1})-[mine:RATED]->(:Movie) WITH me, avg(mine.rating) AS my_mean
           MATCH (me)-[x:RATED]->(:Movie)<-[y:RATED]-(other:Viewer) WHERE other <> me
           WITH my_mean, other, collect({x: x, y: y}) AS pairs WHERE size(pairs) > 10
           MATCH (other)-[theirs:RATED]->(:Movie) WITH my_mean, other, pairs, avg(theirs.rating) AS mean
           UNWIND pairs AS r
           WITH other, sum((r.x.rating - my_mean) * (r.y.rating - mean)) AS xy,
                sum((r.x.rating - my_mean) ^ 2) AS xx, sum((r.y.rating - mean) ^ 2) AS yy WHERE xx * yy > 0
           RETURN other.ID, round(xy / sqrt(xx * yy), 6) AS c ORDER BY c DESC, other.ID LIMIT 10""",
        """WITH means AS (SELECT src, avg(rating) AS mean FROM RATED GROUP BY ALL),
           centred AS (SELECT src, dst, rating - mean AS d FROM RATED JOIN means USING (src)),
           sums AS (
               SELECT y.src, sum(x.d * y.d) AS xy, sum(x.d ^ 2) AS xx, sum(y.d ^ 2) AS yy
               FROM centred x JOIN centred y USING (dst) WHERE x.src = 1 AND y.src <> 1
               GROUP BY ALL HAVING count(*) > 10)
           SELECT src, round(xy / sqrt(xx * yy), 6) AS c FROM sums WHERE xx * yy > 0 ORDER BY c DESC, 1 LIMIT 10""",
    ),
)

_NEEDED_BY_GNOME: Final = """
    WITH RECURSIVE needed(ID) AS (
        SELECT dst FROM Package JOIN DEPENDS_ON ON src = ID WHERE name = 'gnome'
        UNION SELECT dst FROM needed JOIN DEPENDS_ON ON src = ID)
"""

DEBIAN: Final = (
    Statement(
        "the most needed packages",
        """MATCH (:Package)-[:DEPENDS_ON]->(p:Package)
           RETURN p.name, count(*) AS n ORDER BY n DESC, p.name LIMIT 10""",
        "SELECT name, count(*) AS n FROM DEPENDS_ON JOIN Package ON ID = dst GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10",
    ),
    Statement(
        "libraries that nothing needs",
        """MATCH (p:Package {section: 'libs'}) WHERE NOT EXISTS { MATCH (:Package)-[:DEPENDS_ON]->(p) }
           RETURN p.name, p.kilobytes ORDER BY p.kilobytes DESC, p.name LIMIT 10""",
        """SELECT name, kilobytes FROM Package WHERE section = 'libs' AND NOT EXISTS (FROM DEPENDS_ON WHERE dst = ID)
           ORDER BY kilobytes DESC, name LIMIT 10""",
    ),
    Statement(
        "mutual dependencies",
        "MATCH (a:Package)-[:DEPENDS_ON]->(b:Package)-[:DEPENDS_ON]->(a) WHERE a.name < b.name RETURN a.name, b.name",
        """SELECT a.name, b.name FROM DEPENDS_ON r JOIN DEPENDS_ON s ON s.src = r.dst AND s.dst = r.src
           JOIN Package a ON a.ID = r.src JOIN Package b ON b.ID = r.dst WHERE a.name < b.name""",
    ),
    Statement(
        "two optional branches",
        """MATCH (p:Package {section: 'libs'})
           OPTIONAL MATCH (p)-[:DEPENDS_ON]->(x:Package) OPTIONAL MATCH (p)<-[:DEPENDS_ON]-(y:Package)
           RETURN p.name, count(DISTINCT x) AS needs, count(DISTINCT y) AS n ORDER BY n DESC, p.name LIMIT 10""",
        """SELECT name, count(DISTINCT x.dst), count(DISTINCT y.src) AS n FROM Package
           LEFT JOIN DEPENDS_ON x ON x.src = ID LEFT JOIN DEPENDS_ON y ON y.dst = ID
           WHERE section = 'libs' GROUP BY ALL ORDER BY n DESC, 1 LIMIT 10""",
    ),
    Statement(
        "size of all that a package installs",
        """MATCH (:Package {name: 'gnome'})-[:DEPENDS_ON|RECOMMENDS*]->(p:Package) WITH DISTINCT p
           RETURN count(*), sum(p.kilobytes)""",
        _NEEDED_BY_GNOME.replace("DEPENDS_ON", "(FROM DEPENDS_ON UNION ALL FROM RECOMMENDS)")
        + "SELECT count(*), sum(kilobytes) FROM needed JOIN Package USING (ID)",
        """MATCH (:Package {name: 'gnome'})-[:DEPENDS_ON|RECOMMENDS* SHORTEST 1..30]->(p:Package)
           RETURN count(*), sum(p.kilobytes)""",
    ),
    Statement(
        "all that needs a library, by a quantified path",
        """MATCH (p:Package) (()-[:DEPENDS_ON]->())+ (:Package {name: 'libssl3'})
           RETURN p.section, count(DISTINCT p)""",
        """WITH RECURSIVE needing(ID) AS (
               SELECT src FROM Package JOIN DEPENDS_ON ON dst = ID WHERE name = 'libssl3'
               UNION SELECT src FROM needing JOIN DEPENDS_ON ON dst = ID)
           SELECT section, count(*) FROM needing JOIN Package USING (ID) GROUP BY ALL""",
        "MATCH (:Package {name: 'libssl3'})<-[:DEPENDS_ON* SHORTEST 1..30]-(p:Package) RETURN p.section, count(*)",
    ),
    Statement(
        "indirect dependencies",
        "MATCH (:Package {name: 'gnome'})-[:DEPENDS_ON*2..]->(p:Package) RETURN count(DISTINCT p)",
        _NEEDED_BY_GNOME + "SELECT count(DISTINCT dst) FROM needed JOIN DEPENDS_ON ON src = ID",
        """MATCH (:Package {name: 'gnome'})-[:DEPENDS_ON* SHORTEST 1..30]->(:Package)-[:DEPENDS_ON]->(p:Package)
           RETURN count(DISTINCT p)""",
    ),
    Statement(
        "dependencies by their depth",
        """MATCH path = (:Package {name: 'gnome'})-[:DEPENDS_ON*1..8]->(p:Package)
           WITH p, min(length(path)) AS depth RETURN depth, count(*)""",
        """WITH RECURSIVE needed(ID, hops) AS (
               SELECT dst, 1 FROM Package JOIN DEPENDS_ON ON src = ID WHERE name = 'gnome'
               UNION SELECT dst, hops + 1 FROM needed JOIN DEPENDS_ON ON src = ID WHERE hops < 8)
           SELECT depth, count(*) FROM (SELECT min(hops) AS depth FROM needed GROUP BY ID) GROUP BY ALL""",
        "MATCH (:Package {name: 'gnome'})-[r:DEPENDS_ON* SHORTEST 1..8]->(:Package) RETURN length(r), count(*)",
    ),
    Statement(
        "games that need Python",
        """MATCH (p:Package {section: 'games'}) WHERE EXISTS { (p)-[:DEPENDS_ON*]->(:Package {name: 'python3'}) }
           RETURN count(*)""",
        """WITH RECURSIVE needing(ID) AS (
               SELECT src FROM Package JOIN DEPENDS_ON ON dst = ID WHERE name = 'python3'
               UNION SELECT src FROM needing JOIN DEPENDS_ON ON dst = ID)
           SELECT count(*) FROM needing JOIN Package USING (ID) WHERE section = 'games'""",
        """MATCH (:Package {name: 'python3'})<-[:DEPENDS_ON* SHORTEST 1..30]-(:Package {section: 'games'})
           RETURN count(*)""",
    ),
    Statement(
        "packages on cycles",
        "MATCH (p:Package)-[:DEPENDS_ON*]->(p) RETURN count(DISTINCT p)",
        """WITH RECURSIVE needs(origin, ID) AS (
               SELECT src, dst FROM DEPENDS_ON WHERE src IN (SELECT dst FROM DEPENDS_ON)
               UNION SELECT origin, dst FROM needs JOIN DEPENDS_ON ON src = ID)
           SELECT count(*) FROM needs WHERE origin = ID""",
        "MATCH (p:Package)-[:DEPENDS_ON* SHORTEST 1..30]->(:Package)-[:DEPENDS_ON]->(p) RETURN count(DISTINCT p)",
    ),
)

STATEMENTS: Final = {"routes": ROUTES, "movies": MOVIES, "debian": DEBIAN}
