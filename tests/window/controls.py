"""Find the controls of the web UI that write, by using every button, box and key of its pages."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from urllib.parse import urlsplit

from playwright.sync_api import Page, Request, Route

from memoradb.memory.memory import OPERATIONS

DEPTH_MAX = 4
WRITING_STATEMENT = "CREATE (:Probe)"

_CONTROLS = """() => {
    const root = document.querySelector('dialog[open]') ?? document.querySelector(':popover-open') ?? document.body;
    const all = [...root.querySelectorAll('button, input[type=checkbox], select, summary')];
    const isUsable = control => control.checkVisibility() && !control.matches(':disabled, .skip, [role=option]');
    return all.filter(isUsable).map(control => {
        const label = control.ariaLabel ?? control.labels?.[0]?.firstChild?.textContent.trim();
        const name = label || (control.labels?.[0] ?? control).innerText;
        const component = control.closest('[class*=svelte-]')?.className.match(/svelte-\\w+/)[0];
        const isItem = control.querySelector('.said') || control.closest('fieldset') || /^Select: /.test(name);
        const general = isItem ? 'an item' : name.replace(/[\\d,]+/g, '#').replace(/\\s+/g, ' ').trim();
        return [control, `${control.matches('select') ? 'list ' : ''}${general} in ${component}`];
    });
}"""
"""Each usable control with a name that is the same for all rows of a list. The list of commands repeats the keys."""
_GO = """hash => {
    for (const dialog of document.querySelectorAll('dialog[open]')) dialog.close();
    location.hash = hash;
}"""
_SETTLE = """async () => {
    for (let quiet = 0; quiet < 3; ) {  // an answer may lead to another request
        await new Promise(later => setTimeout(later, 4));
        const view = document.querySelector('main[aria-busy=false] > *');
        quiet = view && view.textContent !== 'Loading…' ? quiet + 1 : 0;
    }
    return !!document.querySelector('main textarea');
}"""
_MAY_WRITE = re.compile(
    f"/api/(import|store/sample|console/run|memory/({'|'.join(n for n in OPERATIONS if OPERATIONS[n].writes)}))([?]|$)"
)
_KEYS = """() => [...document.querySelectorAll('dialog[open] section')]
    .filter(group => group.querySelector('h3').innerText !== 'Go to')
    .flatMap(group => [...group.querySelectorAll('dt')])
    .map(label => [label.nextElementSibling.querySelector('kbd').textContent, label.innerText])"""


@dataclass(frozen=True)
class Control:
    """A key, or else an element, with the way to it."""

    address: str
    name: str
    key: str = ""
    opened_by: Control | None = None

    def __str__(self) -> str:
        return f"{self.opened_by or self.address} > {self.name}"


def written_by(request: Request) -> str | None:
    """Return the name of the operation that a request runs, if that writes."""
    url = urlsplit(request.url)
    path = url.path.partition("/api/")[2]
    name = path.removeprefix("memory/")
    if name != path:
        return name if OPERATIONS[name].writes and not request.post_data_json.get("dry_run") else None
    if path == "console/run":
        sent = request.post_data or ""
        return path if WRITING_STATEMENT in sent and "EXPLAIN" not in sent else None
    is_import = path == "import" and not re.search("preview|dry_run", url.query)
    return path if is_import or path == "store/sample" else None


class Driver:
    """Uses the controls of one page, and records what they write."""

    def __init__(self, page: Page, link: str, *, lets_writes_pass: bool) -> None:
        self.page = page
        self.written: list[Request] = []
        self._lets_writes_pass = lets_writes_pass
        self._typed = 0
        self._has_draft = False
        page.route(_MAY_WRITE, self._route)
        page.add_init_script("sessionStorage.clear()")  # no draft outlasts a reload
        page.on("dialog", lambda dialog: dialog.accept())
        page.goto(link)
        self.settle()

    def _route(self, route: Route) -> None:
        if written_by(route.request):
            self.written.append(route.request)
            if not self._lets_writes_pass:
                return route.abort()
        route.continue_()

    def settle(self) -> None:
        self._has_draft |= self.page.evaluate(_SETTLE)

    def open(self, address: str) -> None:
        """Show a page afresh. Loading the program again is slow, and only needed to get rid of a draft."""
        if self._has_draft:
            self.page.reload()
            self._has_draft = False
        for hash in ("#/facts", f"#/{address}"):
            self.page.evaluate(_GO, hash)
            self.settle()

    def lead_to(self, control: Control) -> None:
        """Show a control, with something typed into the fields that have appeared with it."""
        if control.opened_by is None:
            self.open(control.address)
        else:
            self.lead_to(control.opened_by)
            self.use(control.opened_by)
            self._fill()
        self.written.clear()

    def _fill(self) -> None:
        for field in self.page.locator(":is(dialog[open], form) input[type=file]").all():
            field.set_input_files({"name": "Garden.md", "mimeType": "", "buffer": b"Water the beans daily."})
        for field in self.page.locator("form input[required][type^=date]").all():
            field.fill("2099-01-01" if field.get_attribute("type") == "date" else "2020-01-01T00:00")
        for field in self.page.locator("textarea:visible, form input:not([type]):is([required], :focus)").all():
            self._typed += 1
            field.fill(f"Typed {'x' * self._typed}")

    def element(self, control: Control):
        found = f"name => ({_CONTROLS})().find(([, other]) => other === name)?.[0]"
        element = self.page.evaluate_handle(found, control.name).as_element()
        assert element, f"There is no {control}"
        return element

    def use(self, control: Control) -> None:
        if control.key:
            self.page.keyboard.press(control.key)
        elif (element := self.element(control)).evaluate("control => control.tagName") == "SELECT":
            element.select_option(index=element.evaluate("list => (list.selectedIndex + 1) % list.length"))
        else:
            element.evaluate("control => control.click()")
        self.settle()

    def _shown(self) -> list[str]:
        return self.page.evaluate(f"({_CONTROLS})().map(([, name]) => name)")

    def _keys(self, address: str) -> list[Control]:
        self.page.keyboard.press("?")
        keys = self.page.evaluate(_KEYS)
        self.page.keyboard.press("Escape")
        return [Control(address, f"the key for {name}", key.lower()) for key, name in keys if len(key) == 1]

    def writing_controls(self, addresses: list[str]) -> Iterator[tuple[Control, str]]:
        """Yield each control that writes, once, with its operation. Nothing is written meanwhile."""
        seen: set[str] = set()
        for address in addresses:
            self.open(address)
            shown = [Control(address, name) for name in self._shown()]
            yield from self._explore([*shown, *self._keys(address)], seen, 1)

    def _explore(self, controls: list[Control], seen: set[str], depth: int) -> Iterator[tuple[Control, str]]:
        # A menu's entries depend on the way to it.
        new = [
            control for control in controls if control.name not in seen or (depth == 2 and "More for" in control.name)
        ]
        new = list({control.name: control for control in new}.values())
        seen.update(control.name for control in new)
        for control in new:
            self.lead_to(control)
            address = self.page.url
            self.use(control)
            if self.written:
                yield control, written_by(self.written[0])
            elif depth < DEPTH_MAX and self.page.url == address:  # another page has its own turn
                self._fill()
                revealed = [Control(control.address, name, opened_by=control) for name in self._shown()]
                yield from self._explore(revealed, seen, depth + 1)
