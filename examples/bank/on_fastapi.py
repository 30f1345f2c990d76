"""bank.cc's transfers on FastAPI: uvicorn --app-dir examples/bank on_fastapi:app"""
import functools
import os
from typing import Any, Iterator

import psycopg
import tenure.http
from booking import Declined, book, coordinator
from fastapi import Depends, FastAPI, Header, HTTPException, Request, Response

connect = functools.partial(psycopg.connect, os.environ["DATABASE"])  # or a pool's `connection`
app = FastAPI()
app.add_middleware(tenure.http.AsgiMiddleware, coordinator=coordinator, scope="bank", database=connect,
                   caller=lambda scope: Request(scope).headers.get("X-Customer"))


def transaction() -> Iterator[Any]:
    """It may commit after the handler has answered. The middleware holds that answer back.

    A handler with background tasks must commit by itself, because FastAPI can run them before this ends.
    """
    with connect() as connection:
        yield connection.cursor()


async def body_of(request: Request) -> Any:
    return await request.body()


@app.post("/transfers")
def transfer(x_customer: str = Header(), body: Any = Depends(body_of), cursor: Any = Depends(transaction)) -> Response:
    try:
        receipt = book(cursor, x_customer, body)
    except Declined as decline:
        raise HTTPException(decline.status, str(decline)) from None  # the middleware stores it
    response = Response(receipt, 201, media_type="text/plain")
    tenure.http.complete(cursor, 201, response.headers, response.body)
    return response
