"""Background work: the jobs of an open database, and the record of their failures.

- ``supervisor`` has the jobs of one database, tells their state, and stops them when it closes.
- ``job`` runs one job's steps when they are due, in a thread that exists only then, and retries after a failure.
- ``timer`` is the one thread of the process that waits for jobs that are due later.
- ``failures`` is what the log, the metrics, the health routes and ``doctor`` show.

An idle database has no thread for its jobs. One on disk keeps two others, which wait for processes that want to join it
and watch its lock. A forked child runs no job of a database that has files.

Closing finishes a pending purge, cancels index builds, and waits for each job that writes files. It does not wait for a
model or a network. Such a job writes only in transactions or in ``Supervisor.writing``, and both refuse once the
directory is unlocked.
"""
