"""The assistants whose briefing the web UI can show."""

from unittest.mock import Mock

import pytest

from memoradb.clients import registry
from memoradb.server.http.window_store import _assistants
from memoradb.server.session import Session


@pytest.mark.parametrize(
    ("may_see_files", "has_engine", "order"),
    [
        (True, True, "asking installed absent"),
        (False, True, "absent installed asking"),
        (True, False, "absent installed asking"),
    ],
)
def test_the_order_tells_of_this_machine_only_to_a_caller_that_may_see_its_files(
    tmp_path, monkeypatch, may_see_files, has_engine, order
):
    (tmp_path / "installed").mkdir()
    assistants = {
        name: Mock(features=["briefing"], home=Mock(return_value=tmp_path / name))
        for name in ("absent", "installed", "asking")
    }
    monkeypatch.setattr(registry, "ASSISTANTS", assistants | {"unbriefed": Mock(features=[])})
    session = Mock(caller=Mock(may_see_files=may_see_files), has_engine=has_engine)
    session.database.question_log.clients.return_value = {"asking hook"}
    session.asking_clients = lambda: Session.asking_clients(session)
    assert [name for name, _ in _assistants(Mock(session=session))] == order.split()
