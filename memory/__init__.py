"""The memory layer: stores and recalls a language model's memories as an ordinary graph.

Start with ``operations/``, which declares the public operations, and ``schema``, which defines the data model.

- Declarations: ``operation`` and ``fields`` derive validation and schemas from a function's signature.
- Entry points: ``layer`` exposes the operations as procedures, ``memory`` and ``attribute`` as ``db.memory``. ``call``
  is the context they run in, and ``functions`` registers ``ai.embed``.
- Writes: ``storing``, ``changing`` and ``undoing``, supported by ``telling`` (inputs), ``texts`` (duplicate detection),
  ``facts`` (validity intervals) and ``writes`` (batching). ``secrets`` removes credentials from unreviewed text.
- Beliefs: ``predicates`` says which facts end each other, ``rejection`` keeps retracted claims out, ``splitting``
  takes merges apart, and ``log_tail`` reads the log for undo.
- Imports: ``adopting`` stores what other tools exported, and ``restoring`` what MemoraDB exported.
- Reads: ``finding``, ``similar``, ``context`` and ``exploring``, with the filters in ``selection``.
  ``prompts`` prepares what hooks search for.
- Provenance: ``sources`` records it, ``derivation`` walks it and caps trust, ``staleness`` finds what rests on changed
  sources, and ``explaining`` builds the answers.
- Review: ``resembling`` finds candidates, ``comparing`` guesses at contradictions and duplicates among them, and
  ``withholding`` defines the policy.
- Lifecycle: ``fading`` computes strength, and ``extracting`` chooses the sentences of a summary.
- Audit: ``question_log`` records what clients asked and were given; ``journal`` reads their changes from the log.
- ``entities`` maps the graph of MCP's reference memory server to memories.
- ``recall/`` holds the ranking, which ``stages`` describes for EXPLAIN; ``embed/`` computes vectors.
"""

if __name__ != "memoradb.memory":
    raise ImportError("memory/ is the package memoradb.memory: write `import memoradb.memory`")
