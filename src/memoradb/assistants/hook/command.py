"""The hook's own process. It delays every prompt, so it avoids even ``typing``, ``json`` and ``re``."""

import _thread
import os
import sys
import time

from memoradb.core.host.hook_folder import CLOSED, LATE, UNSTARTED, HookFolder
from memoradb.core.host.model_marks import VARIABLE
from memoradb.core.host.own_store import directory, is_switched_off, remote_store
from memoradb.core.version import __version__
from memoradb.server.hook import (
    DELIVERY_MS,
    ENVIRONMENT,
    FAILURE_SIGNS,
    FAULT,
    HOME,
    NOTHING_SAID,
    OPTIONS,
    PRINT,
    PROCESS,
    QUIET,
    RECEIPT,
    REMOTE,
    SAID,
    SENDS_RECEIPT,
    SENT,
    SPACES,
    STORE,
    UNABLE,
    WRITE,
)
from memoradb.server.hook.environment import capture_environment
from memoradb.server.hook.open_turns import client_process, drop_turn, end_broken_turns
from memoradb.sharing.quick_client import Receipt, has_other_version, knock

from .watching import FOLLOW, RETRY_SECONDS, claim_change, watch_list

TYPE_CHECKING = False
if TYPE_CHECKING:
    from subprocess import Popen

ANSWER_SECONDS = 1.2
"""How long to wait for the holder. Claude Code allows 1.5 seconds at the end of a session."""
START_FACTOR = 7.5
"""How many times as long a session's start waits: nine of the ten seconds that ``install`` has its client allow."""
LAUNCH_FACTOR = 10 / 3
"""The same for a hook that has itself started the holder: four of the five seconds that its client allows."""
RECEIPT_FACTOR = 0.05
"""The same for the holder to record a receipt, which it also does after the hook has ended."""
CATCH_UP_SECONDS = 1.3
"""How long to wait for the capture of a turn that has broken off. With the answer, it must fit ``LIFE_SECONDS``."""
POLL_SECONDS = 0.03
"""Time between looks for a holder that this process has started."""
LATE_SECONDS = 0.15
"""Time without an answer after which the hook prepares a notice of its own."""
LIFE_SECONDS = 3.0
"""Time after which the process ends, even if its input is incomplete. A longer wait extends it."""
WRITING_SECONDS = 0.5
"""Time that the process has left after the deadline of such a wait."""
EVENT_BYTES_MAX = 32 << 20
OFF_REPLY = (
    b'{"hookSpecificOutput": {"hookEventName": "SessionStart", '
    b'"additionalContext": "MemoraDB is off for this session."}}\n'
)
"""Clients write this sentence into the transcript, where it keeps a later import from storing the session."""

_extensions: list[float] = []
"""Seconds of which the most are added to ``LIFE_SECONDS``."""


def _end_in_time() -> None:
    time.sleep(LIFE_SECONDS)
    time.sleep(max([0, *_extensions]))
    os._exit(0)


def _longer_deadline(began: float, factor: float) -> float:
    """Return the end of a longer wait, and let the process live until then."""
    _extensions.append(ANSWER_SECONDS * factor + WRITING_SECONDS - LIFE_SECONDS)
    return began + ANSWER_SECONDS * factor


def main() -> None:
    """Run with the process's arguments and exit with status 0, also for bad ones: status 2 would block the prompt."""
    _thread.start_new_thread(_end_in_time, ())
    capture, options, arguments = False, list[tuple[str, str]](), iter(sys.argv[3:])
    for argument in arguments:
        name, _, value = argument.partition("=")
        if argument == "--capture":
            capture = True
        elif name in ("--data", "--client", "--only", "--except", *REMOTE) and (value := value or next(arguments, "")):
            options.append((name, value))
        elif name in SPACES:  # the default space has the empty name
            options.append((name, value if "=" in argument else next(arguments, "")))
        else:
            break
    else:
        run(dict(options).get("--data"), capture, options)
    os._exit(0)


