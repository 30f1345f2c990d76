"""A web handler that charges once for each key, however often its client retries (docs/use/python.md).

    tenure serve &
    TENURE_CLUSTER=tenure://127.0.0.1:7400 LEDGER=/tmp/ledger.db gunicorn --chdir examples --workers 4 payments:app
    curl -X POST -H 'Idempotency-Key: order-4711' 'http://127.0.0.1:8000/?card=visa-1&cents=500'
"""
import contextlib
import json
import os
import sqlite3
import urllib.parse
from typing import Any, Callable

import tenure

coordinator = tenure.open(os.environ["TENURE_CLUSTER"], ttl=5)


def write_charge(key: str, card: str, cents: int) -> int:
    """Returns the receipt's number. A worker can die right after this write, so the write records the key."""
    with contextlib.closing(sqlite3.connect(os.environ["LEDGER"], timeout=30)) as ledger, ledger:
        ledger.execute("CREATE TABLE IF NOT EXISTS charges (receipt INTEGER PRIMARY KEY, key UNIQUE, card, cents)")
        ledger.execute("INSERT OR IGNORE INTO charges (key, card, cents) VALUES (?, ?, ?)", (key, card, cents))
        return int(ledger.execute("SELECT receipt FROM charges WHERE key = ?", (key,)).fetchone()[0])


@coordinator.idempotent("payments", wait=20)
def charge(attempt: tenure.Attempt, card: str, cents: int) -> dict[str, int]:
    return {"receipt": write_charge(attempt.key, card, cents), "attempt": attempt.number}


def answer(request: dict[str, Any]) -> tuple[str, object]:
    query = dict(urllib.parse.parse_qsl(request["QUERY_STRING"]))
    key, card, cents = request.get("HTTP_IDEMPOTENCY_KEY"), query.get("card"), query.get("cents", "")
    if request["REQUEST_METHOD"] != "POST" or not key or not card or not cents.isdecimal() or len(cents) > 12:
        return "400 Bad Request", {"error": "POST with card, cents and the header Idempotency-Key"}
    try:
        return "200 OK", charge(key, card, int(cents))
    except (tenure.AlreadyExists, tenure.InvalidArgument) as error:
        return "422 Unprocessable Content", {"error": str(error)}
    except tenure.Error as error:
        return "503 Service Unavailable", {"error": f"{error}; send the request again, with the same key"}


def app(request: dict[str, Any], start_response: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
    status, body = answer(request)
    start_response(status, [("Content-Type", "application/json")])
    return [json.dumps(body).encode() + b"\n"]
