"""The memory layer: stores and recalls a language model's memories as an ordinary graph.

Start with ``operations/``, which declares the public operations, and ``schema``, which defines the data model.

- Declarations: ``operation`` and ``fields`` derive validation and schemas from a function's signature.
- Entry points: ``layer`` exposes the operations as procedures, ``memory`` and ``attribute`` as ``db.memory``. ``call``
  is the context they run in, and ``functions`` registers ``ai.embed``.
- Storing: ``storing``, supported by ``telling`` (inputs), ``texts`` (duplicate detection) and ``writes`` (batching).
  ``secrets`` removes credentials from unreviewed text.
- Chats: ``messages`` reads their shapes, ``redacting`` masks them, and ``adding`` stores each message once.
- Facts: ``facts`` derives validity intervals and conflicts, and ``predicates`` says which facts end each other.
  ``names`` says which names stand for one entity.
- Correction: ``changing``, ``splitting``, and ``undoing``, which reads the log through ``log_tail``. ``rejection``
  keeps retracted and corrected claims from being learned again.
- Imports: ``adopting`` stores what other tools exported, and ``restoring`` what MemoraDB exported.
- Reads: ``finding``, ``similar``, ``context`` and ``exploring``, with the filters in ``selection``.
  ``projects`` resolves the names of projects, and ``reminding/`` chooses what hooks offer unasked.
  ``outdating`` guesses which of two results takes the place of the other.
- Provenance: ``sources`` records it, ``derivation`` walks it and caps trust, ``staleness`` finds what rests on changed
  sources, and ``explaining`` builds the answers.
- Review: ``resembling`` finds candidates, ``comparing`` guesses at contradictions and duplicates among them, and
  ``withholding`` defines the policy. ``hiding`` withholds what a person does not want kept, and ``details`` finds
  its numbers and addresses in other texts.
- ``secrets`` masks credentials in the inputs of every write.
- Lifecycle: ``fading`` computes strength, and ``extracting`` chooses the sentences of a summary.
- Audit: ``question_log`` records what clients asked and were given; ``journal`` reads their changes from the log.
- ``distilling/`` lets a language model turn sessions into facts. ``model_server`` reaches it and embedders.
- ``entities`` maps the graph of MCP's reference memory server to memories.
- ``recall/`` holds the ranking, which ``stages`` describes for EXPLAIN; ``embed/`` computes vectors.

Reads never write, so ``status`` alone does not say whether a memory holds. A read must also leave out those whose
``valid_to`` has passed and stale summaries, and must give models nothing ``withheld``. ``selection.conditions`` does
this for statements, and ``recall.filters`` for the ranking.
"""

if __name__ != "memoradb.memory":
    raise ImportError("memory/ is the package memoradb.memory: write `import memoradb.memory`")