def run(data: str | None, capture: bool, options: list[tuple[str, str]]) -> None:
    """Answer the event on standard input. Report no error, since clients would show it at every prompt."""
    try:
        parent, event = os.getppid(), _read_event()
        if is_switched_off():
            _answer_off(event)
            # What a resumed session adds to its transcript now must not be caught up with.
            drop_turn(HookFolder(_absolute(remote_store() if "--url" in dict(options) else data)), event)
        elif event and VARIABLE not in os.environ and not _has_succeeded(event, options):
            if "--url" in dict(options) and any(name in SPACES for name, _ in options):  # there, the token decides
                return
            options = [*options, ("cwd", _working_folder()), ("variables", _variable_names(event))]
            # The holder records the client as a recipient, so it must not offer what cannot be delivered.
            if not _has_reader():
                options.append((UNABLE, PRINT.decode()))
            if _reminder_file() is None:
                options.append((UNABLE, WRITE.decode()))
            if os.environ.get("MEMORADB_QUIET", "0") not in ("", "0"):
                options.append((QUIET, ""))
            if "--url" in dict(options):
                data, options = _for_server(options)
            store = _absolute(data)
            if capture:
                options += [(SENT, str(time.time())), (STORE, store), (PROCESS, client_process())]
                options.append((ENVIRONMENT, capture_environment()))
                options += [(HOME, f"{name}={os.environ[name]}") for name in os.environ if name.endswith("HOME")]
            began = time.monotonic()
            deadline = _longer_deadline(began, START_FACTOR) if _is_start(event) else 0.0
            _catch_up(store, event, options)
            deadline = deadline or time.monotonic() + ANSWER_SECONDS
            request, receipt = _packed([*options, (SENDS_RECEIPT, ""), ("deadline", str(deadline))]) + event, Receipt()
            try:
                # A client that gives up may kill only the shell around this process, and ignore what follows.
                if _answer(store, request, capture, began, deadline, receipt) and os.getppid() == parent:
                    receipt.send(RECEIPT, ANSWER_SECONDS * RECEIPT_FACTOR)
            finally:
                receipt.close()
            space = next((value for name, value in options if name == SPACES[0]), "")
            if claim_change(listed := watch_list(store, dict(options).get("--url", ""), space)):
                start_background(store, FOLLOW + os.fsencode(listed))
    except Exception:
        if os.environ.get("MEMORADB_HOOK_DEBUG"):
            raise


def _absolute(data: str | None) -> str:
    return os.path.abspath(directory(data))


def _packed(options: list[tuple[str, str]]) -> bytes:
    return b"".join(OPTIONS + os.fsencode("=".join(option)) for option in options) + OPTIONS * 2


def _catch_up(store: str, event: bytes, options: list[tuple[str, str]]) -> None:
    """Have the turns that broke off captured before this event is answered. The user may be continuing one here."""
    if b'"tool_input"' in event:
        return
    folder = HookFolder(store)
    end = time.monotonic() + CATCH_UP_SECONDS
    if end_broken_turns(folder, dict(options).get("--url", ""), b"" if _is_start(event) else event):
        start_background(store, _packed([*options, ("deadline", str(end))]))
    while folder.ended() and CLOSED not in folder.faults() and time.monotonic() < end:
        time.sleep(POLL_SECONDS)


def _has_succeeded(event: bytes, options: list[tuple[str, str]]) -> bool:
    """Return whether a command of Claude Code has ended without a sign of failure. It got its rules before it ran."""
    if ("--client", "claude-code") not in options or b'"cursor_version"' in event:
        return False
    before, is_result, output = event.partition(b'"tool_response"')
    is_after_call = b'"hook_event_name":"PostToolUse"' in b"".join((before + output[-1_000:]).split())
    return bool(is_result) and is_after_call and not any(sign in output for sign in FAILURE_SIGNS)


def _for_server(options: list[tuple[str, str]]) -> tuple[str, list[tuple[str, str]]]:
    """Return an empty store whose holder asks the server, and its options. Loading TLS here would delay each prompt."""
    store = remote_store()
    os.makedirs(os.path.dirname(store), mode=0o700, exist_ok=True)
    files = [(name, os.path.abspath(os.path.expanduser(value))) for name, value in options if name in REMOTE[1:]]
    token = os.environ.get("MEMORADB_TOKEN")  # as ``token_in_environment`` does, whose module loads too much
    return store, [*options, *files, ("token", "" if token is None else token or " ")]


