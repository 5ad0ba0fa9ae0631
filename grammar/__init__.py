"""The MemQL grammar, as data files that ``memql.syntax`` and the tests read.

``memql.lark`` is the LALR(1) grammar and ``keywords.txt`` lists the keywords. ``examples`` holds valid and invalid
statements. The build writes the parser tables to ``tables``.
"""

if __name__ != "memoradb.grammar":
    raise ImportError("grammar/ is the package memoradb.grammar: write `import memoradb.grammar`")
