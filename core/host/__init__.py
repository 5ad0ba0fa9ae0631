"""The machine that MemoraDB runs on, and the person who works there.

- ``own_store`` is the default data directory, and ``hook_folder`` what the hook notes beside a store.
- ``repository`` finds a folder's git project and branch. ``git`` runs git, and ``git_history`` reads what a branch has
  and has reverted.
- ``local_paths`` reads editors' addresses and compares folders. ``folders`` tells which are projects, and
  ``capture_scope`` in which sessions are captured.
- ``person`` knows the user's name, ``machine`` the memory, cores and zone, and ``installation`` how to add an extra.
- ``model_marks`` recognises an assistant that works as a store's language model.
"""
