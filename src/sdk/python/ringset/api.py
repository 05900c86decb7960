"""A client for the server API, over HTTP. See docs/build/api.md."""

import json
import os
import re
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import urlsplit

from .api_methods import Method
from .api_transport import ApiTransport, Json
from .errors import RingsetError

_SYNC_WAIT_S = 50


class ApiClient:
    """Calls the server API. Calls block, and any number of threads may share a client.

    It retries a call after a temporary error, with an id that makes a change take effect once.
    `url` may be a list: the client uses one URL until it fails. `ca_file` has the PEM certificates
    of private CAs, which are trusted in addition to the system's.
    """

    def __init__(
        self,
        url: str | Sequence[str],
        key: str,
        *,
        timeout_s: float = 30,
        ca_file: str | os.PathLike[str] | None = None,
    ) -> None:
        urls = [_checked_url(one) for one in (url if isinstance(url, (list, tuple)) and url else [url])]
        trusted = None if ca_file is None else os.path.abspath(ca_file)
        self._transport = ApiTransport(list(dict.fromkeys(urls)), trusted)
        self._key = _header_value(key, "key")
        self._timeout_s = timeout_s

    def call(
        self,
        method: Method,
        request: Mapping[str, Any] | None = None,
        *,
        key: str | None = None,
        timeout_s: float | None = None,
    ) -> Json:
        """Returns the response of a method such as "create-group", or raises RingsetError.

        `key` is the idempotency key. By default a retry id covers only this call's own retries.
        """
        request = dict(request or {})
        try:
            body = json.dumps(request, allow_nan=False).encode()
        except (TypeError, ValueError) as error:
            raise RingsetError("INVALID_ARGUMENT", f"the request is not JSON: {error}") from error
        headers = {
            "Authorization": f"Bearer {self._key}",
            "Content-Type": "application/json",
            "Idempotency-Key": f"ringset-retry-{uuid.uuid4()}" if key is None else _header_value(key, "key"),
        }
        wait_s = request.get("waitSeconds", _SYNC_WAIT_S) if method == "sync" else 0
        limit_s = self._timeout_s + wait_s if timeout_s is None else timeout_s
        # A handler decides by itself whether it runs a request twice.
        return self._transport.call(f"/v1/{method}", headers, body, limit_s, method != "request")

    def pages(self, method: Method, request: Mapping[str, Any] | None = None) -> Iterator[Json]:
        """Yields every page of a paginated list."""
        page = self.call(method, request)
        yield page
        while token := page.get("nextPageToken"):
            page = self.call(method, {**(request or {}), "pageToken": token})
            yield page


def _checked_url(url: object) -> str:
    """The error does not repeat the URL, which may contain a password."""
    if isinstance(url, str) and re.fullmatch(r"(?i)https?://[^/@?#\s]+(/[!-~]*)?", url.strip()):
        with suppress(ValueError):
            parts = urlsplit(url.strip())
            if parts.hostname and parts.hostname.encode("idna") and parts.port != 0 and not re.search("[?#]", url):
                return parts.geturl().rstrip("/")
    raise RingsetError("INVALID_ARGUMENT", "url must be an http or https URL without a password or a query")


def _header_value(value: str, name: str) -> str:
    if isinstance(value, str) and re.fullmatch("[ -~]+", value):
        return value
    raise RingsetError("INVALID_ARGUMENT", f"{name} must be printable ASCII")
