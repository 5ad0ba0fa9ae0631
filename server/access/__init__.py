"""Who a client is, and what it may do. Start with ``authority``, which turns a credential into rights.

- ``tokens`` has the tokens of a data directory and of the settings, and ``provider`` verifies those of an identity
  provider. ``owner_token`` is the credential of a server that was given none.
- ``token_file`` reads a token for a server or its clients.
- ``administration`` runs statements about users, roles and tokens. ``dropped_rights`` ends those of a dropped database.
"""
