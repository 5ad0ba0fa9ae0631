"""Run a request that a session has admitted. Start with ``local_route``.

- ``on_loop`` runs the ``short_statements`` on the event loop, and hands the others to a worker. ``disk_waits`` waits
  for the log's sync on its behalf. ``first_runs`` lets clients wait for a new statement's first run.
- ``workers`` gives each client its share of a ``thread_pool``. ``scheduler`` makes long statements take turns, in
  ``lanes``. ``loop_thread`` runs an event loop in the background.
- ``writes`` commits a request with an id only once, ``stored_answers`` keeps its result, and ``attempts`` sends it
  again.
- ``transactions`` holds the clients' explicit transactions.
- ``streaming`` sends large results as their clients take them.
"""
