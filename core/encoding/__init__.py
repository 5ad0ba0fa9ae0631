"""Values as bytes, for the log, checkpoints and the wire.

``serde`` serialises columns and ``serde_values`` single values, with the varints and checksums of ``codec``.
``packed_vectors`` holds one vector as bytes, and ``payloads`` marks a log payload that replaces another. ``keys`` reads
users' keys and encrypts with them.
"""
