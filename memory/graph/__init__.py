"""What belongs to a memory in the graph, and how it is written.

- ``facts`` derives validity intervals and conflicts, and ``predicates`` says which facts end each other.
- ``names`` says which names stand for one entity, and ``projects`` resolves the names of projects.
- ``spaces`` chooses the spaces of an operation, and ``separating`` gives each its own sessions and entities.
- ``metadata`` holds a program's own fields, and ``erased`` where erased memories came from.
- ``checksums`` recognises erased text in a running turn, or in another instruction file.
- ``membership`` ties a memory to its sources, and ``titles`` names sessions and sources for people.
- ``writes`` applies an operation's writes in a few batched statements.
"""
