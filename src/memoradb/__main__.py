"""The entry point of ``memoradb`` and ``python -m memoradb``."""

import io
import os
import sys


def _limit_threads() -> None:
    """Default to one BLAS thread, before NumPy loads. A second made searches thirty times slower on a busy machine."""
    if not os.environ.get("OMP_NUM_THREADS"):  # the libraries' own variables would override it
        for name in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "MKL_NUM_THREADS", "VECLIB_MAXIMUM_THREADS"):
            os.environ[name] = os.environ.get(name) or "1"


def _use_utf8() -> None:
    """Read and write UTF-8. On Windows, pipes and files default to a code page that lacks most characters."""
    if isinstance(sys.stdin, io.TextIOWrapper):
        sys.stdin.reconfigure(encoding="utf-8", errors=sys.stdin.errors)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            # A file's name may be no valid text. Translated line ends would change the texts in CSV.
            stream.reconfigure(encoding="utf-8", errors="backslashreplace", newline="\n")


def _spare_collections() -> None:
    """Collect no garbage at exit, nor in a short command, which creates little but modules. That took a sixth of it."""
    import atexit
    import gc

    from memoradb.cli.contents import MEMORY_ALIASES, MEMORY_EVERYDAY, OPERATION_OF

    word = sys.argv[2] if len(sys.argv) > 2 and sys.argv[1] == "memory" else ""
    if (MEMORY_ALIASES | OPERATION_OF).get(word, word) in MEMORY_EVERYDAY:
        gc.disable()
    atexit.register(gc.freeze)  # Python collects at exit even if the collector is disabled


def main() -> None:
    """Run the command line. The hook runs before each prompt of an assistant, so it does not wait for click to load."""
    _limit_threads()
    if sys.argv[1:3] == ["memory", "hook"] and not {"-h", "--help"}.intersection(sys.argv):
        from memoradb.assistants.hook.command import main as run
    else:
        from memoradb.core.tuning import allow_tuning

        _use_utf8()
        allow_tuning()
        _spare_collections()
        from memoradb.cli.main import main as run
    run()


if __name__ == "__main__":
    main()
