"""bank.cc's transfers on FastAPI, SQLAlchemy and asyncpg: uvicorn --app-dir examples/bank on_sqlalchemy:app

DATABASE is a URL here, such as postgresql+asyncpg:///bank.
"""
import os
from typing import Any

import tenure.http
import tenure.postgres
from booking import Declined, cents_of, coordinator, new_balance
from fastapi import FastAPI, Header, HTTPException, Request, Response
from sqlalchemy import BigInteger, Column, Text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import declarative_base, sessionmaker

Base: Any = declarative_base()


class Account(Base):
    __tablename__ = "accounts"
    name = Column(Text, primary_key=True)
    cents = Column(BigInteger)


class Transfer(Base):
    __tablename__ = "transfers"
    receipt = Column(BigInteger, primary_key=True)
    account = Column(Text)
    cents = Column(BigInteger)


sessions = sessionmaker(create_async_engine(os.environ["DATABASE"]), class_=AsyncSession)
app = FastAPI()
app.add_middleware(tenure.http.AsgiMiddleware, coordinator=coordinator, scope="bank", database=sessions,
                   caller=lambda scope: Request(scope).headers.get("X-Customer"))


async def book(session: AsyncSession, customer: str, cents: int) -> str:
    """Returns the receipt. The next holder's fence waits for the end of the session's transaction."""
    name = f"accounts/{customer}"
    async with coordinator.lock(name, wait=5) as guard:
        await tenure.postgres.fence_async(session, name, guard.token)
        account = await session.get(Account, customer) or Account(name=customer, cents=0)
        account.cents = new_balance(account.cents, cents)
        booked = Transfer(account=customer, cents=cents)
        session.add_all([account, booked])
        await session.flush()
        return str(booked.receipt)


@app.post("/transfers")
async def transfer(request: Request, x_customer: str = Header()) -> Response:
    try:
        cents = cents_of(await request.body())
        async with sessions.begin() as session:
            response = Response(await book(session, x_customer, cents), 201, media_type="text/plain")
            await tenure.http.complete_async(session, 201, response.headers, response.body)
        return response
    except Declined as decline:
        raise HTTPException(decline.status, str(decline)) from None  # the middleware stores it
