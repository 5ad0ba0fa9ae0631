"""A secret to erase, and where to look for what is left of it."""

from memoradb.storage.index.trigrams import trigrams
from tests.traces import readings

MARKER = "zanzibarquux"
TRIGRAM = trigrams(MARKER)[0].tobytes()
"""The start of the marker, as a text index stores it."""
ERASE = "MATCH (s:Secret) CALL db.erase([s]) YIELD erasure RETURN erasure"


def holds(store, sought=None):
    sought = sought or MARKER.encode()
    return any(sought in reading for data in store.objects.values() for reading in readings(data))


def waiting(db):
    return db.execute("CALL db.erasures() YIELD waiting_for RETURN waiting_for").value()
