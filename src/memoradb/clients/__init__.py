"""What MemoraDB knows about each assistant. To add one, write its module and add a line to ``registry``.

- ``declaration`` has ``Assistant``, of which each assistant's module defines one. ``folders`` finds system folders.
- ``setup`` has the files and entries that a module lists for ``memoradb install``.
- ``reading`` has the parts with which a module reads transcripts, prompts and instruction files.
"""
