"""Users, roles and tokens. Start with ``catalogue``, which stores them and works out their rights.

``statements`` runs what ``syntax/administration.py`` has parsed, and ``changes`` is the procedure that commits it.
``secrets`` makes and checks passwords and tokens.
"""
