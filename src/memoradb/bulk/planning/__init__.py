"""Make a plan, and nothing else. Start with ``planner``; for a database, with ``declared``.

``links`` applies the options to ``drafts`` of the headers. ``recognition`` finds the tables of relationships, and
``proposals`` the foreign keys by their ``evidence``. Both look at the values through ``references``.
"""
