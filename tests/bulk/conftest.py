"""An empty database for each test."""

import pytest

import memoradb


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database
