"""The ``memoradb`` command line. Start with ``main``; ``contents`` lists all subcommands, and ``groups`` prints that.

Larger subcommands have their own modules: ``serve`` (with ``examples`` and ``member``), ``shell`` (with ``editor``),
``mcp`` (with ``mcp_holder``), ``cluster``, ``install``, ``window``, ``backup`` (and restore), ``sync``, ``encryption``,
``memory``, ``transfer`` (import and export), ``config``, ``tokens``, ``status``, ``calibrate`` and ``fuzz`` (with
``fuzz_watch``). They share ``options``, ``target`` (opening or connecting), ``output``, ``outline``, ``progress`` and
``ending`` (signals and shutdown). Stored text goes through ``core.text.printable`` before it is printed.
"""
