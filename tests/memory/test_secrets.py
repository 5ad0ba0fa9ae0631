import pytest

from memoradb.memory.secrets import MARK, without_secrets


@pytest.mark.parametrize(
    ("text", "secret"),
    [
        *(("use %s.", prefix + "a1" * 18) for prefix in ("sk-proj-", "ghp_", "xoxb-", "AIza", "hf_", "sk_live_")),
        ("密钥是%s", "AKIA" + "A1" * 8),
        ("OPENAI_API_KEY=%s", "sk-" + "a1" * 20),
        ("DB_PASSWORD=%s", "swordfish"),
        ("my password is %s", "swordfish"),
        ("The password for the router is %s, keep it", "hunter2"),
        ('{"api_key": %s}', '"two words"'),
        ("postgres://ada:%s@db/x", "p@ss"),
        ("Authorization: Bearer %s", "abcd" * 5),
        ("a\n%s\nb", "-----BEGIN RSA PRIVATE KEY-----\nabc\n-----END RSA PRIVATE KEY-----"),
        ("try %s", "aB3xK9" * 7),
    ],
)
def test_a_secret_is_replaced_and_counted_once(text, secret):
    assert without_secrets(text % secret) == (text % MARK, 1)
    assert without_secrets(text % MARK) == (text % MARK, 0)


def test_ordinary_text_is_kept():
    text = f"""commit {"9f3a" * 10}, id 123e4567-e89b-12d3-a456-426614174000, max_tokens=4096
    src/components/UserProfile2/AccountSettingsPage.tsx token = read_token2(path) API_KEY=$API_KEY
    The secret is patience. Use a password manager. http://localhost:8080/@ada"""
    assert without_secrets(text) == (text, 0)
