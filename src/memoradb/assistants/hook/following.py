"""The user's consent to following the assistants' own files, and the reading of those that have changed.

The consent is a file beside the watch list, and only ``memoradb install`` writes it.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from pathlib import Path

import msgspec

import memoradb
from memoradb.clients.declaration import Kept
from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.host.capture_scope import Scope
from memoradb.exchange.report import Report
from memoradb.memory.transfer.assistant_homes import VARIABLES, Homes
from memoradb.server.access.token_file import token_in_environment
from memoradb.server.client.assistant import Remote
from memoradb.server.client.releases import check_server

from .watching import stamp, stamps_in, watch_list


class Consent(msgspec.Struct):
    """Where the files go, and from which folders."""

    store: str
    remote: Remote | None
    space: str
    scope: Scope
    variables: dict[str, str] = msgspec.field(default_factory=lambda: {n: os.environ.get(n, "") for n in VARIABLES})
    """Where the assistants' folders are. One client does not pass on the variable of another."""
    kept: list[Kept] = []
    """The further files that were declared when the user agreed. Release 0.4.0 had none."""

    @property
    def listed(self) -> str:
        """The path of its watch list."""
        return watch_list(self.store, self.remote.url if self.remote else "", self.space)

    @property
    def is_given(self) -> bool:
        """Whether the user has agreed for this store and space."""
        return os.path.exists(_consent_beside(self.listed))

    def give(self, is_renewal: bool = False) -> None:
        """Record it. All files count as changed, since other folders may be chosen now.

        A renewal, for which the user is not asked, gains no files.
        """
        if not is_renewal:
            self.kept = Homes.here().imported()
        elif earlier := _read_consent(self.listed):
            self.kept = earlier.kept
        _write(_consent_beside(self.listed), msgspec.json.encode(self, enc_hook=str))
        known = dict.fromkeys((*stamps_in(self.listed), str(next(iter(Homes.here())))), "unread")
        _write_stamps(self.listed, known)

    def withdraw(self) -> None:
        """Stop following. What was read stays."""
        _forget(self.listed)


def withdraw_others(kept: Iterable[Consent]) -> bool:
    """Stop following, for every store and space but those of some consents. Return whether there was another."""
    others = {*map(Path, _watch_lists())} - {Path(consent.listed) for consent in kept}
    for listed in others:
        _forget(str(listed))
    return bool(others)


def followed_scopes() -> list[Scope]:
    """Return the folders of each consent."""
    return [consent.scope for listed in _watch_lists() if (consent := _read_consent(listed))]


def _watch_lists() -> list[str]:
    return [str(path.with_suffix("")) for path in Path(watch_list("", "", "")).parent.glob("*.json")]


def follow(listed: str) -> Report:
    """Read the files that have changed since a watch list was written, and write it anew."""
    from memoradb.exchange.following import deleted_before, read_changed
    from memoradb.exchange.formats.documents import Reading
    from memoradb.memory.transfer.instruction_files import files_read_with

    if (consent := _read_consent(listed)) is None:
        _forget(listed)
        return Report()
    os.environ.update({name: at for name, at in consent.variables.items() if os.environ.get(name, "") != at})
    homes, before = Homes.here(consent.kept), stamps_in(listed)
    # Stamps come before listing and reading, so that what is written meanwhile counts as a change.
    now = {str(place): stamp(str(place)) for place in homes.watched_places()}
    files, changed = set[str](), set[str]()
    for file in homes.files():
        real = os.path.realpath(file)
        now[str(file)] = now[real] = stamp(real)
        for path in files_read_with(real):
            files.add(path)
            if now.setdefault(path, stamp(path)) != before.get(path):
                changed.add(real)
    gone = {path for path in before.keys() - files if path.endswith(".md") and before[path] not in ("", now.get(path))}
    reading = Reading(space=consent.space or None, has_folder=consent.scope.has)
    if changed or gone:
        remote = consent.remote
        with remote.connect(token_in_environment()) if remote else memoradb.open(consent.store) as database:
            if remote:
                check_server(database)
            if remote is None:  # a server may have such files from another machine
                gone |= deleted_before(database, homes, reading.space)
            read_changed(database, reading, homes, changed, gone)
    _write_stamps(listed, now)
    return reading.report


def _read_consent(listed: str) -> Consent | None:
    try:
        content = Path(_consent_beside(listed)).read_bytes()
        return msgspec.json.decode(content, type=Consent, dec_hook=lambda _, path: Path(path))
    except FileNotFoundError, msgspec.DecodeError:
        return None


def _consent_beside(listed: str) -> str:
    return f"{listed}.json"


def _forget(listed: str) -> None:
    for path in (_consent_beside(listed), listed):
        Path(path).unlink(missing_ok=True)


def _write_stamps(listed: str, stamps: dict[str, str]) -> None:
    _write(listed, os.fsencode("\0".join(f"{path}\0{known}" for path, known in stamps.items())))


def _write(path: str, content: bytes) -> None:
    folder = Path(path).parent
    for directory in (folder.parent, folder):
        directory.mkdir(0o700, parents=True, exist_ok=True)
    with AtomicWrite(path) as file:
        file.write(content)
