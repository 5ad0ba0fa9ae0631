"""Values, columns, errors and utilities that all other packages share.

Start with ``values`` (the Python types of MemQL values) and ``semantics`` (how they compare).

- Scalar operations: ``semantics``, ``arithmetic`` and ``coercion`` are the reference that vectorised kernels must agree
  with. ``property_type`` describes the types that a constraint can require.
- Large values: ``pieces`` and ``strings`` work in cancellable steps, ``allocation`` counts what expressions build, and
  ``patterns`` matches regular expressions.
- Value types: ``temporal`` and ``temporal_*``, ``duration`` and ``duration_columns``, ``calendar``, ``zones``,
  ``spatial``, ``vectors``.
- Columnar data: ``columns`` and ``batch`` flow between operators; ``arrays`` and ``growth`` are numpy helpers, and
  ``sparse`` has SciPy's routines for sparse rows. ``weights`` adds and multiplies the weights of rows.
  ``array_sets`` replaces numpy's set functions.
  ``name_sets`` encodes labels and keys. ``vector_columns`` holds vectors as matrices,
  and ``packed_vectors`` holds one as bytes. ``hnsw`` wraps the libraries that find near ones.
- Encoding: ``serde`` serialises columns and ``serde_values`` values, using the varints of ``codec``.
  ``text_files`` decodes the files that people supply, and ``csv_records`` parses CSV.
  ``payloads`` marks a log payload that replaces another.
- Errors: ``errors`` is the exception hierarchy, ``error_table`` has the status codes, ``spans`` points into the query
  text, and ``limits`` lists the documented limits. ``printable`` escapes control characters.
- Memory: ``cache``, ``footprint`` (size estimates), ``regions`` (arrays that files can be mapped over), ``heap`` and
  ``garbage`` (allocator and collector tuning), ``tuning`` (whether the interpreter may be tuned), ``byte_sizes``,
  ``mappings`` (the mapped files that Windows cannot remove), ``machine`` (what the system allows and reports).
- Environment: ``clock`` and ``rng`` are injectable for tests; ``lock_file`` and ``forks`` lock a data directory.
  ``atomic_write`` replaces a file all at once.
  ``clock_jumps`` tells a wrong clock from time that has passed.
  ``lazy_modules`` defers imports. ``repository`` finds a folder's git project and branch.
  ``git`` runs git, and ``git_history`` reads what a branch has and has reverted.
  ``local_paths`` reads editors' addresses and compares folders. ``own_store`` is the default data directory.
  ``keys`` reads users' keys and encrypts with them.
  ``model_marks`` recognises an assistant that works as a store's language model.
- Long work: ``cancellation`` stops it; ``pieces`` iterates and sorts in steps that can be stopped. ``builds``
  outlive the reader that starts them. ``sections`` keeps signal handlers (``signals``) and finalizers out of the steps
  that must not be interrupted, such as the holding of ``locks``.
  ``single_flight`` lets one thread do what several need. ``queueing`` serves waiting threads in order.
  ``greenlets`` makes background work yield under gevent.
- Transactions: ``retry`` reruns one after a conflict; ``origin`` is its audit metadata.
  ``caller`` says who runs it, and decides what they may do; ``spaces`` is what they may see.
"""

if __name__ != "memoradb.core":
    raise ImportError("core/ is the package memoradb.core: write `import memoradb.core`")
