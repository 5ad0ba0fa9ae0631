"""The commands by section, each with a summary that fits one line of 80 columns.

``--help`` lists the first section, and ``--help-all`` every one.
"""

from typing import Final

SECTIONS: Final = {
    "Everyday": {
        "query": "Run one MemQL statement and print its rows.",
        "shell": "Run MemQL statements interactively.",
        "import": "Load tables or a graph from files.",
        "serve": "Serve a database over HTTP, the wire protocol, Bolt and MCP.",
        "install": "Connect your AI assistants to MemoraDB.",
        "memory": "Store, recall, correct, remove and import memories.",
        "window": "Open the web UI to browse and correct memories.",
        "doctor": "Check that your assistants can reach their memory.",
        "sync": "Sync memories between your machines.",
        "backup": "Back up a store, even while it is in use.",
    },
    "Graphs and tables": {
        "export": "Write the graph to files.",
        "tables": "Describe Parquet files as a graph.",
        "sample": "Load a sample graph or sample memories.",
    },
    "Servers": {
        "mcp": "Serve MCP over standard input and output.",
        "token": "Manage the tokens that clients present.",
        "config": "Show the settings that `serve` would use.",
        "cluster": "Run one database on several machines.",
        "servers": "Show and drain the servers that share a store.",
    },
    "Maintenance": {
        "status": "Show which process has a store open.",
        "stop": "Stop MCP servers, hooks and web UIs before an upgrade.",
        "restore": "Restore a backup into a new directory.",
        "check": "Verify a database's files, or salvage a damaged one.",
        "encrypt": "Encrypt a store.",
        "rekey": "Change the key of an encrypted store.",
    },
    "Other": {
        "completion": "Set up the Tab key for bash, zsh or fish.",
        "version": "Print the version and the optional libraries.",
        "calibrate": "Measure the optimizer's costs on this machine.",
        "fuzz": "Test the database with generated graphs and queries.",
    },
}

MEMORY_SECTIONS: Final = {
    "Everyday": {
        "store": "Store a text as a memory.",
        "recall": "Find the memories that answer a question.",
        "list": "List the newest memories.",
        "show": "Read one memory.",
        "correct": "Change a memory's text or fields.",
        "remove": "Remove memories that are outdated, wrong or unwanted.",
        "undo": "Undo one change.",
        "review": "Decide on conflicts and proposals.",
        "import": "Import sessions, chats, mail and notes.",
        "export": "Write memories as JSON Lines or Markdown.",
    },
    "Store more": {
        "add": "Store the messages of a chat.",
        "store-all": "Store several texts in one transaction.",
        "summarise": "Propose a summary of a session or topic.",
    },
    "Sources": {
        "sources": "List what was imported.",
        "read-source": "Read the memories of one source.",
        "remove-source": "Remove the memories of one source.",
    },
    "Browse": {
        "inspect": "Read a memory with its conversation and neighbours.",
        "browse": "Page through the memories of all spaces.",
        "timeline": "List memories by day and session.",
        "similar": "Find memories like a text or another memory.",
        "facts": "List the facts that are true now or at a given time.",
        "topics": "List the topics: people, things and subjects.",
        "topic": "Read what is known and was said about a topic.",
        "concepts": "Find the memories about some topics.",
        "explore": "List the relationships around a topic.",
        "statistics": "Count what is stored.",
    },
    "What assistants get": {
        "briefing": "Show what an assistant is told when a session starts.",
        "context": "Assemble the memories for a task into one text.",
        "activity": "List who stored, changed and asked what.",
        "questions": "List the searches in the query log, with their results.",
        "ask-again": "Repeat a search from the query log.",
        "recipients": "List the assistants that were given a memory.",
        "record-questions": "Turn the query log off or on.",
        "hook": "Brief and remind an assistant; `install` sets it up.",
    },
    "Tidy up": {
        "edit": "Edit memories as Markdown.",
        "merge": "Merge memories into the first one.",
        "split": "Separate what was merged into a memory.",
        "join-names": "Make two names stand for one topic.",
        "split-name": "Give a name its own topic again.",
        "declare": "Say whether a predicate has one value at a time.",
    },
    "Retention": {
        "pin": "Include memories in every briefing and context.",
        "lock": "Protect memories from changes.",
        "hold": "Keep memories from expiring and fading.",
        "expire": "Set when memories stop being recalled.",
        "lifecycle": "Show a memory's strength, hold and expiry.",
        "retention": "List the rules that delete old memories.",
        "set-retention": "Delete memories after some days.",
        "apply-retention": "Delete what those rules select now.",
        "erase": "Permanently erase a selection of memories.",
    },
    "History and undo": {
        "history": "List how a memory changed.",
        "revive": "Bring removed or replaced memories back into use.",
        "undo-session": "Undo what a session stored.",
        "undo-since": "Undo a client's changes from a transaction on.",
        "undo-span": "Undo all changes in a span of time.",
        "repeats": "Count the messages that repeat what a change took back.",
    },
    "Approve": {
        "approve": "Keep a waiting memory, and correct it if needed.",
        "decide": "Decide one case of the review.",
        "keep-all": "Keep all memories that were new at a review.",
        "policy": "Show which new memories need approval.",
        "set-policy": "Choose which new memories need approval.",
    },
    "Evidence": {
        "why": "List what a memory is based on.",
        "impact": "List what is based on a memory.",
        "stale": "List decisions whose evidence has changed.",
        "mark-checked": "Mark stale memories as still valid.",
    },
    "Projects and spaces": {
        "projects": "List the projects.",
        "move": "Move memories to a project, or out of one.",
        "merge-projects": "Make projects part of another.",
        "rename-project": "Rename a project.",
        "share": "Copy memories into another space.",
    },
    "Models": {
        "reembed": "Choose a model to recall by meaning too.",
        "model": "Choose a language model that distils sessions.",
        "learn": "Give an assistant your next prompts, to learn rules.",
        "distil": "Distil all sessions now.",
        "distilling": "Report on the language model's work.",
        "undo-run": "Undo runs of the language model.",
    },
}

