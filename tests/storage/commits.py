"""The smallest commit, for tests that only need the log to grow."""

from memoradb.storage.engine import Engine


def write(engine: Engine) -> None:
    with engine.begin() as transaction:
        transaction.view.create_node(["A"], {})
        transaction.commit()
