"""What ``memoradb serve`` prints once clients can connect."""

from __future__ import annotations

import sys

from memoradb.clients.setup.launch import shell_line
from memoradb.core.version import __version__
from memoradb.server.access.token_file import exposure
from memoradb.server.config import ServerConfig, is_loopback
from memoradb.server.proxy import Contents

from .access import Access
from .examples import OF_ANY_GRAPH, OF_SEVERAL, OF_THE_SAMPLE, example_lines, token_in_shell


def announcement(config: ServerConfig, access: Access, place: str, contents: Contents | None) -> list[str]:
    """Return the lines. ``place`` is the directory or store; without ``contents``, it has several databases."""
    held = f"{contents.nodes:,} nodes, {contents.relationships:,} relationships" if contents else "the databases"
    lines = [f"MemoraDB {__version__}: {held} in {place}", *_services(config)]
    token = config.token if access.is_owners and sys.stdout.isatty() else None  # a log must hold no secret
    lines += _authentication(config, access, token)
    if not (config.tls_certificate or is_loopback(config.host)):
        lines.append("TLS is off: tokens, passwords and data cross the network unencrypted. See --tls-certificate.")
    is_sample = contents is not None and "Module" in contents.labels
    if contents is None:
        lines.append("Make one with CREATE DATABASE NAME, and put /db/NAME after the port of any address.")
    statements = OF_SEVERAL if contents is None else OF_THE_SAMPLE if is_sample else OF_ANY_GRAPH
    bearer = None if access.is_open else token or token_in_shell(access.token_file)
    needs_token = not (access.is_open or access.is_listed)
    if examples := example_lines(config, statements, bearer, needs_token, access.token_file):
        lines += ["Try:", *(f"  {line}" for line in examples)]
        if config.tls_certificate:
            lines.append("With a certificate of your own, set MEMORADB_CA_FILE and CURL_CA_BUNDLE to its file first.")
    if config.http_port:
        query, view = f"?token={token}" if token else "", "#/console?overview=1" * is_sample
        lines.append(f"See it in your browser: {config.http_url()}/{query}{view}")
    return [*lines, "Ctrl-C stops the server."]


def _services(config: ServerConfig) -> list[str]:
    addresses = {
        "HTTP": (config.http_port, config.http_url()),
        "wire": (config.wire_port, config.wire_url()),
        "MCP": (config.mcp_port, f"{config.http_url(port=config.mcp_port)}/mcp"),
        "Bolt": (config.bolt_port, config.bolt_url()),
    }
    lines = [f"  {name:<5} {address}" for name, (port, address) in addresses.items() if port]
    if not config.bolt_port and (usual := config.shown.get("bolt_port", (0,))[0]):
        lines.append(f"  Bolt  is off, because port {usual} is taken. --bolt-port chooses another.")
    if config.backup is not None:
        lines.append(f"Backing up to {config.backup}, {'encrypted' if config.backup_key else 'not encrypted'}.")
    if config.embedding_model:
        lines.append(f"Embedding model: {config.embedding_model}.")
    if config.distilling_model:
        budget = f"up to {config.distilling_requests:,} requests a day for each database"
        lines.append(f"Distilling with {config.distilling_model} at {config.distilling_endpoint}, {budget}.")
    return lines


def _authentication(config: ServerConfig, access: Access, token: str | None) -> list[str]:
    if access.is_open:
        return ["Authentication is off: every program and user of this machine can read and write."]
    if not access.is_owners:
        lines = ["Authentication is on: clients must present a token, or a user's password."]
        if config.token is None:
            lines.append("  The examples read a token from MEMORADB_TOKEN.")
        if config.token is None and access.tokens_directory:
            adding = shell_line(["memoradb", "token", "add", "NAME", "--data", access.tokens_directory], "powershell")
            lines.append(f"  To make one: {adding}")
        if warning := access.token_file and exposure(access.token_file):
            lines.append(warning)
        return lines
    return [
        f"Authentication is on. The token is {f'{token}, and is kept ' if token else ''}in {access.token_file}",
        *["  Your own commands and memoradb.connect find it by themselves."] * access.is_listed,
        "  HTTP and MCP take it as `Authorization: Bearer TOKEN`, and Neo4j's drivers as any user's password.",
    ]
