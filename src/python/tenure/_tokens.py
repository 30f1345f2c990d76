"""Finds a fencing token in what a program sends to its database."""
from __future__ import annotations

import decimal
import re
from typing import Collection, Mapping

# A whole number that is not part of a name, and is no placeholder such as $1.
_NUMBER = re.compile(r"(?<![\w$])[0-9]+(?!\w)")


def is_in_statement(sql: str, tokens: Collection[int]) -> bool:
    return any(str(each) in sql and str(each) in _NUMBER.findall(sql) for each in tokens)


def has_token(value: object, tokens: Collection[int]) -> bool:
    """`value` is a statement's parameters, or the value of a column.

    A longer text that only mentions the token, such as a message for a table of logs, fences nothing.
    """
    if isinstance(value, (int, float, decimal.Decimal)):
        return not isinstance(value, bool) and value in tokens
    if isinstance(value, str):
        return value in map(str, tokens)
    if isinstance(value, bytes):
        return has_token(value.decode("latin-1"), tokens)
    if isinstance(value, Mapping):
        return has_token(list(value.values()), tokens)
    if isinstance(value, (list, tuple)):
        return any(has_token(each, tokens) for each in value)
    if type(value).__name__ in ("Json", "Jsonb"):  # the wrappers of psycopg 3 and 2
        return has_token([getattr(value, "obj", None), getattr(value, "adapted", None)], tokens)
    return False
