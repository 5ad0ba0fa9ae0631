"""Named tokens, as the command changes them and a server reads them."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from memoradb.server.access.tokens import Tokens, add_token, read_tokens
from memoradb.storage.opening.directory import TOKENS
from tests.cli.command import memoradb
from tests.server.certificates import certify
from tests.server.served import serve


def test_a_token_is_added_listed_and_revoked_and_authentication_stays_on(tmp_path: Path) -> None:
    tokens = Tokens(str(tmp_path))
    assert not tokens.required
    secret = memoradb("token", "add", "ada", "--read-only", "--data", tmp_path).stdout.strip()
    found = tokens.find(secret.encode())
    assert found is not None
    assert (found.name, found.read_only) == ("ada", True)
    assert tokens.find(found.sha256) is None
    assert secret not in (tmp_path / TOKENS).read_text()
    assert os.name == "nt" or (tmp_path / TOKENS).stat().st_mode & 0o077 == 0
    listed = memoradb("token", "list", "--data", tmp_path)
    assert listed.stdout.split()[:2] == ["ada", "read-only"] and "SHOW TOKENS" in listed.stderr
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
        damage(tmp_path / TOKENS)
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


def test_a_token_is_added_with_limits(tmp_path: Path) -> None:
    limits = ("--space", "ada", "--read-space", "team", "--expires", "90d")
    found = Tokens(str(tmp_path)).find(memoradb("token", "add", "ada", *limits, "--data", tmp_path).stdout.strip())
    assert found and found.expires and (found.spaces, found.read_spaces) == (("ada",), ("team",))
    memoradb("token", "add", "monitor", "--metrics-only", "--data", tmp_path)
    first, second = memoradb("token", "list", "--data", tmp_path).stdout.splitlines()
    assert "space 'ada'  read-space 'team'  expires" in first and second.split()[1] == "metrics"
    assert "no time in" in str(memoradb("token", "add", "bo", "--expires", "soon", "--data", tmp_path).exception)


def test_a_command_signs_in_with_a_password_over_tls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MEMORADB_PASSWORD", "long enough")
    with serve(**certify(tmp_path)) as served:
        served.database.execute("CREATE USER ada SET PASSWORD 'long enough'")
        options = ("--url", served.config.wire_url(), "--user", "ada", "--ca-file", served.config.tls_certificate)
        assert "ada" in memoradb("query", *options, "SHOW CURRENT USER").stdout
