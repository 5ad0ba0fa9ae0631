"""File system access for the storage engine.

Start with ``vfs``: the ``Vfs`` protocol, through which the engine does all its I/O, and the real implementation.

- ``vfs_memory`` is an in-memory implementation with fault injection; ``disk_image`` models its power failures.
- ``section`` defines the named groups of arrays that checkpoints write and load lazily.
- ``derived`` recognises the sections that can be rebuilt, so that damage in them is only reported.
- ``loads`` counts the memory of what loads on first use.
- ``cipher`` encrypts payloads and files.
- ``holds`` lets any process keep files from being removed.
- ``reserve`` keeps the last free bytes of a disk for deletes.
- ``bundle`` stores many small sections in one file.
- ``file_format`` reports files of an unsupported format version.
"""
