"""Captured sessions with questions, answers and a correction."""

from datetime import UTC, datetime, timedelta

MORE = " The rest of the module stays as it was, since nothing else depends on it." * 3
PLAN = f"The invoice export rounds totals up. I will switch the export to round half up.{MORE}"
CORRECTION = "No. The ledger rounds half down."
LINT = f"Use `make tidy`, which checks every package.{MORE}"


def captured(db, session, *messages, project="/shop"):
    """Store a session as the last release did: with narration, and with marks only on long final answers."""
    prompt, ids = None, []
    for number, (speaker, text, *is_final) in enumerate(messages):
        at = datetime(2025, 1, 1, tzinfo=UTC) + timedelta(minutes=number)
        ids.append(db.memory.store(text, speaker=speaker, session=f"captured:{session}", at=at, project=project).id)
        prompt = ids[-1] if speaker == "user" else prompt
        if is_final:
            link = "MATCH (a:Memory {id: $a}), (q:Memory {id: $q}) SET a.branch = 'main' CREATE (a)-[:ANSWERS]->(q)"
            db.execute(link, {"a": ids[-1], "q": prompt})
    return ids


def linting(db, session="lint"):
    narration = "assistant", "Let me see how to run the linter."
    return captured(db, session, ("user", "How do I run the linter?"), narration, ("assistant", LINT, True))


def rounding(db):
    report = "user", "The invoice export rounds totals differently."
    return captured(db, "sums", report, ("assistant", PLAN, True), ("user", CORRECTION), ("assistant", "Changed."))
