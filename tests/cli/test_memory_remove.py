"""One command removes a memory, and asks why."""

import json

import pytest

from tests.cli.command import memoradb


def stored(data, text, *options):
    return memoradb("memory", "store", text, *options, "--data", data).stdout.split()[0]


def listed(data, *options):
    return memoradb("memory", "list", *options, "--data", data).stdout


@pytest.mark.parametrize(
    ("why", "word", "state"),
    [
        ("outdated", "outdated", "archived"),
        ("wrong", "wrong", "retracted"),
        ("do-not-keep", "not to be kept", "hidden"),
    ],
)
def test_each_reason_removes_in_its_way_and_can_be_undone(tmp_path, why, word, state):
    id = stored(tmp_path, "Bo rows")
    done = memoradb("memory", "remove", id, "--why", why, "--data", tmp_path)
    assert done.stdout.startswith(f"{id}  removed: {word}\n`memoradb memory undo 2 --data ")
    assert "Bo rows" not in listed(tmp_path)
    found = memoradb("memory", "browse", "--state", state, "--format", "json", "--data", tmp_path)
    assert [memory["id"] for memory in json.loads(found.stdout)["memories"]] == [id]
    memoradb("memory", "undo", "2", "--data", tmp_path)
    assert "Bo rows" in listed(tmp_path)


def test_what_a_wrong_memory_had_replaced_is_named(tmp_path):
    old = stored(tmp_path, "Bo lives in Rome")
    new = stored(tmp_path, "Bo lives in Oslo", "--supersedes", old)
    assert f"replaced them: {old}" in memoradb("remove", new, "--why", "wrong", "--data", tmp_path).stdout
    assert "  wrong" in listed(tmp_path, "--statuses", "retracted")


def test_erasing_shows_what_goes_and_asks_again(tmp_path):
    id = stored(tmp_path, "Bo rows")
    erase = ("memory", "remove", id, "--why", "erase", "--data", tmp_path)
    declined = memoradb(*erase, stdin="n\n")
    assert declined.exit_code == 1 and "Memories to erase: 1" in declined.stdout and "Bo rows" in listed(tmp_path)
    assert "The files are purged." in memoradb(*erase, "--yes").stdout
    assert memoradb("memory", "history", id, "--data", tmp_path).stdout.count("Bo rows") == 0


def test_a_terminal_is_asked_why_and_a_script_must_say_it(tmp_path, monkeypatch):
    id = stored(tmp_path, "Bo rows")
    refused = memoradb("memory", "remove", id, "--data", tmp_path)
    assert refused.exit_code == 2 and "--why: outdated, wrong, do-not-keep, erase" in refused.stderr
    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda self: True)
    asked = memoradb("memory", "remove", id, "--data", tmp_path, stdin="o\n").stdout
    assert asked.index("Bo rows") < asked.index("[w] wrong") < asked.index("removed: outdated")


@pytest.mark.parametrize("why", ["wrong", "do-not-keep", "erase"])
def test_the_message_that_a_memory_was_learned_from_is_named(tmp_path, why):
    message = stored(tmp_path, "My sister Marta lives at 12 Rua das Flores in Porto.", "--speaker", "user")
    other = stored(tmp_path, "It rains in Porto today.")
    id = stored(tmp_path, "The user's sister Marta lives at 12 Rua das Flores in Porto.")
    printed = memoradb("memory", "remove", id, "--why", why, "--yes", "--data", tmp_path).stdout
    assert message in printed and other not in printed


@pytest.mark.parametrize(
    "change", [["remove", "--why", "wrong"], ["forget", "--mode", "retract"], ["update", "Port 1"]]
)
def test_a_single_change_counts_the_messages_that_repeat_it(tmp_path, change):
    said = "The staging database listens on port 5544"
    memoradb("memory", "add", f"Mind you: {said}.", "--data", tmp_path)
    printed = memoradb("memory", change[0], stored(tmp_path, said), *change[1:], "--data", tmp_path).stdout
    assert "Messages that repeat what it said (1)" in printed
