"""What the services in Python share. bank.cc says how to set them up, and how to send a transfer."""
import re
from typing import Any

import tenure.postgres

coordinator = tenure.start_replica()  # with several workers, TENURE_CLUSTER must be a tenure:// address


class Declined(Exception):
    def __init__(self, status: int, reason: str) -> None:
        super().__init__(reason)
        self.status = status


def cents_of(amount: bytes) -> int:
    if not re.fullmatch(rb"-?\d{1,9}", amount) or int(amount) == 0:
        raise Declined(400, "send a number of cents")
    return int(amount)


def new_balance(balance_cents: int, cents: int) -> int:
    if balance_cents + cents < 0:
        raise Declined(402, "insufficient funds")
    return balance_cents + cents


def book(cursor: Any, account: str, amount: bytes) -> str:
    """Returns the receipt. Runs inside the request's transaction, and the next holder's fence waits for its end."""
    cents = cents_of(amount)
    name = f"accounts/{account}"
    with coordinator.lock(name, wait=5) as guard:
        tenure.postgres.fence(cursor, name, guard.token)
        cursor.execute("SELECT cents FROM accounts WHERE name = %s", [account])
        row = cursor.fetchone()
        cursor.execute("INSERT INTO accounts VALUES (%s, %s) ON CONFLICT (name) DO UPDATE SET cents = excluded.cents",
                       [account, new_balance(row[0] if row else 0, cents)])
        cursor.execute("INSERT INTO transfers VALUES (DEFAULT, %s, %s) RETURNING receipt", [account, cents])
        return str(cursor.fetchone()[0])
