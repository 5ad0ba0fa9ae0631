"""Connect MemoraDB to the assistants on this machine: ``install/`` configures them, ``hook/`` reminds them."""
