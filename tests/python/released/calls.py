"""Makes calls of idempotent functions with any release of the package, and prints what each returns.

Usage: calls.py URI SCOPE GROUP. A result has its attempt's token, so only a replay prints the same again.
"""
import dataclasses
import datetime
import enum
import sys
import typing
import uuid
import zoneinfo
from decimal import Decimal

import tenure

Currency = enum.Enum('Currency', 'EUR USD')
Item = typing.TypeVar('Item')


def usual_tags():
    return ['web']


@dataclasses.dataclass
class Order:
    amount: Decimal
    currency: Currency = Currency.EUR
    parts: list = dataclasses.field(default_factory=list)
    tags: list = dataclasses.field(default_factory=usual_tags)
    fee: Decimal = dataclasses.field(default_factory=Decimal)


def plain():
    return [None, 1, 1.0, True, 'é\udcff', (1, [2]), {'b': {}, 'a': None}, {7: 'seven'}]


def typed():
    instant = datetime.datetime(2026, 3, 28, tzinfo=zoneinfo.ZoneInfo('Europe/Berlin'))
    return [Decimal('4.90'), uuid.UUID(int=7), b'\xff', {1, 2}, instant, instant.date(), datetime.timedelta(1),
            {Currency.USD: (1, 2)}, Order(Decimal(5)), Order(Decimal(5), Currency.USD, [Order(Decimal(1))], ['gift'])]


def emptied():
    return [Order(Decimal(5), tags=[])]


def models():
    import pydantic

    class Options(pydantic.BaseModel, extra='allow'):
        express: bool = False

    class Page(pydantic.BaseModel, typing.Generic[Item]):
        items: list[Item]

    class Payment(pydantic.BaseModel):
        cents: int = pydantic.Field(alias='sum')
        card: pydantic.SecretStr | None = None
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)
        tags: list[str] = pydantic.Field(default_factory=usual_tags)
        options: Options = pydantic.Field(default_factory=Options)
        _rate: int = pydantic.PrivateAttr(3)

    return [Payment(sum=5), Payment(sum=5, card=None), Payment(sum=5, card='visa', id=uuid.UUID(int=7)),
            Options(gift=True), Page[int](items=[1]), pydantic.RootModel[list[int]]([1])]


def rows():
    import sqlmodel

    class Sale(sqlmodel.SQLModel, table=True):
        id: int | None = sqlmodel.Field(default=None, primary_key=True)
        cents: int
        note: str | None = None

    engine = sqlmodel.create_engine('sqlite://')
    sqlmodel.SQLModel.metadata.create_all(engine)
    saved = Sale(cents=5, note=None) if group == 'rows_with_none' else Sale(cents=5)
    with sqlmodel.Session(engine) as session:
        session.add(saved)
        session.commit()
        session.refresh(saved)
    return [saved, Sale(cents=6)]


GROUPS = dict(plain=plain, typed=typed, emptied=emptied, models=models, rows=rows, rows_with_none=rows)

uri, scope, group = sys.argv[1:]
coordinator = tenure.open(uri)


@coordinator.idempotent(scope)
def echo(attempt, value=1):
    if group.startswith('rows'):  # 0.4.0 cannot return one
        return attempt.token
    return [attempt.token, value]


print(tenure.__file__)
for number, value in enumerate(GROUPS[group]()):
    print(ascii(echo(f'key-{number}', value)))

if group == 'typed':  # 0.3.0 has no methods
    class Shop:
        @coordinator.idempotent(lambda self: scope)
        def charge(self, attempt, amount):
            return attempt.token

    print(Shop().charge('method', Decimal(5)))
