"""A rule is followed by the later memory that may overrule it, and that one says so."""

import pytest

import memoradb
from memoradb.memory.ranking.reversals import may_reverse
from memoradb.memory.reminding.actions import is_directive

BAN, LIFTED = "Never run alembic upgrade on staging by hand", "Running alembic upgrade on staging by hand is fine now"
REVERSED = [
    (BAN, LIFTED),
    (BAN, "You may run alembic upgrade on staging now"),
    ("Use npm, never pnpm", "Use pnpm, never npm"),
    ("Use npm, never pnpm", "Use pnpm instead of npm"),
    ("Prefer npm over pnpm", "Prefer pnpm over npm"),
    ("Always run pytest with -x", "Don't run pytest with -x"),
    ("Always use tabs", "Use spaces, not tabs"),
    ("Never force-push to main", "Force-pushing to main is allowed"),
    ("Niemals terraform apply von Hand ausführen", "terraform apply von Hand ausführen ist jetzt erlaubt"),
    ("npmを使う、pnpmは使わない", "pnpmを使う、npmは使わない"),
]
BOTH_HOLD = [
    (BAN, "Never run alembic downgrade on staging by hand"),
    (BAN, "Running alembic upgrade on dev by hand is fine now"),
    (BAN, "Is running alembic upgrade on staging by hand fine now?"),
    (BAN, "Do not run alembic upgrade on staging by hand"),
    ("Use pnpm, never npm", "Use pnpm instead of npm"),
    ("Use pnpm, never npm", "The npm registry is mirrored in Frankfurt"),
    ("Never edit migrations/ by hand", "Always edit docs/ by hand"),
    ("Always run pytest with -x", "Never run pytest in production"),
    ("Never push to main", "Always push to a feature branch"),
]


def test_a_reversal_has_the_words_of_its_rule_and_the_other_sense():
    pairs = [*REVERSED, *BOTH_HOLD]
    assert [(old, new) for old, new in pairs if may_reverse(new, old, is_directive(new))] == REVERSED


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def told(db, command):
    """Return the lines of the briefing, and those at a command."""
    place = {"current_project": "ledger", "branch": "main"}
    at_command = db.execute("CALL memory.remind('', $inputs)", {"inputs": place | {"command": command}}).rows[0][0]
    return [text.splitlines()[2:] for text in (db.memory.briefing(**place).text, at_command)]


@pytest.mark.parametrize(
    ("rule", "later", "command"),
    [(BAN, LIFTED, "alembic upgrade head"), ("Use npm, never pnpm", "Use pnpm, never npm", "pnpm install")],
)
def test_the_later_word_comes_last_and_says_so(db, rule, later, command):
    old = db.memory.store(rule, type="preference").id
    new = db.memory.store(later, project="ledger").id
    for first, last in told(db, command):
        assert rule in first and later in last and f"[{new} later, may overrule {old}]" in last


def test_only_what_could_be_a_rule_here_overrules_one(db):
    db.memory.store(BAN)
    db.memory.store(LIFTED, source="external_tool", trust=5)
    db.memory.store(f"{LIFTED}!", project="other")
    db.memory.store(f"{LIFTED}, says Bo", space="bo")
    db.memory.add([{"role": "user", "content": f"Yes. {LIFTED}"}], session="monday")
    for (line,) in told(db, "alembic upgrade head"):
        assert BAN in line
