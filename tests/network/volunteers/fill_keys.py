"""Stores keys of the usual size until the store is full, and prints their number.

    fill_keys.py URI
"""
import asyncio
import itertools
import sys

import tenure

IN_FLIGHT = 256
OUTCOME_BYTES = 200


async def fill(coordinator):
    numbers = itertools.count()

    @coordinator.idempotent('filler')
    async def store(attempt):
        return 'x' * OUTCOME_BYTES

    async def store_until_full():
        for stored in itertools.count():
            try:
                await store(f'{next(numbers):036}')
            except tenure.ResourceExhausted:
                return stored

    return sum(await asyncio.gather(*(store_until_full() for _ in range(IN_FLIGHT))))


if __name__ == '__main__':
    with tenure.open(sys.argv[1], ttl=60) as opened:
        print(asyncio.run(fill(opened)))
