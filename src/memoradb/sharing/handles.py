"""Let all handles of one directory in a process share its engine, which closes with the last of them.

    Handle -> HandleBackend -> SharedDatabase -> Database -> LocalBackend or JoinedBackend

The inner ``Database`` is the one whose back end a takeover or a fork replaces. Transactions, feeds and restricted views
refer to their ``HandleBackend``, so a handle counts as dropped only when those are gone too.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast
from weakref import WeakValueDictionary, ref

from msgspec import structs

from memoradb.backend import ForwardingBackend, Settings
from memoradb.core.concurrency import sections
from memoradb.core.concurrency.finalizers import when_dropped
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.origin import Origin
from memoradb.core.spaces import Spaces
from memoradb.database import Database
from memoradb.memql.options import Options

if TYPE_CHECKING:
    from memoradb.local import LocalBackend
    from memoradb.memory.embed.choice import Chosen
    from memoradb.memql.changes import CommittedChanges
    from memoradb.memql.result import StatementResult

    from .joined import JoinedBackend


class Imports(NamedTuple):
    """What ``LOAD CSV`` may read."""

    directory: str
    hosts: str


class _Directory:
    """One real path. Its lock is held while its database opens or closes."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.shared: SharedDatabase | None = None
        self.is_opening = False
        """Whether the holder of the lock is opening or joining the directory."""
        reset_in_children(self)

    def _after_fork(self) -> None:
        self.lock = threading.RLock()
        self.is_opening = False


class _Directories:
    """The directories that this process has open, or is opening."""

    def __init__(self) -> None:
        self._lock = SectionLock()
        self._by_path = WeakValueDictionary[str, _Directory]()
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._lock = SectionLock()

    def at(self, path: str) -> _Directory:
        real_path = os.path.normcase(os.path.realpath(path))
        with self._lock:
            return self._by_path.setdefault(real_path, _Directory())


_directories: Final = _Directories()


class SharedDatabase:
    """An open database, and the handles that use it."""

    def __init__(self, directory: _Directory, path: str, database: Database, imports: Imports) -> None:
        self._directory, self._inode = directory, _inode(path)
        self.database, self.imports = database, imports
        self.handles: set[object] = set()
        """A token for each handle that is neither closed nor dropped."""

    def is_at(self, path: str) -> bool:
        """Return whether the path still leads to this database, which may have been deleted and created again."""
        if self._inode != _inode(path) or not os.path.exists(os.path.join(path, "memoradb.json")):
            return False
        backend = self.database.backend
        return backend.role == "joined" or backend.local().storage.keep_lock()

    def close_if_unused(self, is_dropped: bool = False) -> None:
        """Close the database unless it has a handle."""
        with sections.CRITICAL, self._directory.lock:
            if not self.handles:
                if self._directory.shared is self:
                    self._directory.shared = None
                backend = self.database.backend
                if is_dropped and not backend.role and (checkpointer := backend.local().storage.checkpointer):
                    checkpointer.is_abandoned = True
                self.database.backend.close()


def _inode(path: str) -> tuple[int, int] | None:
    try:
        found = os.stat(path)
    except OSError:
        return None
    return found.st_dev, found.st_ino


def open_handle(
    path: str, imports: Imports, settings: Settings, open_first: Callable[[], Database], check: Callable[[], None]
) -> Database:
    """Return a new handle of a directory.

    Args:
        path: the directory.
        imports: what this handle may import.
        settings: this handle's other settings.
        open_first: opens or joins the directory, if no handle has it.
        check: otherwise raises if this handle may not share it.
    """
    directory = _directories.at(path)
    with directory.lock:
        if directory.is_opening:
            raise sections.refusal("the opening of the same directory")
        database = None
        try:
            with sections.CRITICAL:  # or a finalizer could close the last other handle before the new one counts
                if (shared := directory.shared) is not None:
                    shared.close_if_unused()  # its last handle may have just been dropped, and its settings with it
                if shared is not None and shared is directory.shared and shared.is_at(path):
                    check()
                    return Handle(shared, path, imports, settings)
                directory.is_opening = True
            database = open_first()
            shared = directory.shared = SharedDatabase(directory, path, database, imports)
            return Handle(shared, path, imports, settings)
        except BaseException:  # such as Ctrl-C
            if database is not None:
                directory.shared = None
                database.close()
            raise
        finally:
            directory.is_opening = False


