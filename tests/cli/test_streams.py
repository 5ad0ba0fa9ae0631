"""The command's standard streams, as another program sees them."""

import os
import subprocess
import sys


def run(*arguments, stdin=""):
    command, environment = [sys.executable, "-m", "memoradb", *arguments], os.environ | {"PYTHONIOENCODING": "cp1252"}
    return subprocess.check_output(command, input=stdin.encode(), env=environment).decode()


def test_pipes_carry_utf8_and_exact_line_ends(tmp_path):
    statement = "\ufeffRETURN 'Łódź →\\nZoë' AS a"
    assert run("query", "--data", tmp_path / "store", "--format", "csv", "-", stdin=statement) == 'a\n"Łódź →\nZoë"\n'


def test_a_client_that_drops_the_arguments_of_the_hook_is_not_blocked():
    assert run(stdin='{"hook_event_name": "UserPromptSubmit"}') == ""
