"""Text embeddings.

- Embedders: ``embedder`` defines the protocol and adapts a user's function to it. ``hashed`` is the lexical one behind
  ``ai.embed``. ``models`` loads a chosen model, which ``bert`` runs or ``endpoint`` asks for over HTTP.
  ``saved_settings`` reads the length and prompts of a local one.
- Memories: ``upkeep`` embeds them in the background, in the order of ``backlog``. ``index`` defines their vector index.
- Questions: ``questions`` embeds them within a time limit, and ``scale`` makes the cosines of all models comparable.
- Any other text: ``statements`` embeds it for ``ai.embedding``. ``patience`` decides how long to wait for a service.
- A store's own model: ``choice`` records it, and ``switching`` replaces one with another.
  ``imposed`` chooses that of a server in each of its databases.
"""
