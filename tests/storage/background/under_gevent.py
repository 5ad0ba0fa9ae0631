"""A program under gevent that prints how long each kind of background work takes, and holds up another greenlet.

Its arguments are a directory, the number of nodes, and the names of the work. Times are seconds of processor time.
"""

import json
import sys
import time

INDEXES = {
    "range": "CREATE INDEX built FOR (n:N) ON (n.number)",
    "composite": "CREATE INDEX built FOR (n:N) ON (n.name, n.number)",
    "text": "CREATE TEXT INDEX built FOR (n:N) ON (n.name)",
    "point": "CREATE POINT INDEX built FOR (n:N) ON (n.place)",
    "fulltext": "CREATE FULLTEXT INDEX built FOR (n:N) ON EACH [n.name]",
    "vector": "CREATE VECTOR INDEX built FOR (n:N) ON n.v OPTIONS {indexConfig: {`vector.dimensions`: 4}}",
}
WORK = ("checkpoint", *INDEXES)

NODES = """
UNWIND range(1, $nodes) AS i
WITH i, i * 7919 % 1000003 AS number
CREATE (:N {number: number, name: 'word' + toString(i % 1009) + ' item' + toString(number),
            place: point({x: i % 1013, y: number}), v: vector([sin(i), cos(number), sin(number), 1.0])})
"""


def measure(work):
    """Return the time of ``work``, and the longest wait of a greenlet that always wants to run."""
    import gevent

    def tick():
        nonlocal longest
        ticked = began
        while True:
            gevent.sleep(0.001)
            longest = max(longest, time.process_time() - ticked)
            ticked = time.process_time()

    longest = 0.0
    began = time.process_time()
    ticker = gevent.spawn(tick)
    work()
    gevent.sleep(0.01)
    ticker.kill()
    return time.process_time() - began, longest


def main(directory, nodes, *names):
    from gevent import monkey

    monkey.patch_all()
    import memoradb

    def build():
        db.execute(INDEXES[name])
        db.execute("CALL db.awaitIndexes(3000)")

    with memoradb.open(directory) as db:
        db.execute(NODES, {"nodes": int(nodes)})
        for name in names:
            print(json.dumps([name, *measure(db.checkpoint if name == "checkpoint" else build)]), flush=True)
            db.execute("DROP INDEX built IF EXISTS")


if __name__ == "__main__":
    main(*sys.argv[1:])
