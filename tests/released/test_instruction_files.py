"""Importing an instruction file again repairs what 0.4.0 stored of it, and undoes nothing that a person did."""

import memoradb
from memoradb.exchange.importing import import_source
from tests.assistants.installing import put
from tests.released.running import RELEASE_0_4, release_process

RULES = """\
## Data
The following are forbidden.

- Drop the staging database
- Sell the kestrel
- Edit generated files
- Skip a review

## Workflow
Stop only when:
- a name is unclear

- files would be deleted

## Hosts
On the host heron, never:

- reboot

- upgrade the kernel

## Files
Never edit:
- [Plan](plan.md)
- the changelog

## Code
```python
@frozen
class Osprey: ...
```

## Style
@style.md
"""
IMPORT = "__import__('memoradb.exchange.importing').exchange.importing.import_source(db, {!r}).exit_status"
ID = "db.execute('MATCH (m:Memory) WHERE m.content ENDS WITH \"{}\" RETURN m.id').value()"


def test_importing_again_repairs_lists_and_keeps_corrections_removals_and_erasures(tmp_path, monkeypatch):
    monkeypatch.setenv("CLAUDE_CONFIG_DIR", str(tmp_path / "claude"))
    path = put(tmp_path / "claude/CLAUDE.md", RULES)
    put(path.with_name("style.md"), "Indent with tabs, and nothing else, in every file of each language.")
    with release_process(RELEASE_0_4, tmp_path) as old:
        assert old(IMPORT.format(str(path))) == 0
        for text, correction in (("generated files", "Edit lock files"), ("changelog", "the licence")):
            old(f"db.memory.update({ID.format(text)}, content={correction!r})")
        old(f"db.memory.forget({ID.format('a review')})")
        for word in ("kestrel", "heron", "Osprey"):
            old(f"db.memory.erase(text={word!r})")
    with memoradb.open(tmp_path / "old") as db:
        for _ in range(2):
            import_source(db, put(path, RULES))
            rules = db.memory.briefing(rules=True).text + "\n"
            assert "forbidden.\n  - Drop the staging database\n  - Edit lock files\n" in rules
            assert "Stop only when:\n  - a name is unclear\n  - files would be deleted\n" in rules
            assert "Never edit:\n  - [Plan](plan.md)\n  - the licence\n" in rules and "with tabs" in rules
            assert not any(text in rules for text in ("review", "generated", "changelog", "kernel"))
            stored = str(db.execute("MATCH (n) RETURN properties(n)").rows)
            assert not any(word in stored for word in ("kestrel", "heron", "Osprey"))
