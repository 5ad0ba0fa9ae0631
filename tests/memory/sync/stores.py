"""Stores that exchange their changes through shared files."""

from memoradb.memory.call import Call
from memoradb.memory.sync import replica, segments
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure


class Store:
    def __init__(self, db, name, files, spaces=None):
        self.db, self.memory, self.files = db, db.memory, files
        self.run(replica.start, "g", name, name, spaces, {})

    def run(self, function, *arguments, **options):
        engine, procedure = self.db.query_engine, make_procedure("sync.run", (), (), list, mode="WRITE")
        with engine.storage.begin(exclusive=True) as transaction:
            with engine.context_of(procedure, Options(), transaction) as context:
                result = function(Call(context, self.db.backend.local().memory_layer()), *arguments, **options)
            transaction.commit()
        return result

    def sync(self, **options):
        done = self.run(replica.exchange, "g", list(map(segments.decode, self.files)), **options)
        if done.segment:
            self.files[:] = [*(() if done.segment.is_base else self.files), segments.encode(done.segment)]
        return done

    def values(self, statement):
        return sorted(map(tuple, self.db.execute(statement)), key=repr)

    def texts(self):
        return dict(self.values("MATCH (m:Memory) RETURN m.content, m.status"))

    def graph(self):
        shown = "n {.id, .key, .content, .status, .valid_to, .ended_by, .trust, .last, .title, .project, .metadata}"
        links = "MATCH (a)-[r]->(b) RETURN coalesce(a.id, a.key), type(r), coalesce(b.id, b.key)"
        return self.values(f"MATCH (n) RETURN labels(n), {shown}"), self.values(links)


def settle(*stores, are_equal=True):
    for _ in range(5):
        if [store.sync().segment for store in stores] == [None] * len(stores):
            assert not are_equal or all(store.graph() == stores[0].graph() for store in stores)
            return
    raise AssertionError("the stores do not come to rest")
