"""The window shows a store's copies."""

import pytest
from playwright.sync_api import expect

from memoradb.core.errors import TargetUnavailable


def test_stopped_sync_is_told_with_its_cause(db, window, tmp_path_factory):
    folder = tmp_path_factory.mktemp("drive") / "shared"
    db.sync.init(folder)
    folder.rename(folder.with_name("away"))
    with pytest.raises(TargetUnavailable):
        db.sync.run()
    page = window("review")
    page.get_by_text("Sync has stopped").click()
    expect(page.get_by_text("There is no sync group")).to_contain_text("Last followed")
