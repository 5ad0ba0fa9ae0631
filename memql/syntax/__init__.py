"""The parser and printer: MemQL text to a tree of frozen structs with source spans, and back.

Start with ``parser.parse``.

- Lexing: ``text`` validates the input, ``tokens`` splits it, ``retag``, ``contextual`` and ``variables`` resolve
  ambiguous tokens.
- Parsing: ``parser`` runs the LALR(1) ``tables``; ``lower``, ``lower_expressions`` and ``precedence`` build the nodes.
- The tree: ``ast``, ``ast_expr`` and ``ast_pattern`` define it, ``walk`` traverses it, ``printer`` and
  ``print_expressions`` format it.
- Error messages: ``diagnosis`` and ``suggest``. For editors: ``completion``.
- Without parsing: ``fingerprint`` computes plan cache keys and ``script`` splits scripts into statements.
"""