def _variable_names(event: bytes) -> str:
    """Return the names that may tell which program started the client. The session's own id tells nothing."""
    names: list[str] = []
    for name, value in os.environ.items():
        if value and not (name.endswith("_ID") and os.fsencode(f'"{value}"') in event):
            names.append(name)
    return " ".join(names)


def _working_folder() -> str:
    try:
        return os.getcwd()
    except OSError:  # it was deleted
        return ""


def _ask(store: str, event: bytes, deadline: float, receipt: Receipt) -> bytes | None:
    """Return the holder's reply, which is empty if it gives none in time, or None if there is no holder."""
    try:
        return knock(store, "hook", event, max(0.001, deadline - time.monotonic()), receipt)
    except OSError:
        return b""


class _Notice:
    """Prepares ``late.notice`` in a thread, since a sync folder may hang."""

    def __init__(self, store: str, event: bytes) -> None:
        self._store, self._event, self._reply = store, event, b""
        self._unanswered, self._unprepared = _thread.allocate_lock(), _thread.allocate_lock()
        self._unanswered.acquire()
        _thread.start_new_thread(self._prepare_if_late, ())

    def _prepare_if_late(self) -> None:
        if not self._unanswered.acquire(timeout=LATE_SECONDS):
            self._prepare()

    def _prepare(self) -> None:
        from contextlib import suppress

        from .late import notice

        with self._unprepared, suppress(Exception):  # as in ``run``
            self._reply = self._reply or notice(self._store, self._event)

    def take(self) -> bytes:
        """Return the notice, or nothing if there is none yet."""
        self._unanswered.release()
        return self._reply

    def find(self, deadline: float) -> bytes:
        """Return the notice for a holder that has failed before the deadline."""
        done = _thread.allocate_lock()
        done.acquire()
        _thread.start_new_thread(lambda: self._prepare() or done.release(), ())
        done.acquire(timeout=max(0.0, deadline - time.monotonic()))
        return self._reply


def _answer(store: str, event: bytes, capture: bool, began: float, deadline: float, receipt: Receipt) -> bool:
    """Write the reply to an event. Return whether that was a text from the holder."""
    folder = HookFolder(store)
    if faults := folder.faults():
        from .late import noted_fault

        event = OPTIONS + os.fsencode(f"{FAULT}={noted_fault(store, event)}") + event
    notice, is_tried = _Notice(store, event), False
    if _is_start(event) and has_other_version(store, __version__) and (warning := notice.find(deadline)):
        _deliver(warning)  # such a holder cannot add the line itself. The first prompt gets the briefing.
        return False
    is_closed = CLOSED in faults and not folder.has_store_changed()
    if (reply := _ask(store, event, deadline, receipt)) is None and not (is_closed or folder.is_store_read_only()):
        folder.remove(CLOSED)
        usual_deadline = deadline
        if not os.path.exists(folder.path(UNSTARTED)):
            deadline = max(deadline, _longer_deadline(began, LAUNCH_FACTOR))
            event = event.replace(f"deadline={usual_deadline}".encode(), f"deadline={deadline}".encode(), 1)
        started = start_background(store, event if capture else _without_event(event))
        capture, is_tried = False, True
        reply = _ask_new_holder(started, store, event, deadline, receipt)
        if not reply and time.monotonic() > usual_deadline:
            folder.write(UNSTARTED, "", is_durable=False)
    has_text = bool(reply and reply[2:])
    # A holder that runs out of time replies without a text, just before the deadline.
    is_late = not has_text and time.monotonic() >= deadline - DELIVERY_MS / 1e3 - POLL_SECONDS
    own_reply = notice.take()
    if is_late:
        folder.log(LATE)
        reply = own_reply or reply
    elif not reply:
        reply = notice.find(deadline)
    # Without an answer, Goose's file is emptied, and the background process looks for something to capture.
    answer = reply or WRITE + SAID
    if capture and answer[1:2] == SAID:
        start_background(store, event)
    elif faults and not is_tried and _claim_retry(folder, event):
        start_background(store, _without_event(event))
    return _deliver(answer) and has_text


def _ask_new_holder(started: Popen[bytes], store: str, event: bytes, deadline: float, receipt: Receipt) -> bytes | None:
    """Ask until the holder that this process has started answers, fails, or is late."""
    reply, closed = None, HookFolder(store).path(CLOSED)
    while not reply and time.monotonic() < deadline - POLL_SECONDS and not os.path.exists(closed):
        time.sleep(POLL_SECONDS)
        has_ended = started and started.poll() is not None
        reply = _ask(store, event, deadline, receipt)
        if has_ended:  # on a full disk, it cannot even note why
            break
    return reply


