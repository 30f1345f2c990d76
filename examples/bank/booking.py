"""What the two Python services share. bank.cc says how to set them up, and how to send a transfer."""
from typing import Any

import tenure.postgres

coordinator = tenure.start_replica()  # with several workers, TENURE_CLUSTER must be a tenure:// address


def book(cursor: Any, account: str, amount: bytes) -> tuple[int, str]:
    """Runs inside the request's transaction. The next holder's fence waits for its end."""
    cents = int(amount) if amount.isdigit() and len(amount) < 10 else 0
    if not cents:
        return 400, "send a number of cents"
    with coordinator.lock(name := f"accounts/{account}", wait=5) as guard:
        tenure.postgres.fence(cursor, name, guard.token)
        cursor.execute("SELECT cents FROM accounts WHERE name = %s", [account])
        balance = (cursor.fetchone() or [0])[0] + cents
        cursor.execute("INSERT INTO accounts VALUES (%s, %s) ON CONFLICT (name) DO UPDATE SET cents = excluded.cents",
                       [account, balance])
        cursor.execute("INSERT INTO transfers VALUES (DEFAULT, %s, %s) RETURNING receipt", [account, cents])
        return 201, str(cursor.fetchone()[0])
