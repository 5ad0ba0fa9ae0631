"""A database that has erased nothing does without a purger."""

import memoradb


def test_other_notes_make_no_purger(tmp_path):
    with memoradb.open(tmp_path) as db:
        purging = db.storage.purging
        with db.storage.begin(exclusive=True) as transaction:
            transaction.view.put_note("mine", 1)
            transaction.commit()
    assert purging._purger is None
