"""A client of examples/orders. protobuf's own messages with the same numbers and types stand in for generated ones."""
import os

import grpc
from google.protobuf.type_pb2 import EnumValue
from google.protobuf.wrappers_pb2 import Int64Value

os.environ['GRPC_ENABLE_FORK_SUPPORT'] = '0'  # the test's children only call exec

HTTP_STATUS = {'ABORTED': 409, 'DEADLINE_EXCEEDED': 503, 'FAILED_PRECONDITION': 402, 'UNAVAILABLE': 503, 'UNKNOWN': 503}
OPTIONS = [('grpc.enable_http_proxy', 0), ('grpc.use_local_subchannel_pool', 1)]


def call(address, method, request, **options):
    """Returns the status that the bank would give, and the reply's number or the error's message."""
    with grpc.insecure_channel(f'ipv4:{address}', OPTIONS) as channel:
        try:
            reply = channel.unary_unary(method)(request.SerializeToString(), **options)
        except grpc.RpcError as error:
            return HTTP_STATUS.get(error.code().name, 500), error.details()
    return 201, Int64Value.FromString(reply).value


def is_serving(address):
    return call(address, '/grpc.health.v1.Health/Check', Int64Value(), timeout=3) == (201, 1)


def book(address, customer, key, cents, timeout_s):
    """A negative amount buys that many nails, which cost one cent each."""
    options = dict(metadata=[('x-customer', customer), ('idempotency-key', key)], timeout=timeout_s)
    if cents > 0:
        return call(address, '/orders.Orders/Deposit', Int64Value(value=cents), **options)
    return call(address, '/orders.Orders/Place', EnumValue(name='nail', number=-cents), **options)