def _without_event(event: bytes) -> bytes:
    """Return only the hook's own options. A server's token is among them."""
    return event.partition(OPTIONS * 2)[0] + OPTIONS * 2


def _claim_retry(folder: HookFolder, event: bytes) -> bool:
    """Return whether this hook tries again what has failed: at a session's start, and else once in a while."""
    return (not 0 < folder.age("tried") < RETRY_SECONDS and folder.write("tried", "")) or _is_start(event)


def _is_start(event: bytes) -> bool:
    lowered = event.lower()  # a prompt or a tool's input may be this word too
    return b'"sessionstart"' in lowered and b'name":"sessionstart"' in b"".join(lowered.split())


def _answer_off(event: bytes) -> None:
    """Mark the start of a session without memory. Otherwise empty Goose's file, which another session may have left."""
    is_start = b'"hook_event_name":"SessionStart"' in b"".join(event.split())
    _deliver(PRINT + NOTHING_SAID + OFF_REPLY if is_start else WRITE + NOTHING_SAID)


def _deliver(answer: bytes) -> bool:
    """Write a reply, and return whether there was a place for it."""
    if answer[:1] == PRINT:
        sys.stdout.buffer.write(answer[2:])
        sys.stdout.buffer.flush()
    elif path := _reminder_file():
        with open(path, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(answer[2:])
    else:
        return False
    return True


def _read_event() -> bytes:
    """Read to the end of a JSON object, since some clients leave the pipe open. Return nothing for other input."""
    event = bytearray()
    while len(event) < EVENT_BYTES_MAX and (piece := sys.stdin.buffer.read1(1 << 20)):  # pyright: ignore[reportAttributeAccessIssue]
        event += piece
        if piece.rstrip().endswith(b"}"):
            outside_strings = b"".join(event.replace(b"\\\\", b"").replace(b'\\"', b"").split(b'"')[::2])
            if outside_strings.count(b"{") == outside_strings.count(b"}"):
                return bytes(event)
    return b""


def _has_reader() -> bool:
    """Return whether standard output is open at both ends. On Windows, only this end can be checked."""
    if sys.stdout is None or sys.platform == "win32":
        return sys.stdout is not None
    import select

    poll = select.poll()
    poll.register(1, 0)
    return not any(events & (select.POLLERR | select.POLLHUP) for _, events in poll.poll(0))


def _reminder_file() -> str | None:
    """Return the path of Goose's file, unless there is none that can be written or its contents are the user's own."""
    if not (path := os.path.expanduser(os.environ.get("GOOSE_MOIM_MESSAGE_FILE", ""))):
        return None
    try:
        with open(path, "r+b") as file:
            text = file.read().decode(errors="replace")
    except FileNotFoundError:
        return path if os.access(os.path.dirname(os.path.realpath(path)), os.W_OK) else None
    except OSError:
        return None
    if not text.strip():
        return path
    from memoradb.memory.writing.lines import without_own_text  # other clients need not load it

    return None if without_own_text(text).strip() else path


def start_background(store: str, event: bytes) -> Popen[bytes]:
    """Start ``background``, detached from the client's pipes and process group."""
    import subprocess
    import tempfile
    from functools import partial

    with tempfile.TemporaryFile() as file:  # writing to a pipe would wait for the reader
        file.write(event)
        file.seek(0)
        command = [sys.executable, "-P", "-m", f"{__package__}.background", store]
        errors = None if os.environ.get("MEMORADB_HOOK_DEBUG") else subprocess.DEVNULL
        start = partial(subprocess.Popen, command, stdin=file, stdout=subprocess.DEVNULL, stderr=errors)
        if sys.platform == "win32":
            flags = subprocess.CREATE_NO_WINDOW | subprocess.CREATE_NEW_PROCESS_GROUP
            try:
                return start(creationflags=flags | subprocess.CREATE_BREAKAWAY_FROM_JOB)
            except PermissionError:  # the client's job does not let processes leave
                return start(creationflags=flags)
        return start(start_new_session=True)
