"""Text embeddings.

``embedder`` defines the protocol and adapts a user's function to it. ``hashed`` is the built-in lexical embedder behind
``ai.embed``. ``upkeep`` embeds stored memories in the background, and ``index`` defines their vector index.
"""
