"""The memory layer: stores and recalls a language model's memories as an ordinary graph.

Start with ``operations/``, which declares the public operations, and ``schema``, which defines the data model.

Each line below imports only from those after it; ``pyproject.toml`` has the exact order.

- Entry points: ``layer`` exposes the operations as procedures, ``memory`` and ``attribute`` as ``db.memory``.
  ``functions`` registers ``ai.embed`` and ``ai.embedding``.
  ``disclosure`` keeps memories and secrets out of the schema's examples.
- ``operations/`` declares what users and models can call, and ``selection`` the filters that they share.
- ``sync/`` merges what other stores have said.
- ``distilling/`` lets a language model turn sessions into facts.
- ``recipes/`` declares the texts for a model. ``reminding/`` has the sources of a hook's, and ``transfer/`` imports.
- ``retention/`` deletes old memories, and ``erasing/`` removes some for good. ``topics/`` finds what they are about.
- ``editing/`` corrects, merges and forgets memories; ``history/`` reads their changes from the log, and undoes them.
- ``upgrades/`` brings what earlier releases stored up to date, when ``upgrading`` finds that it is needed.
- ``storing/`` stores new ones.
- ``search/`` has the reads that give results. All reads go through ``selecting/`` and ``ranking/``, and a text also
  through ``packing/`` and ``writing/``. ``threads/`` ranks conversations, and ``correcting/`` finds corrections.
- ``provenance/`` knows their sources, ``conflicts/`` compares their wording, and ``embed/`` computes their vectors.
- ``graph/`` holds facts, names, projects and metadata, and batches writes.
- Declarations: ``operation`` and ``fields`` derive validation and schemas from a function's signature, and ``call``
  is the context that an operation runs in. ``state`` has what calls share, and ``ids`` makes their ids.
  ``outputs`` has the result classes that lower layers build, and ``response`` what a read tells beside its result.
  ``result_columns`` turns an operation's results into the columns of its procedure.
- ``activity/`` records what clients asked, and ``local_time`` has the store's time zone.
- ``text/`` normalises texts, finds dates and masks secrets. ``model_server`` reaches language models and embedders.
- ``cache`` keeps what was computed from properties until one of them is overwritten, and ``cache_size`` measures
  caches. ``memo`` keeps what was computed from texts. ``planning`` declares the graph for which statements are planned.

``model/`` holds the rules that cut across all of them: a memory's fields, its status, who sees it and how it changes.
"""

if __name__ != "memoradb.memory":
    raise ImportError("memory/ is the package memoradb.memory: write `import memoradb.memory`")
