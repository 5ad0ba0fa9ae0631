"""Erase memories with all that came of them. ``db.erase`` does the erasing; this package decides what goes.

- ``versions`` reads every version of the memory graph, including deleted nodes, and ``past`` searches them.
- ``selecting`` applies the conditions, and ``choosing`` adds the nodes derived from the selected ones.
- ``items`` has the rules for the items of the LangGraph store.
- ``waiting`` adds the prompts that the hook has not captured yet, and marks the turns that are still running.
- ``leftovers`` finds what stays although it has the name or the text.
- ``removing`` erases them, and repairs the nodes that stay.

The hash of each log record remains. It tells nothing about a record that had a salt, but for one from before directory
format 3 it could confirm an exact guess at the whole transaction. A memory that rests on a corrected one keeps a short
hash of that correction. An older export that is imported afterwards does not bring back erased memories or their names,
but does add its projects, predicates and titles.
"""
