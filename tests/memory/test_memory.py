"""``db.memory`` loads each operation on first use, and a generated stub gives editors all of them."""

import inspect
import os
import subprocess
import sys
from pathlib import Path

from memoradb.memory import memory, results
from memoradb.memory.memory import OPERATIONS, Memory

STUB = """\
# Generated from memory.py by `make generate`.

from collections.abc import Callable, Mapping
from typing import Any, Final

from .operation import Operation, Operations
{imports}

class Memory:
    \"\"\"{docstring}\"\"\"

{methods}

    def __init__(self, execute: Callable[[str, Mapping[str, Any]], Any]) -> None: ...
    def run(self, operation: Operation[..., Any], given: Mapping[str, Any]) -> Any: ...

OPERATIONS: Final[Operations]
"""
LOADED = """
import sys, memoradb
memoradb.open().memory.recall("tea")
print(*(name.rpartition(".")[2] for name in sys.modules if name.startswith("memoradb.memory.operations.")))
"""


def check_stub(module, stub):
    path = Path(module.__file__).with_suffix(".pyi")
    if os.environ.get("MEMORADB_REWRITE_GOLDEN"):
        path.write_text(stub, "utf-8")
    assert path.read_text("utf-8") == stub, "run `make generate`"


def test_the_stub_has_every_operation():
    methods = {name: getattr(Memory, name).method for name in OPERATIONS.modules}
    modules = OPERATIONS.modules
    imports = [f"from .operations import {module} as _{module}" for module in sorted(set(modules.values()))]
    lines = [f"    {name} = _{modules[method]}.{method}" for name, method in methods.items()]
    check_stub(memory, STUB.format(imports="\n".join(imports), docstring=Memory.__doc__, methods="\n".join(lines)))


def test_the_stub_has_every_class_of_results():
    classes = [kind for kind in vars(results).values() if hasattr(kind, "__struct_fields__")]
    places = sorted((kind.__module__.removeprefix("memoradb.memory"), kind.__name__) for kind in classes)
    imports = "".join(f"from {module} import {name} as {name}\n" for module, name in places)
    check_stub(results, f"# Generated from results.py by `make generate`.\n\n{imports}")


def test_a_recall_loads_no_other_module_of_operations():
    assert subprocess.check_output([sys.executable, "-c", LOADED], text=True).split() == ["recall"]


def test_introspection_sees_every_operation():
    assert {operation.method for operation in OPERATIONS.values()} <= set(dir(Memory))
    assert Memory.store_all is OPERATIONS["storeAll"]
    assert "question" in inspect.signature(Memory(print).recall).parameters
