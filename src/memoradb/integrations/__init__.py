"""Stores for agent frameworks. Each needs the extra of the same name.

- ``cognee``: Cognee's graph store. Its statements (``cognee_graph``) and statistics (``cognee_metrics``) need no extra.
- ``graphiti``: Graphiti's ``GraphDriver``.
- ``langgraph``: LangGraph's ``BaseStore``.
"""
