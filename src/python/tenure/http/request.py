from __future__ import annotations

import dataclasses
import hashlib
import re
import uuid

from .._kit import Key
from .answer import Answer
from .coverage import Route

_KEY = re.compile("[ -~]{1,255}")


@dataclasses.dataclass
class Request:
    """What identifies a request. C++ and all releases derive the same Key from it."""

    caller: object
    key_header: str
    method: str
    route: Route
    query: bytes
    body: bytes

    def refusal(self, body_bytes_max: int) -> Answer | None:
        if not self._caller_id():
            return Answer.problem(401, "The caller is not known")
        if not _KEY.fullmatch(self._key()) or "," in self.key_header:  # a comma joins repeated headers
            return Answer.problem(400, "Send one Idempotency-Key of 1 to 255 ASCII characters, without a comma")
        if len(self.body) > body_bytes_max:
            return Answer.problem(413, "The body is too long")
        return None

    def key_in(self, scope: str) -> Key:
        path = self.route.path.encode(errors="surrogateescape")
        target = path.removesuffix(b"/")  # routers redirect between /pay/ and /pay
        if self.query:
            target += b"?" + self.query
        fingerprint = hashlib.sha256(self.method.encode() + b" " + target + b"\n" + self.body)
        caller = hashlib.sha256(self._caller_id())
        return Key(f"{scope}/{caller.hexdigest()}", self._key(), fingerprint.hexdigest())

    def _key(self) -> str:
        key = self.key_header.strip(" \t")
        is_quoted = len(key) >= 2 and key[0] == key[-1] == '"'  # as in the draft. Most clients send no quotes
        return key[1:-1] if is_quoted else key

    def _caller_id(self) -> bytes:
        """Empty if there is no caller."""
        caller = self.caller
        if isinstance(caller, bytes):
            return caller
        if isinstance(caller, str):
            return caller.encode(errors="surrogateescape")
        if isinstance(caller, int) and not isinstance(caller, bool):
            return b"%d" % caller
        if isinstance(caller, uuid.UUID):
            return str(caller).encode()
        if not caller:
            return b""
        raise TypeError(f"`caller` must return an id as text, an int or a UUID, not {type(caller).__name__}")
