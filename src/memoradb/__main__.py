"""The entry point of ``memoradb`` and ``python -m memoradb``."""

import sys


def main() -> None:
    """Run the command line. The hook runs before each prompt of an assistant, so it does not wait for click to load."""
    if sys.argv[1:3] == ["memory", "hook"] and not {"-h", "--help"}.intersection(sys.argv):
        from memoradb.assistants.hook.command import main as run
    else:
        from memoradb.cli.main import main as run
    run()


if __name__ == "__main__":
    main()
