"""Who may do what. The table is spelled out, so that no action can lose a demand unnoticed."""

import pytest

from memoradb.core.caller import OWNER, Action, Caller, Need, authorize, refusal
from memoradb.core.errors import ConfigurationError, MemQLError
from memoradb.core.origin import Origin
from memoradb.core.spaces import ALL, Spaces, SpaceSet

LIMITED = {
    "reader": Caller(is_read_only=True),
    "model": Caller(is_model=True),
    "remote": Caller(is_local=False),
    "tenant": Caller(spaces=Spaces.of("ada")),
    "no-architect": Caller(lacks=Need.ARCHITECT),
    "no-admin": Caller(lacks=Need.ADMIN),
    "no-eraser": Caller(lacks=Need.ERASER),
}
REFUSED = {
    Action.READ: "",
    Action.WRITE: "reader",
    Action.CHANGE_SCHEMA: "reader tenant no-architect",
    Action.ERASE: "reader model no-eraser",
    Action.READ_FILES: "tenant",
    Action.WATCH_SERVER: "tenant",
    Action.CHECKPOINT: "reader tenant no-admin",
    Action.SEE_OTHERS: "reader tenant no-admin",
    Action.SEE_SETTINGS: "model tenant no-admin",
    Action.WATCH_CLUSTER: "model tenant no-admin",
    Action.OPERATE_CLUSTER: "reader model tenant no-admin",
    Action.BACK_UP: "reader model tenant no-admin",
    Action.ADMINISTER: "reader model tenant no-admin",
    Action.SET_RETENTION: "reader model tenant no-admin",
    Action.CHOOSE_BACKUP: "reader model remote tenant",
    Action.SET_MEMORY: "reader tenant",
    Action.CHOOSE_MODEL: "reader model remote tenant",
    Action.CALL: "reader model remote tenant",
}


@pytest.mark.parametrize("action", Action)
def test_an_action_is_refused_to_exactly_these_callers(action):
    expected = REFUSED[action].split()
    assert [name for name, caller in LIMITED.items() if refusal(caller, action)] == expected
    assert refusal(OWNER, action) is None
    assert bool(refusal(OWNER, action, is_read_only=True)) == ("reader" in expected)


@pytest.mark.parametrize(
    ("caller", "action", "message"),
    [
        (LIMITED["model"], Action.ERASE, "A model cannot erase."),
        (LIMITED["reader"], Action.WRITE, "This connection may only read, and the statement writes."),
        (LIMITED["reader"], Action.ERASE, "This connection may only read, and needs write access to erase."),
        (Caller(is_read_only=True, token="bot"), Action.WRITE, "The token `bot` may only read"),
        (Caller(is_read_only=True, token="ada:", user="ada"), Action.WRITE, "The user `ada` may only read"),
        (LIMITED["tenant"], Action.READ_FILES, "This caller is restricted to some spaces, and may not read files."),
        (LIMITED["no-architect"], Action.CHANGE_SCHEMA, "Only an architect may"),
        (LIMITED["no-admin"], Action.BACK_UP, "Only an administrator may"),
        (LIMITED["no-eraser"], Action.ERASE, "Only a user with the privilege ERASE may"),
        (LIMITED["remote"], Action.CALL, "A client of a server may not"),
    ],
)
def test_a_refusal_names_its_cause(caller, action, message):
    with pytest.raises((MemQLError, ConfigurationError)) as raised:
        authorize(caller, action)
    assert raised.value.message.startswith(message)


def test_a_statement_that_is_read_only_blames_neither_token_nor_user():
    writer = Caller(token="ada:", user="ada")
    authorize(writer, Action.WRITE)
    with pytest.raises(MemQLError, match="This connection may only read"):
        authorize(writer, Action.WRITE, is_read_only=True)


def test_a_caller_is_restricted_if_it_cannot_read_or_cannot_write_some_space():
    some = ALL - SpaceSet.of("board")
    assert Caller(spaces=Spaces(write=some)).is_restricted and Caller(spaces=Spaces(read=some)).is_restricted
    assert not OWNER.is_restricted and not Caller(spaces=Spaces(hides_withheld=True)).is_restricted


def test_a_callers_name_is_its_principal():
    assert (Caller(Origin("ada")).name, OWNER.name) == ("ada", "")
