"""Draw the pictures that the manual shows of the window, on the sample's memories. Run it with ``make pictures``."""

import io
from urllib.parse import quote

from PIL import Image
from playwright.sync_api import Page

import memoradb
from memoradb.sample import memories
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.window.browser import chromium, settle
from ui import build

IMAGES = build.UI.parent / "docs" / "images"

QUERY = "MATCH path = (:Entity {name: 'Ines'})<-[:ABOUT]-(:Memory)-->(:Concept)\nRETURN path"


def draw(page: Page, name: str) -> None:
    """Save the page with a palette, which takes a third of the space."""
    page.wait_for_timeout(1_000)  # graphs come to rest
    settle(page)
    picture = Image.open(io.BytesIO(page.screenshot())).convert("RGB")
    picture.quantize(256, Image.Quantize.MAXCOVERAGE, kmeans=1).save(IMAGES / f"window-{name}.png", optimize=True)


def main() -> None:
    build.build()
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, token="pictures")
    with memoradb.open() as db, running(db, config), chromium() as browser:
        memories.load(db)
        wrong = db.execute("MATCH (m:Memory {object: '21:40'}) RETURN m.id").value()
        link = f"http://127.0.0.1:{config.http_port}/?token={config.token}#/"
        page = browser.new_page(viewport={"width": 1280, "height": 760})
        for name, address in (("memory", f"memories/{wrong}"), ("concepts", "concepts"), ("activity", "activity")):
            page.goto(link + address)
            draw(page, name)
        page.emulate_media(color_scheme="dark")
        page.goto(f"{link}console?query={quote(QUERY)}")
        page.get_by_role("button", name="Run Ctrl Enter").click()
        draw(page, "console")


if __name__ == "__main__":
    main()
