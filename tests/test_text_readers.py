"""Every way to hand in a text file reads each kind of Unicode alike, and garbles no code page.

The options, arguments and procedures that take a file are discovered. Each needs a case in ``READERS``, or a reason in
``NO_TEXT``. A search of the source finds the code that would decode a file in a way of its own.
"""

import inspect
import re
import shlex
from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatch
from functools import partial
from pathlib import Path
from tempfile import mkdtemp
from unittest.mock import patch

import click
import pytest

import memoradb
from memoradb.cli.main import commands
from memoradb.core.caller import Action
from memoradb.core.errors import MemoraDBError
from memoradb.exchange import importing
from memoradb.exchange.markdown_files import Export
from memoradb.fuzz.script import read_script
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.client.assistant import Remote
from memoradb.server.settings import Settings
from tests.cli.command import memoradb as run_command
from tests.server.served import serve
from tests.window.visitor import Visitor

pytestmark = pytest.mark.gate

NAME = "Doğan"
"""In cp1254 this is also valid cp1252, where it reads Doðan."""
CSV = f"name,city\n{NAME},Muğla\n"
JSON = f'[{{"name": "{NAME}"}}]\n'
GRAPHML = f"""<?xml version="1.0" encoding="UTF-8"?>
<graphml><key id="name" for="node" attr.name="name" attr.type="string"/>
<graph><node id="n0"><data key="name">{NAME}</data></node></graph></graphml>
"""
PLAN = f'[[nodes]]\nlabel = "{NAME}"\nfiles = ["clean.csv"]\n'
NOTE = f"{NAME} keeps bees.\n"
NODES = "MATCH (n) RETURN labels(n), properties(n)"
MEMORIES = "MATCH (m:Memory) RETURN m.content"


class Refused(Exception):
    """A reader has said why it does not read a file."""


@dataclass(frozen=True)
class Reader:
    covers: tuple[str, ...]
    """Patterns of the discovered names."""
    file: str
    text: str
    read: Callable[..., object]
    """Takes the file, and ``encoding`` if it ``takes_encoding``."""
    takes_encoding: bool = False
    is_secret: bool = False


def run(line, file):
    """Run a command, with the file at ``{}`` or else as its standard input."""
    words = [word.replace("{}", str(file)) for word in shlex.split(line)]
    done = run_command(*words, stdin=None if "{}" in line else file.read_bytes())
    if done.exit_code:
        raise Refused(f"{done.output} {done.exception}")
    return done.stdout


def stored_by(line, query):
    def read(file, encoding=None):
        data = mkdtemp(dir=".")
        with memoradb.open(data, durability="relaxed") as db:
            run(f"{line} --data {shlex.quote(data)} {f'--encoding {encoding}' if encoding else ''}", file)
            return db.execute(query).rows

    return read


def in_python(method, argument="path", **fixed):
    def read(file, **options):
        with memoradb.open(None) as db:
            getattr(db, method)(**{argument: file}, **fixed, **options)
            return db.execute(NODES).rows

    return read


def folder_of(read):
    return lambda file, **options: read(file.parent, **options)


def as_memories(file, **options):
    with memoradb.open(None) as db:
        if failed := importing.import_source(db, file, **options).failed:
            raise Refused(failed)
        return db.execute(MEMORIES).rows


def uploaded(file, encoding=""):
    with serve(path=mkdtemp(dir=".")) as served:
        owner = Visitor(f"{served.http_url}/?token={ensure_token(served.database.storage.path)}")
        path = f"{owner.place}api/import?name={file.name}&encoding={encoding}"
        if failed := served.request("POST", path, file.read_bytes(), {"Cookie": owner.cookie}).json()["failed"]:
            raise Refused(failed)
        return served.database.execute(MEMORIES).rows


def by_statement(statement):
    def read(file):
        with memoradb.open(None, import_directory=".") as db:
            return db.execute(statement, {"file": str(file)}).rows

    return read


def kuzu_export(file):
    (file.parent / "copy.cypher").write_text('COPY `P` FROM "P.csv" (header=true);')
    (file.parent / "P.csv").write_text("id\n1\n")
    return in_python("import_tables", "directory")(file.parent)


def join_token(file):
    """Return the file's last word, since a join token itself is ASCII."""
    with patch("memoradb.server.settings._JOIN_TOKEN", r"\S+$"):
        return Settings({"join_token_file": str(file)}, {}).join_token()


naming = partial(Reader, takes_encoding=True)
secret = partial(Reader, is_secret=True)

