from __future__ import annotations

import dataclasses
import json
import re
from typing import Collection

from .. import errors
from .._wait_notice import log

_BODY_BYTES_MAX = 16 << 20


@dataclasses.dataclass
class Answer:
    """An HTTP response. It is stored as in tenure/http/idempotent_handler.h."""

    status: int = 500
    headers: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    body: bytearray = dataclasses.field(default_factory=bytearray)

    @staticmethod
    def problem(status: int, title: str) -> Answer:
        headers = [("Content-Type", "application/problem+json")] + [("Retry-After", "1")] * (status in (409, 503))
        return Answer(status, headers, bytearray(json.dumps({"status": status, "title": title}).encode()))

    @staticmethod
    def failure(cause: Exception) -> Answer:
        passes = isinstance(cause, errors.Error) and errors.may_retry(cause)
        log.warning("a request with an Idempotency-Key has failed: %r", cause, exc_info=None if passes else cause)
        if passes:
            return Answer.problem(503, "Send the request again, with the same Idempotency-Key")
        return Answer.problem(500, "There is no answer, but the request may have taken effect")

    @staticmethod
    def replay(stored: bytes) -> Answer:
        parts = re.fullmatch(rb"([2-5]\d\d)\n((?:[^\n]+\n)*)\n(.*)", stored, re.S)
        if parts is None:
            raise errors.Internal("what is stored is no answer: use another scope")
        headers = re.findall(r"([^:\n]*):(.*)", parts[2].decode("latin-1"))
        return Answer(int(parts[1]), [*headers, ("Idempotent-Replayed", "true")], bytearray(parts[3]))

    @property
    def is_temporary(self) -> bool:
        return self.status >= 500 or self.status in (307, 308, 401, 408, 409, 423, 425, 429)

    @property
    def is_cut(self) -> bool:
        return len(self.body) > _BODY_BYTES_MAX

    def write(self, more: bytes) -> None:
        if not self.is_cut:
            self.body += more

    def encode(self, names: Collection[str]) -> bytes:
        lines = (f"{name}:{value}\n" for name, value in self.headers if name.lower() in names and "\n" not in value)
        return f"{self.status:d}\n{''.join(lines)}\n".encode("latin-1") + self.body
