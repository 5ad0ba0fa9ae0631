"""What ``--help`` lists: the commands by section, each with a summary that fits one line of 80 columns."""

from typing import Final

SECTIONS: Final = {
    "Everyday": {
        "install": "Give your assistants a memory.",
        "memory": "Store, recall, correct and forget memories.",
        "window": "See and correct memories in your browser.",
        "doctor": "Check that your assistants can reach their memory.",
    },
    "Graphs and tables": {
        "import": "Load tables or a graph from files.",
        "query": "Run one statement and print its rows.",
        "shell": "Run statements interactively.",
        "export": "Write the graph to files.",
        "tables": "Describe Parquet files as a graph.",
        "sample": "Load a sample graph or sample memories.",
    },
    "Servers": {
        "serve": "Serve a database over HTTP, the wire protocol and MCP.",
        "mcp": "Serve MCP over standard input and output.",
        "token": "Manage the tokens that clients present.",
        "config": "Show the settings that `serve` would use.",
        "cluster": "Run one database on several machines.",
        "servers": "Show and drain the servers that share a store.",
    },
    "Looking after a store": {
        "status": "Show which process has a store open.",
        "stop": "End MCP servers, hooks and windows, as before an upgrade.",
        "sync": "Keep one memory on several machines.",
        "backup": "Back up a database, even while it is in use.",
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
        "store": "Remember a text.",
        "recall": "Find the memories that answer a question. Also: search.",
        "recent": "List the newest memories. Also: list.",
        "update": "Correct a memory.",
        "forget": "Stop recalling memories; this can be undone.",
        "erase": "Delete memories for good.",
        "undo": "Take back one change.",
        "review": "Decide on conflicts and proposals.",
        "import": "Import sessions, chats, mail and notes.",
        "export": "Write memories as JSON Lines or Markdown.",
    },
    "Store more": {
        "add": "Remember the messages of a chat.",
        "store-all": "Remember several texts in one transaction.",
        "summarise": "Propose a summary of a session or topic.",
    },
    "Imports": {
        "sources": "List what was imported.",
        "read-source": "Read the memories of one import.",
        "remove-source": "Take an import back.",
    },
    "Look around": {
        "get": "Read one memory. Also: show.",
        "inspect": "Read a memory with its conversation and neighbours.",
        "browse": "Page through the memories of all spaces.",
        "timeline": "List memories by day and session.",
        "similar": "Find memories like a text or another memory.",
        "facts": "List the facts that hold now or held at a time.",
        "topics": "List the topics, people and things.",
        "concepts": "Find the memories about some of those.",
        "explore": "List the relationships around one of them.",
        "statistics": "Count what is stored.",
    },
    "What assistants get": {
        "briefing": "Show what a model is told when a session starts.",
        "context": "Assemble the memories for a task into one text.",
        "activity": "List who stored, changed and asked what.",
        "questions": "List the questions, and the memories that they got.",
        "ask-again": "Show what a recorded question would get now.",
        "recipients": "List the clients that were given a memory.",
        "record-questions": "Stop or resume recording questions.",
        "hook": "Brief and remind an assistant; `install` sets it up.",
    },
    "Tidy up": {
        "edit": "Edit memories as Markdown.",
        "merge": "Merge memories into the first one.",
        "split": "Separate what was merged into a memory.",
        "join-names": "Make two names stand for one entity.",
        "split-name": "Give a name its own entity again.",
        "declare": "Say whether a predicate has one value at a time.",
    },
    "Keep or let expire": {
        "pin": "Include memories in every context.",
        "lock": "Protect memories from changes.",
        "hold": "Keep memories from expiring and fading.",
        "expire": "Set when memories stop being recalled.",
        "lifecycle": "Show a memory's strength, hold and expiry.",
    },
    "Go back": {
        "history": "List how a memory changed.",
        "revive": "Make forgotten or ended memories current again.",
        "undo-session": "Take back what a session stored.",
        "undo-since": "Take back a client's changes from a transaction on.",
        "undo-span": "Take back all changes in a span of time.",
    },
    "Approve": {
        "approve": "Keep a waiting memory, and correct it if needed.",
        "decide": "Decide one case of the review.",
        "keep-all": "Keep all memories that were new at a review.",
        "policy": "Show which new memories need approval.",
        "set-policy": "Choose which new memories need approval.",
    },
    "Sources and decisions": {
        "why": "List what a memory rests on.",
        "impact": "List what rests on a memory.",
        "stale": "List decisions whose sources have changed.",
        "mark-checked": "Record that stale memories still hold.",
    },
    "Projects and spaces": {
        "projects": "List the projects.",
        "move": "Move memories to a project, or out of one.",
        "rename-project": "Rename a project.",
        "share": "Copy memories into another space.",
    },
    "Models": {
        "reembed": "Choose a model to recall by meaning too.",
        "model": "Choose a language model that distils sessions.",
        "distil": "Distil all sessions now.",
        "distilling": "Report on the language model's work.",
        "undo-run": "Take back runs of the language model.",
    },
}

MEMORY_ALIASES: Final = {
    "remember": "store",
    "search": "recall",
    "find": "recall",
    "list": "recent",
    "show": "get",
    "correct": "update",
    "stats": "statistics",
}
_SHORTENED: Final = {"add": "store"} | {name: name for name in ("store", "recall", "forget", "undo", "briefing")}
ALIASES: Final = {alias: f"memory {name}" for alias, name in (MEMORY_ALIASES | _SHORTENED).items()}

MEMORY_EVERYDAY: Final = {
    "store": "store",
    "recall": "recall",
    "context": "recall",
    "recent": "browse",
    "get": "inspecting",
    "update": "change",
    "forget": "change",
    "undo": "change",
}
"""The module in ``memory.operations`` of each short, much used command, which imports no other operations."""
