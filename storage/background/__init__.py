"""Background work: the jobs of an open database, and the record of their failures.

- ``supervisor`` has the jobs of one database, tells their state, and stops them when it closes.
- ``job`` runs one job's steps when they are due, in a thread that exists only then, and retries after a failure.
- ``timer`` is the one thread of the process that waits for jobs that are due later.
- ``failures`` is what the log, the metrics, the health routes and ``doctor`` show.
"""
