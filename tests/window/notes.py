"""Markdown for the window to show: an ordinary note, and a hostile one."""

NOTE = """\
---
tags: [kiln, glaze]
---
# Firing

**Slowly**, as in [[Kiln log|the log]] and `kiln.toml`.

- [x] dry
- [ ] fire

| | Cone |
|---|---|
| bisque | 06 |

```sh
fire --cone 6
```
"""
HOSTILE = (
    "![a cat](https://example.org/cat.png) [run](javascript:alert(1)) [data](data:text/html,x) [here](#/console) "
    '[bank.example](https://bank.example@example.org/in "a title") <https://example.org/a> '
    "<script>alert(1)</script> <img src=x onerror=alert(1)>"
)
