"""The names that programs written against a release may use still exist. `names.txt` has those of all releases."""

import inspect
import re
from pathlib import Path

import click

import memoradb
from memoradb.cli.main import commands
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.forms import unlisted_inputs
from memoradb.server.mcp.relay import Client

PROMISED = set(Path(__file__).with_name("names.txt").read_text("utf-8").splitlines())


def python_names(db):
    owners = {"memoradb": memoradb, "db": db, "db.memory": db.memory, "Backup": memoradb.Backup}
    for owner, value in (owners | {"result": db.execute("RETURN 1")}).items():
        for name in getattr(value, "__all__", None) or dir(value):
            member = None if name.startswith("_") else getattr(value, name, None)
            if callable(member) and not isinstance(member, type):
                yield f"python {owner}.{name}"
                yield from (f"python {owner}.{name}({one})" for one in inspect.signature(member).parameters)


def memql_names(db):
    for name, signature in db.execute("SHOW PROCEDURES YIELD name, signature").rows:
        yield f"procedure {name}"
        columns = re.findall(r"(\w+) ::", signature.partition(") ::")[2])
        yield from (f"procedure {name} yields {column}" for column in columns)
    yield from (f"function {name}" for (name,) in db.execute("SHOW FUNCTIONS YIELD name").rows)


def tool_names():
    for tool in tools_of(Client("all")):
        yield f"tool {tool.name}"
        accepted = tool.input_schema["properties"] | unlisted_inputs(tool.input_schema)
        yield from (f"tool {tool.name}({name})" for name in accepted)


def is_command(line):
    """Commands are looked up one by one, since help does not list earlier spellings."""
    found = commands
    for word in line.split()[2:]:
        if word.startswith("-"):
            return any(word in one.opts + one.secondary_opts for one in found.params)
        if (found := found.get_command(click.Context(found), word)) is None:
            return False
    return True


def test_no_name_of_a_release_is_lost():
    with memoradb.open() as db:
        present = {*python_names(db), *memql_names(db), *tool_names()}
    present |= {line for line in PROMISED if line.startswith("command ") and is_command(line)}
    assert len(PROMISED) >= 5_835 and sorted(PROMISED - present) == []