READERS = {
    "import CSV": naming(("import SOURCES",), "P.csv", CSV, stored_by("import {}", NODES)),
    "import --nodes": naming(
        ("import --nodes", "import --relationships"), "P.csv", CSV, stored_by("import --nodes P={}", NODES)
    ),
    "import a plan": Reader(("import SOURCES",), "plan.toml", PLAN, stored_by("import {}", NODES)),
    "import_csv": naming(
        ("Database.import_csv(nodes)", "Database.import_csv(relationships)"),
        "P.csv",
        CSV,
        in_python("import_csv", "nodes"),
    ),
    "a folder with headers of Neo4j": naming(
        ("Database.import_csv(directory)",),
        "folder/P.csv",
        f":ID,name,:LABEL\n1,{NAME},Guest\n",
        folder_of(in_python("import_csv", "directory")),
    ),
    "import_documents": naming(
        ("Database.import_documents(directory)",),
        "folder/note.md",
        f"Ask {NAME}.\n",
        folder_of(in_python("import_documents", "directory")),
    ),
    "import_jsonl": naming(("Database.import_jsonl(*)",), "P.json", JSON, in_python("import_jsonl")),
    "import_graphml": naming(("Database.import_graphml(path)",), "g.graphml", GRAPHML, in_python("import_graphml")),
    "import_plan": Reader(("Database.import_plan(path)",), "plan.toml", PLAN, in_python("import_plan")),
    "Kuzu's schema": Reader(
        ("Database.import_tables(directory)",),
        "kuzu/schema.cypher",
        f"CREATE NODE TABLE `P` (`{NAME}` INT64, PRIMARY KEY(`{NAME}`));\n",
        kuzu_export,
    ),
    "LOAD CSV": Reader((), "a.csv", CSV, by_statement("LOAD CSV WITH HEADERS FROM $file AS row RETURN row")),
    "apoc.load.json": Reader(("apoc.load.json",), "a.json", JSON, by_statement("CALL apoc.load.json($file)")),
    "apoc.load.jsonArray": Reader(
        ("apoc.load.jsonArray",), "a.json", JSON, by_statement("CALL apoc.load.jsonArray($file)")
    ),
    "memory import": naming(("memory import PATHS",), "a.md", NOTE, stored_by("memory import {}", MEMORIES)),
    "memories in JSON": naming(("import_source(path)",), "a.json", f'[{{"content": "{NAME}"}}]', as_memories),
    "a web page": naming((), "a.html", f"<meta charset=utf-8><p>{NOTE}", as_memories),
    "an instruction file": naming((), "CLAUDE.md", f"- Always ask {NAME} first.\n", as_memories),
    "the web UI": naming((), "a.md", NOTE, uploaded),
    "memory edit": Reader(("memory edit PATH",), "a.md", NOTE, lambda file: [*Export(file).documents.values()]),
    "memory add": Reader(
        ("memory add MESSAGES", "memory add <"), "a.txt", f"User: {NOTE}", stored_by("memory add {}", MEMORIES)
    ),
    "memory store -": Reader(
        ("memory store CONTENT", "memory store <", "memory recall QUESTION", "memory recall <"),
        "a.txt",
        NOTE,
        stored_by("memory store -", MEMORIES),
    ),
    "query -": Reader(("query <",), "a.memql", f"CREATE (:`{NAME}`)", stored_by("query -", NODES)),
    "shell": Reader((), "a.memql", f"CREATE (:`{NAME}`);\r\n", stored_by("shell", NODES)),
    "fuzz replay": Reader(("fuzz replay FILE",), "a.mql", f"// --- query\r\nRETURN '{NAME}';\r\n", read_script),
    "settings": Reader(
        ("* --config",), "a.toml", f'oidc_audience = "{NAME}"\n', lambda file: Settings({}, {}, str(file)).values
    ),
    "settings with a token": secret((), "a.toml", f'token = "{NAME}"', lambda file: Settings({}, {}, str(file)).values),
    "a server's token": secret(
        ("serve --token-file", "config --token-file"),
        "token",
        f"{NAME}\r\n",
        lambda file: Settings({"token_file": str(file)}, {}).server_config().token,
    ),
    "a join token": secret(("* --join-token-file",), "token", f"{NAME}\r\n", join_token),
    "a client's token": secret(("* --token-file",), "token", f"{NAME}\r\n", lambda file: Remote("", str(file)).token()),
}

NO_TEXT = {
    "it is only written": (
        *("* --log-file", "calibrate --out", "query --plan", "query --into", "export TARGET", "memory export PATH"),
        *("import --bad-rows", "import --save-plan", "*(bad_rows)", "*(save_plan)", "Database.export_*"),
    ),
    "a key is bytes, and decoding it would lock what it has encrypted": ("*-key-file", "*(key_file)"),
    "OpenSSL reads PEM": ("* --ca-file", "* --tls-certificate", "* --tls-key", "connect(ca_file)"),
    "it is Parquet, Arrow or a database": (
        *("tables create *", "tables(directory)", "Database.import_parquet(path)", "Database.import_plan(database)"),
        *("Database.import_tables(nodes)", "Database.import_tables(relationships)", "query --tables"),
    ),
    "it is a store, a backup or a folder that statements read": (
        *("open(*)", "Database.backup(target)", "Backup*(directory)", "Backup(target)"),
    ),
    "a program writes it": ("memory hook <", "mcp <"),
}


