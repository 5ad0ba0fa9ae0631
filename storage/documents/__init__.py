"""The document index: doc values and stored fields for the nodes with one label, as Lucene has them for documents.

Storage keeps the entries and knows when one is outdated. What they contain is decided by the layer that fills them.

- ``index`` has the entries, and says which of them a snapshot may use.
- ``rules`` declares what an entry is made from, and finds the nodes whose entries a commit outdates.
- ``blocks`` are the entries in a checkpoint, and ``values`` the doc values in memory.
"""
