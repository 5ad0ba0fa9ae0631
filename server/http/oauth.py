"""Tell OAuth clients, such as remote MCP clients, where to get a token (RFC 9728)."""

from __future__ import annotations

import re
from typing import Final

from memoradb.core.errors import RemoteProtocolError

from .base import METADATA_PATH, Handler

METADATA: Final = f"{re.escape(METADATA_PATH)}(?:/.*)?"


class ResourceHandler(Handler):
    """GET /.well-known/oauth-protected-resource: names the identity provider. It needs no token."""

    texts = None

    def authenticate(self) -> None:
        pass

    async def get(self) -> None:
        config = self.endpoint.config
        if config.oidc_issuer is None:
            return self.fail(RemoteProtocolError("This server has no identity provider.", hint="Send a token."), 404)
        # A client asks for a token for ``resource``, which the provider makes the token's audience.
        resource, audience = self.base_url + self.request.path.removeprefix(METADATA_PATH), config.oidc_audience or ""
        is_part = f"{resource}/".startswith(f"{audience.rstrip('/')}/")
        self.answer(
            {
                "resource": audience if is_part else resource,
                "authorization_servers": [config.oidc_issuer],
                "bearer_methods_supported": ["header"],
                "resource_name": "MemoraDB",
            }
        )
