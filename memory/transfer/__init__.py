"""Memories from and for other stores.

- ``importing`` stores what other tools exported, and ``restoring`` what MemoraDB exported.
- ``reference_graph`` maps the graph of MCP's reference memory server to memories.
"""
