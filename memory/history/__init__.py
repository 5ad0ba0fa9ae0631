"""What the log says about memories.

``journal`` digests each transaction's changes. ``undo`` reverts one, and reads the log through ``log_tail``.
``taken_back`` says which claims one has withdrawn.
"""
