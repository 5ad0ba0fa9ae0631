"""What a search needs of each memory, whatever the question: the entries of the document index in ``storage``.

- ``values`` computes the doc values, which are columns for ranking and admission.
- ``fields`` computes the stored fields, which are decoded for the few memories that are compared or given.
- ``reader`` takes both from the index, and computes those that it lacks.
- ``upkeep`` puts them into the index, after a commit or in the background.

An entry has nothing that depends on the clock, the time zone or the reader, and no text of another memory.

The doc values are a record of 64 bytes. The stored fields are about 300 bytes of MessagePack, plus the text unless that
is long. Each release makes its own entries.
"""
