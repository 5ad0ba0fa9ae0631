"""The HTTP API, as Tornado handlers. The routes are listed in ``server.app``.

Start with ``query``. The other endpoints are in ``transactions``, ``changes``, ``memory``, ``items`` and ``admin``;
``home`` is the page at ``/``, and ``window``, ``window_store`` and ``window_import`` serve the web UI.
``sign_in`` and ``window_sessions`` let a browser in, and ``window_account`` tells it who and where it is.
All derive from the handler in ``base``; ``short_query`` answers short statements without one.
``errors`` encodes failures. ``console`` and ``console_results`` serve the window's console. ``cluster`` operates a
cluster, and ``backup`` the server's backup. ``openapi`` describes all routes, with the bodies in ``shapes``.
"""
