"""A database with every kind of declared key, in SQL that SQLite and PostgreSQL both run, and its expected graph."""

from collections import Counter

SCRIPT = """
CREATE TABLE teacher (id integer PRIMARY KEY, name text, mail text UNIQUE, reports_to integer REFERENCES teacher);
CREATE TABLE course (
    code text, year integer, name text, teacher_mail text REFERENCES teacher (mail),
    follows_code text, follows_year integer,
    PRIMARY KEY (code, year), FOREIGN KEY (follows_year, follows_code) REFERENCES course (year, code)
);
CREATE TABLE student (id integer PRIMARY KEY, name text);
CREATE TABLE takes (
    student_id integer REFERENCES student, code text, year integer, grade integer,
    PRIMARY KEY (student_id, code, year), FOREIGN KEY (code, year) REFERENCES course
);
CREATE TABLE knows (id integer PRIMARY KEY, a integer REFERENCES student, b integer REFERENCES student);
CREATE TABLE remark (name text, student_id integer REFERENCES student);
CREATE TABLE game (
    id integer PRIMARY KEY, name text, player1 integer REFERENCES student, player2 integer REFERENCES student
);
CREATE TABLE seat (
    code text, year integer, number integer, name text, beside integer,
    PRIMARY KEY (code, year, number), FOREIGN KEY (code, year) REFERENCES course,
    FOREIGN KEY (code, year, beside) REFERENCES seat
);
CREATE TABLE prefect (student_id integer PRIMARY KEY REFERENCES student, name text);
CREATE VIEW senior AS SELECT id, name FROM teacher WHERE reports_to IS NULL;
INSERT INTO teacher VALUES (1, 'Ada', 'ada@x', NULL), (2, 'Bo', 'bo@x', 1), (3, 'Çy', NULL, 1);
INSERT INTO course VALUES
    ('1', 12, 'Art', 'bo@x', NULL, NULL), ('11', 2, 'Law', 'ada@x', '1', 12), ('1', 2, 'Zoo', NULL, '11', NULL);
INSERT INTO student VALUES (1, 'Di'), (2, 'Ed'), (7, 'Flo');
INSERT INTO takes VALUES (1, '1', 12, 3), (1, '11', 2, NULL), (7, '1', 2, 1);
INSERT INTO knows VALUES (1, 1, 2), (2, 1, 2), (3, 7, 7);
INSERT INTO remark VALUES ('late', 1), ('late', 1), ('nobody', NULL), ('kind', 7);
INSERT INTO game VALUES (1, 'chess', 1, 2), (2, 'go', 7, NULL);
INSERT INTO seat VALUES ('1', 12, 1, 'front', NULL), ('1', 12, 2, 'back', 1), ('1', 2, 1, 'only', 1);
INSERT INTO prefect VALUES (7, 'head');
"""
JOINS = {
    ("Teacher", "REPORTS_TO"): "teacher s JOIN teacher e ON s.reports_to = e.id",
    ("Course", "HAS_TEACHER_MAIL"): "course s JOIN teacher e ON s.teacher_mail = e.mail",
    ("Course", "HAS_FOLLOWS"): "course s JOIN course e ON s.follows_code = e.code AND s.follows_year = e.year",
    ("Student", "TAKES"): "student s JOIN takes t ON s.id = t.student_id JOIN course e USING (code, year)",
    ("Student", "KNOWS"): "student s JOIN knows ON s.id = a JOIN student e ON e.id = b",
    ("Remark", "HAS_STUDENT"): "remark s JOIN student e ON s.student_id = e.id",
    ("Game", "HAS_PLAYER"): "game s JOIN student e ON s.player1 = e.id",
    ("Game", "HAS_PLAYER_2"): "game s JOIN student e ON s.player2 = e.id",
    ("Seat", "HAS_COURSE"): "seat s JOIN course e USING (code, year)",
    ("Seat", "HAS_SEAT"): "seat s JOIN seat e ON s.code = e.code AND s.year = e.year AND s.beside = e.number",
    ("Prefect", "HAS_STUDENT"): "prefect s JOIN student e ON s.student_id = e.id",
}
NODES = {"Teacher": 3, "Course": 3, "Student": 3, "Remark": 4, "Game": 2, "Seat": 3, "Prefect": 1}


def check_graph(db, connection) -> None:
    """Assert that a graph has the nodes of the school, and the relationships that the database's own joins give."""
    expected = Counter(
        (label, type, *names)
        for (label, type), join in JOINS.items()
        for names in connection.execute(f"SELECT s.name, e.name FROM {join}")
    )
    found = db.execute("MATCH (s)-[r]->(e) RETURN labels(s)[0], type(r), s.name, e.name").rows
    assert Counter(map(tuple, found)) == expected
    assert dict(db.execute("MATCH (n) RETURN labels(n)[0], count(*)").rows) == NODES
    assert db.execute("MATCH ()-[r:TAKES]->() RETURN sum(r.grade)").rows == [(4,)]
