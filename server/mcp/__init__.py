"""The Model Context Protocol server, built on the official SDK.

Start with ``catalogue``, which lists the tools, resources and prompt; ``core_tools`` has the small set. ``app``
registers them with the SDK, and ``http`` serves that through Tornado. ``folders`` finds where the client works.
``calls`` runs tools, ``resources`` reads resources, and ``replies`` limits and escapes the output.
``forms`` lists optional arguments so that a placeholder does no harm, and ``arguments`` reads them.
``server_memory`` offers the reference memory server's tools instead, and ``memory_file`` imports its data.

For stdio, ``memoradb mcp`` forwards messages to the process that has the store open. ``relay`` is the state of the
forwarding side, and ``stream`` is the serving side. With ``--url``, those are ``remote`` and ``assistant``.

``lines`` applies the bounds on traffic to stdio, and ``large`` keeps large messages off the loop.
"""
