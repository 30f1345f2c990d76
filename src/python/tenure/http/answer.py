from __future__ import annotations

import dataclasses
import json
import re
from typing import Collection

from .. import errors

_BODY_BYTES_MAX = 16 << 20
_STORED = re.compile(rb"(?P<status>[2-5]\d\d)\n(?P<headers>(?:[^\n]+\n)*)\n(?P<body>.*)", re.DOTALL)
_STORED_HEADER = re.compile(r"([^:\n]*):(.*)")


@dataclasses.dataclass
class Answer:
    """An HTTP response. It is stored as in tenure/http/internal/answers.h."""

    status: int = 500
    headers: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    body: bytearray = dataclasses.field(default_factory=bytearray)

    @staticmethod
    def problem(status: int, title: str) -> Answer:
        """RFC 9457."""
        headers = [("Content-Type", "application/problem+json")]
        if status in (409, 503):
            headers.append(("Retry-After", "1"))
        if status == 401:
            headers.append(("WWW-Authenticate", "Bearer"))  # RFC 9110, 15.5.2
        body = json.dumps({"status": status, "title": title})
        return Answer(status, headers, bytearray(body.encode()))

    @staticmethod
    def failure(may_retry: bool) -> Answer:
        if may_retry:
            return Answer.problem(503, "Send the request again, with the same Idempotency-Key")
        return Answer.problem(500, "There is no answer, but the request may have taken effect")

    @staticmethod
    def replay(stored: bytes) -> Answer:
        parts = _STORED.fullmatch(stored)
        if parts is None:
            raise errors.Internal("what is stored is no answer: use another scope")
        headers = _STORED_HEADER.findall(parts["headers"].decode("latin-1"))
        headers.append(("Idempotent-Replayed", "true"))
        return Answer(int(parts["status"]), headers, bytearray(parts["body"]))

    @property
    def is_temporary(self) -> bool:
        """Whether the client repeats its request."""
        return self.status >= 500 or self.status in (307, 308, 401, 408, 409, 423, 425, 429)

    @property
    def is_success(self) -> bool:
        return self.status < 300 or self.status in (302, 303)  # a form's success is a redirect

    @property
    def is_decline(self) -> bool:
        """Whether the client concludes that its request has no effect, and will have none."""
        return self.status >= 400 and not self.is_temporary

    @property
    def is_cut(self) -> bool:
        return len(self.body) > _BODY_BYTES_MAX

    @property
    def has_its_announced_length(self) -> bool:
        return any(name.lower() == "content-length" and value == str(len(self.body)) for name, value in self.headers)

    def write(self, more: bytes) -> None:
        if not self.is_cut:
            self.body += more

    def add_length(self) -> None:
        """Lets the client see that the body is whole, even if the server then drops the connection."""
        if self.status not in (204, 304) and all(name.lower() != "content-length" for name, _ in self.headers):
            self.headers.append(("Content-Length", str(len(self.body))))

    def encode(self, header_names: Collection[str]) -> bytes:
        """The status, a line for each of these headers, an empty line, and the body."""
        head = f"{self.status:d}\n"
        for name, value in self.headers:
            if name.lower() in header_names and "\n" not in value:
                head += f"{name}:{value}\n"
        return head.encode("latin-1") + b"\n" + self.body
