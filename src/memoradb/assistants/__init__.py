"""Connect MemoraDB to assistants: ``install/`` configures them, ``hook/`` reminds them, ``doctor`` checks both."""
