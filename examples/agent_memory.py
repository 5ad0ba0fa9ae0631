"""A memory for an agent: store what is said, recall what matters, correct what was wrong. Kept in ./agent-memory.

python examples/agent_memory.py
"""

import memoradb


def main() -> None:
    """Store a few memories, supersede one and recall it."""
    with memoradb.open("agent-memory") as database:
        memory = database.memory
        memory.store("Ada prefers green tea", about=["Ada"], concepts=["drinks"])
        flight = memory.store("Ada's flight to Lima leaves on Monday", about=["Ada"], concepts=["travel"])
        memory.store("Bo feeds the cat while Ada is away", about=["Bo"], concepts=["home"])
        memory.store("Ada's flight to Lima leaves on Tuesday", about=["Ada"], concepts=["travel"], supersedes=flight.id)
        for found in memory.recall("When does the flight to Lima leave?", limit=2):
            print(f"({found.why}) {found.content}")


if __name__ == "__main__":
    main()
