"""A program that fails, with the reason, unless its environment leads to the key of an encrypted store.

A server that ``doctor`` starts does not show that: it needs no key while another process holds the store.
"""

import sys

from memoradb.core.errors import MemoraDBError
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.key_slots import unlock

if __name__ == "__main__":
    try:
        unlock(RealVfs(), sys.argv[1], None, is_new=False)
    except MemoraDBError as error:
        sys.stdout.buffer.write(f"{error.message} {error.hint or ''}".encode(errors="replace"))
        sys.exit(1)
