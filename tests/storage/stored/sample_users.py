"""The questions that the stored member with users must always answer in the same way."""

PASSWORD = "the password of a test user"
QUESTIONS = (
    "MATCH (m:Memory) RETURN m.id, m.space, m.content ORDER BY m.content",
    "MATCH (m:Memory)-[:IN_SESSION]->(s:Session) RETURN s.id, s.space, count(m) ORDER BY s.space",
    "MATCH (m:Memory)-[:ABOUT]->(e:Entity) RETURN e.name, e.space, count(m) ORDER BY e.space",
    "CALL memory.recall('release', {space: 'ada', limit: 1}) YIELD content RETURN content",
)


def answers(owner, user):
    """Yield each question with the answers that the directory's owner and the user get."""
    for question in QUESTIONS:
        owners, users = ([list(row) for row in db.execute(question).rows] for db in (owner, user))
        yield {"question": question, "owner": owners, "user": users}
