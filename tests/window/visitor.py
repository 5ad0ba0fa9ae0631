"""A visitor of the window who has no browser."""

import json
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import quote, urlsplit

from memoradb.server.http.window import browser_cookie


def cookies_from(headers) -> str:
    """Return the ``Cookie`` header with which a browser follows a response."""
    return "; ".join(cookie.partition(";")[0] for cookie in headers.get_all("Set-Cookie", ()))


def cookies_with(token: str, *urls: str) -> str:
    """Return the ``Cookie`` header of a browser that has signed in with a token at some servers."""
    browser = "0" * 32
    ids = (f"{browser_cookie(urlsplit(url).netloc)}={browser}" for url in urls)
    return "; ".join([f"memoradb={quote(token, safe='')}:{browser}", *ids])


class Visitor:
    """Follows a link, and keeps the path and cookie that it leads to."""

    def __init__(self, link: str) -> None:
        self._address = urlsplit(link)
        self.place = self.cookie = ""
        self.first = self.ask(f"/?{self._address.query}")
        self.place = self.first.getheader("Location", "")
        self.cookie = cookies_from(self.first.headers)

    def ask(self, path: str, body: dict | None = None, **headers: str):
        with closing(HTTPConnection(self._address.netloc, timeout=30)) as connection:
            path = path if path.startswith("/") else self.place + path
            method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
            connection.request(method, path, text, {"Cookie": self.cookie, **headers})
            response = connection.getresponse()
            response.body = response.read()
            return response

    def store(self, **headers: str) -> int:
        return self.ask("api/memory/store", {"content": "The ferry leaves at nine"}, **headers).status
