"""A secret to erase, and where to look for what is left of it."""

from tests.traces import readings

MARKER = "zanzibarquux"
ERASE = "MATCH (s:Secret) CALL db.erase([s]) YIELD erasure RETURN erasure"


def holds(store):
    return any(MARKER.encode() in reading for data in store.objects.values() for reading in readings(data))


def waiting(db):
    return db.execute("CALL db.erasures() YIELD waiting_for RETURN waiting_for").value()
