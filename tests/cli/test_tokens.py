"""Named tokens, as the command changes them and a server reads them."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from memoradb.server.tokens import FILE, Tokens, add_token, read_tokens
from tests.cli.command import memoradb


def test_a_token_is_added_listed_and_revoked_and_authentication_stays_on(tmp_path: Path) -> None:
    tokens = Tokens(str(tmp_path))
    assert not tokens.required
    secret = memoradb("token", "add", "ada", "--read-only", "--data", tmp_path).stdout.strip()
    found = tokens.find(secret.encode())
    assert found is not None
    assert (found.name, found.read_only) == ("ada", True)
    assert tokens.find(found.sha256) is None
    assert secret not in (tmp_path / FILE).read_text()
    assert os.name == "nt" or (tmp_path / FILE).stat().st_mode & 0o077 == 0
    assert memoradb("token", "list", "--data", tmp_path).stdout.split()[:2] == ["ada", "read-only"]
    assert memoradb("check", "--data", tmp_path).exit_code == 0
    assert "exists" in str(memoradb("token", "add", "ada", "--data", tmp_path).exception)
    assert "Did you mean `ada`" in str(memoradb("token", "revoke", "adda", "--data", tmp_path).exception)
    assert memoradb("token", "revoke", "ada", "--data", tmp_path).exit_code == 0
    assert tokens.find(secret) is None
    assert Tokens(str(tmp_path)).required


def test_a_damaged_or_deleted_file_admits_only_the_single_token(tmp_path: Path) -> None:
    secret = add_token(str(tmp_path), "ada")
    tokens, with_single = Tokens(str(tmp_path)), Tokens(str(tmp_path), "pä")
    for damage in (lambda file: file.write_text("["), Path.unlink):
        damage(tmp_path / FILE)
        assert tokens.find(secret) is None
        assert tokens.required
        assert with_single.find("pä".encode()) is not None


@pytest.mark.parametrize("name", ["", "token", "a\n", "a\x1b", "a" * 65])
def test_a_bad_name_is_refused(tmp_path: Path, name: str) -> None:
    assert "not a valid token name" in str(memoradb("token", "add", name, "--data", tmp_path).exception)


def test_concurrent_changes_are_all_kept(tmp_path: Path) -> None:
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: add_token(str(tmp_path), name), "abcdefgh"))
    assert len(read_tokens(str(tmp_path))) == 8
