"""Bulk import and export. ``imports`` and ``exports`` have the methods of ``Database``.

An import is a pipeline: read, plan, map, load. docs/design/import.md follows one through it. ``inputs`` opens
what the ``import_options`` name, ``running`` loads it, and ``hints`` writes the arguments that messages name. The
folders are layers, and each may import only those below it:

    open_tables    describe and export the tables that other engines query
    export         write the graph to files
    loading        commit parts or a difference, and record what each source has made
    sources        combine readers and plans into parts; the formats that hold whole graphs
    planning       make a plan from options, guesses or declared keys
    mapping        the plan, and applying it to columns
    readers        turn a file or a database into batches of typed columns
    files          find, open and recognise files
    values         types, parsers and ids
"""