OPERATION_OF: Final = {"list": "recent", "show": "get", "correct": "update"}
"""The operation behind each command that people know by another word. Its own name is an unlisted command."""

MEMORY_ALIASES: Final = {"remember": "store", "search": "recall", "find": "recall", "stats": "statistics"}
_SHORTENED: Final = ("store", "recall", "list", "show", "correct", "remove", "forget", "undo", "briefing")
ALIASES: Final = {
    "add": "memory store",
    **{name: f"memory {name}" for name in _SHORTENED},
    **{alias: f"memory {name}" for alias, name in MEMORY_ALIASES.items()},
}

_HOW_TO_DELETE: Final = "To delete a memory, run `memoradb memory remove ID`. `memoradb memory list` shows the ids."
ADVICE: Final = {
    **dict.fromkeys(("delete", "rm", "del"), _HOW_TO_DELETE),
    "uninstall": "To disconnect your assistants, run `memoradb install --remove`. Your memories are kept.",
    "rules": "To list this project's rules, run `memoradb memory briefing --rules`.",
}
"""Hints for words that users try as commands, where the most similar command name would mislead."""

EVERYDAY_OPTIONS: Final = {
    "store": ("type", "about", "at", "pinned", "project", "supersedes"),
    "recall": ("limit", "project", "since", "until", "space", "form"),
    "list": ("limit", "project", "since", "until", "space", "form"),
    "show": ("form",),
    "correct": ("mode", "type", "about", "pinned", "reason"),
    "remove": ("why", "reason", "yes"),
    "undo": ("reason",),
    "review": ("limit", "ask"),
    "import": ("assistants", "dry_run", "again", "erased", "space", "project", "me", "dates", "encoding"),
    "export": ("form", "force", "spaces"),
}
"""The options that ``--help`` shows for each everyday command of ``memory``, besides ``--data``."""

MEMORY_EVERYDAY: Final = ("store", "recall", "context", "recent", "get", "update", "forget", "undo")
"""The short, much used commands, which must start quickly."""
