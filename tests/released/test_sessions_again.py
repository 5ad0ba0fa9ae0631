"""Importing a session that release 0.3.0 has stored adds what it missed, and corrects what it misread."""

import subprocess
import sys

import memoradb
from memoradb.exchange.importing import import_source
from tests.exchange.claude_records import REPORT, Transcript
from tests.released.running import RELEASE_0_3, release_environment

PROPOSAL, RULE = "I will put the currency into the first migration.", "Never edit an applied one. Add a new one."
_OFFERED = """\
MATCH (first:Memory {content: 'Add a column for the currency'}) MATCH path = (first)-[:NEXT*0..]->(m)
WHERE m.excluded IS NULL
RETURN m.key, m.content, m.message, m.changed, m.unprompted, [(m)-[:ANSWERS]->(prompt) | prompt.content]
ORDER BY length(path)"""


def a_session(folder):
    session = Transcript(folder)
    session.prompt("Add a column for the currency")
    session.reply(PROPOSAL)
    session.refuse("001.sql", RULE)
    session.edit("002.sql")
    fork = session.reply("It is in a new file.")
    session.turn("Put the thumbnail cache in Redis", "It is in Redis.")
    session.prompt("Add a cache", parentUuid=fork)
    session.form({"For pages?": "Disk", "For pictures?": "Disk"})
    session.queue("remove", "Be quick", reason="absorbed_mid_turn")
    session.load_tool()
    session.reply("The cache is on disk.")
    session.turn(REPORT, "The build has ended.")
    session.prompt("Test it")
    session.reply("I will test the pages.")
    session.edit("test.py", beside="And the pictures")
    session.reply("Both are tested.")
    return session


def test_the_store_ends_up_as_if_the_session_came_in_today(tmp_path):
    session = a_session(tmp_path)
    command = [sys.executable, "-m", "memoradb", "memory", "import", session.path, "--data", tmp_path / "store"]
    subprocess.run(command, env=release_environment(RELEASE_0_3), cwd=tmp_path, check=True)
    with memoradb.open(tmp_path / "store") as old, memoradb.open() as new:
        assert not old.execute("MATCH (m:Memory {content: $text}) RETURN m", {"text": RULE}).rows
        import_source(old, session.path)
        import_source(new, session.path)
        offered = list(new.execute(_OFFERED).rows)
        assert list(old.execute(_OFFERED).rows) == offered and len(offered) == 16
        excluded = "MATCH (m:Memory) WHERE m.excluded IS NOT NULL RETURN m.excluded AS why ORDER BY m.id"
        assert old.execute(excluded).column("why") == ["rewound", "rewound", "notice", "notice"]
        context = str(old.memory.context("currency in the first migration"))
        assert PROPOSAL in context and RULE in context
        assert "Redis" not in str(old.memory.context("Is it in a new file, or in Redis?"))

        everything = (
            "MATCH (m:Memory) OPTIONAL MATCH (m)-[link]->() RETURN properties(m), id(link) ORDER BY m.id, id(link)"
        )
        before = list(old.execute(everything).rows)
        import_source(old, session.path)
        assert list(old.execute(everything).rows) == before
