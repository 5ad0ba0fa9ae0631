"""Small memory graphs written out in MemQL, so that each differs from the next in one link or property."""

import re

_NEEDED = {
    "Memory": "id: 'NAME', key: 'import:NAME', content: 'Text of NAME', status: 'active'",
    "Session": "id: 'NAME'",
    "Episode": "id: 'NAME', text: 'Wording of NAME'",
    "Trace": "id: 'NAME', at: datetime()",
    "Step": "id: 'NAME', number: 1",
    "Entity": "key: 'NAME', name: 'NAME'",
    "Concept": "key: 'NAME', name: 'NAME'",
    "Predicate": "name: 'NAME', functional: false",
    "MemoryProject": "origin: 'NAME', project: 'NAME'",
    "MemorySource": "id: 'NAME', options: '{}'",
    "Distillation": "id: 'NAME', job: 'facts'",
}
_NODE = re.compile(r"\((\w+)((?::\w+)*)(?: \{(.*?)\})?\)")


def build(db, pattern):
    """Create a pattern. A node is a memory unless it has a label, and gets the properties that its kind needs."""
    created = set()

    def completed(node):
        name, labels, given = node[1], node[2] or ":Memory", node[3] or ""
        if name in created:
            return node[0]
        created.add(name)
        needed = _NEEDED.get(labels.split(":")[1], "").replace("NAME", name).split(", ")
        missing = [entry for entry in needed if not re.search(rf"\b{entry.partition(':')[0]}:", given)]
        return f"({name}{labels} {{{', '.join(filter(None, [f'variable: {name!r}', given, *missing]))}}})"

    db.execute(f"CREATE {_NODE.sub(completed, pattern)}")


def left(db):
    """Return the variables of the nodes that are still there, in order and separated by spaces."""
    return " ".join(db.execute("MATCH (n) RETURN n.variable AS name ORDER BY name").column("name"))
