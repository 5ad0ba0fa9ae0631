import pytest

from tests.memory.distilling.scripted import serving


@pytest.fixture
def model():
    with serving() as scripted:
        yield scripted
