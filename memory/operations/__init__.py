"""Declarations of the public operations, grouped into ``store``, ``recall``, ``change``, ``browse`` and ``embedding``.

Their docstrings and parameter descriptions are shown to users and models. To add an operation, decorate a function with
``@operation``, list it in ``memory.OPERATIONS``, name its tool in ``server.mcp.catalogue``, and run ``make generate``.
"""
