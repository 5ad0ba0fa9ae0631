"""Whether MemoraDB may tune the interpreter: its garbage collector, its switch interval and its arenas.

These settings affect a whole process. MemoraDB's own commands allow tuning when they start; any other program that
imports MemoraDB keeps its settings.
"""

_is_allowed = False


def allow_tuning() -> None:
    """Declare that this process runs nothing but MemoraDB. Call it before opening a database."""
    global _is_allowed
    _is_allowed = True


def is_tuning_allowed() -> bool:
    """Return whether ``allow_tuning`` was called."""
    return _is_allowed