def of_commands(command, words=()):
    context, name = click.Context(command), " ".join(words)
    if isinstance(command, click.Group):
        for word in command.list_commands(context):
            yield from of_commands(command.get_command(context, word), (*words, word))
        return
    if re.search("standard input|stdin|pipe", command.help or ""):
        yield f"{name} <"
    for parameter in command.params:
        is_file = isinstance(parameter.type, click.File) or getattr(parameter.type, "file_okay", False)
        is_called_so = re.search("FILE|PATH|-file$", f"{parameter.metavar} {parameter.opts[0]}")
        reads_text = parameter.callback and re.search("read_text|messages_in", inspect.getsource(parameter.callback))
        if is_file or is_called_so or reads_text:
            yield f"{name} {parameter.opts[0] if isinstance(parameter, click.Option) else parameter.name.upper()}"


def of_python():
    functions = {"import_source": importing.import_source}
    for name in dir(memoradb):
        public = getattr(memoradb, name)
        if inspect.isfunction(public):
            functions[name] = public
        elif inspect.isclass(public):
            for method, function in inspect.getmembers(public, inspect.isfunction):
                if method == "__init__":
                    functions[name] = function
                elif not method.startswith("_"):
                    functions[f"{name}.{method}"] = function
    for name, function in functions.items():
        for parameter in inspect.signature(function).parameters.values():
            if re.search("PathLike|FileGroups", str(parameter.annotation)) or parameter.name.endswith("_file"):
                yield f"{name}({parameter.name})"


def test_whatever_takes_a_file_has_a_case_or_a_reason():
    with memoradb.open(None) as db:
        procedures = [one.name for one in db.query_engine.procedures if one.action is Action.READ_FILES]
    found = {*of_commands(commands), *of_python(), *procedures}
    patterns = [pattern for reader in READERS.values() for pattern in reader.covers]
    patterns += [pattern for group in NO_TEXT.values() for pattern in group]
    assert {name for name in found if not any(fnmatch(name, pattern) for pattern in patterns)} == set()
    assert {pattern for pattern in patterns if not any(fnmatch(name, pattern) for name in found)} == set()


@pytest.mark.parametrize("name", READERS)
def test_unicode_is_read_alike_and_a_code_page_only_if_named(name, tmp_path, monkeypatch):
    reader = READERS[name]
    monkeypatch.chdir(tmp_path)
    Path("clean.csv").write_text("id\n1\n")
    Path(reader.file).parent.mkdir(exist_ok=True)

    def read(saved_as, **options):
        Path(reader.file).write_bytes(reader.text.encode(saved_as))
        return repr(reader.read(Path(reader.file), **options))

    clean = read("utf-8")
    assert NAME in clean
    assert read("utf-8-sig") == read("utf-16") == clean
    with pytest.raises((Refused, MemoraDBError), match=r"(?s)not UTF-8.*Save .*UTF-8") as refused:
        read("cp1254")
    assert ("Do\ufffdan" in str(refused.value)) != reader.is_secret
    assert ("cp1254 gives" in str(refused.value)) == reader.takes_encoding
    if reader.takes_encoding:
        assert read("cp1254", encoding="cp1254") == read("utf-8", encoding="cp1254") == clean


OWN_DECODING = re.compile(
    r"""detect_encoding|BOM_UTF|\\xef\\xbb\\xbf|\\xff\\xfe|"utf-8-sig"|decode\("utf-(16|32)"|"cp125\d"|"""
    r"stdin\.(buffer|read)|click\.(open_file|File)\(|chardet|charset_normalizer|from_encoding"
)
MAY_DECODE = {
    "core/text/text_files.py": "the one place",
    "cli/text_input.py": "passes standard input to it",
    "bulk/files/text_blocks.py": "passes UTF-8 on without decoding it",
    "exchange/formats/mail.py": "a reader cannot save a mail again, so it has its own rule",
    "exchange/origin.py": "finds what earlier releases stored",
    "cli/shell.py": "a terminal",
    "core/host/repository.py": "git's own files, which the hook reads",
    "core/patterns/process.py": "our own process",
    "server/readers/process.py": "our own process",
    "assistants/hook/background.py": "our own process",
    "assistants/hook/command.py": "passes an event on without decoding it",
    "server/formats/http_values.py": "replaces lone surrogates",
}


def test_no_other_module_decodes_files_or_pipes_by_itself():
    root = Path(memoradb.__file__).parent
    sources = [*root.glob("*.py"), *(path for folder in root.iterdir() for path in folder.rglob("*.py"))]
    found = {path.relative_to(root).as_posix() for path in sources if OWN_DECODING.search(path.read_text("utf-8"))}
    assert found == set(MAY_DECODE)
