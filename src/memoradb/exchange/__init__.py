"""Move memories in and out: imports from other tools, exports, and editing as Markdown."""