class Handle(Database):
    """What ``memoradb.open`` returns for a directory."""

    def __init__(self, shared: SharedDatabase, path: str, imports: Imports, settings: Settings) -> None:
        settings = structs.replace(settings, identity=shared.database._settings.identity)
        super().__init__(HandleBackend(shared, imports), path, settings)

    def _exposed(self) -> LocalBackend:
        # The engine's own threads refer to these objects, so nothing tells when the program has let go of them.
        local = super()._exposed()
        cast(HandleBackend, self.backend).finalizer.detach()
        return local


class HandleBackend(ForwardingBackend):
    """One handle's use of a shared database. It implements ``backend.Backend``."""

    reopening_hint = "Open it again with memoradb.open()."

    def __init__(self, shared: SharedDatabase, imports: Imports) -> None:
        super().__init__(shared.database)
        self._shared = shared
        self._imports = None if imports == shared.imports else imports
        """None if they are those that the shared back end applies by itself."""
        self._transactions: set[ref[Any]] = set()
        self._token = token = object()
        # The handle stops counting at once, so that the next ``open`` does not inherit its settings.
        is_last = partial(_forget, shared.handles, token)
        self.finalizer = when_dropped(self, partial(shared.close_if_unused, is_dropped=True), is_last)
        shared.handles.add(token)

    @property
    def role(self) -> str:
        return self._database.backend.role

    @property
    def chosen_models(self) -> Chosen | None:
        """The store's embedding models, if this process runs them."""
        return getattr(self._database.backend, "chosen_models", None)

    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None,
        options: Options,
        read: str | None = None,
        transaction: Any = None,
    ) -> StatementResult:
        if self._is_closed:
            raise self._closed()
        if self._imports is not None:
            options = self._with_imports(options)
        return self._database.backend.execute(query, parameters, options, read, transaction)

    def with_rights(self, options: Options) -> Options:
        if self._is_closed:
            raise self._closed()
        return self._database.backend.with_rights(self._with_imports(options))

    def _with_imports(self, options: Options) -> Options:
        """Return the options with what this handle may import, unless they name a directory themselves."""
        if self._imports is None or options.import_directory is not None:
            return options
        caller = structs.replace(options.caller, import_hosts=self._imports.hosts)
        return structs.replace(options, import_directory=self._imports.directory, caller=caller)

    def begin(
        self, isolation: str, timeout_ms: int | None, origin: Origin | None, spaces: Spaces | None = None
    ) -> tuple[Any, Any]:
        self.check_open()
        shared = self._database.backend
        if shared.role == "joined":  # a connection to the holder has its imports from the start
            backend, begun = cast("JoinedBackend", shared).begin(isolation, timeout_ms, origin, spaces, self._imports)
        else:
            backend, begun = shared.begin(isolation, timeout_ms, origin, spaces)
        self._transactions.add(ref(begun, self._transactions.discard))
        if self._is_closed:  # by another thread, which may have missed this transaction
            begun.rollback()
            raise self._closed()
        return backend, begun

    def changes(
        self,
        after: int,
        follow: bool,
        wait_ms: int,
        spaces: Spaces | None = None,
        is_closed: Callable[[], bool] = lambda: False,
    ) -> Iterator[CommittedChanges]:
        self.check_open()
        return self._database.backend.changes(after, follow, wait_ms, spaces, lambda: self._is_closed or is_closed())

    def prepare_backup(self) -> str | None:
        self.check_open()
        return self._database.backend.prepare_backup()

    def forward(self, operation: str, arguments: Mapping[str, Any]) -> Any:
        """Have the holder run an import or export; see ``JoinedBackend.forward``."""
        self.check_open()
        backend = self._database.backend
        return cast("JoinedBackend", backend).forward(operation, arguments) if backend.role else None

    def local(self) -> LocalBackend:
        return self._database.backend.local()

    def after_fork(self, database: object) -> None:
        self._transactions.clear()  # they stay with the parent; the shared database does the rest

    def close(self) -> None:
        self._is_closed = True
        try:
            if _forget(self._shared.handles, self._token):
                self._shared.close_if_unused()
        finally:
            self.finalizer.detach()
            self._end_own_work()

    def _end_own_work(self) -> None:
        for transaction in self._transactions.copy():
            if (begun := transaction()) is not None:
                begun.rollback()
        if not self.role:
            self.local().storage.history.published()  # wakes this handle's feeds


def _forget(handles: set[object], token: object) -> bool:
    """Stop counting a handle, and return whether it was the last. This takes no lock, so a finalizer may call it."""
    handles.discard(token)
    return not handles
