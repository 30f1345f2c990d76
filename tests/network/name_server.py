"""A name server that a test can break. RFC 1035, 4.1 has the format of its messages."""
import collections
import socket
import struct
import threading

NOERROR, SERVFAIL, NXDOMAIN, REFUSED = 0, 2, 3, 5
SILENT = -1
_TYPES = {1: socket.AF_INET, 28: socket.AF_INET6}  # A and AAAA
_HEADER_BYTES = 12
_RECURSIVE_RESPONSE = 0x8180
_NAME_OF_QUESTION = 0xc000 | _HEADER_BYTES


class NameServer:
    def __init__(self, ip='127.0.0.1'):
        self.addresses = {}  # by name: one IP address, a list, or a function that returns a list
        self.cached = {}  # by the asker's IP address: the addresses that its cache still has
        self.fault = None
        self.given = collections.Counter()  # how often each IP address was in an answer
        self._socket = socket.socket(socket.AF_INET6 if ':' in ip else socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((ip, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            query, sender = self._socket.recvfrom(512)
            fault = self.fault
            if fault != SILENT:
                self._socket.sendto(self._answer(query, fault, sender[0]), sender)

    def _answer(self, query, fault, asker):
        labels, at = [], _HEADER_BYTES
        while length := query[at]:
            labels.append(query[at + 1:at + 1 + length].decode())
            at += 1 + length
        kind, = struct.unpack_from('!H', query, at + 1)
        address = {**self.addresses, **self.cached.get(asker, {})}.get('.'.join(labels))
        if callable(address):
            address = address()
        code = fault or (NOERROR if address else NXDOMAIN)
        records = []
        for each in [address] if isinstance(address, str) else address or []:
            family = socket.AF_INET6 if ':' in each else socket.AF_INET
            if code == NOERROR and _TYPES.get(kind) == family:
                packed = socket.inet_pton(family, each)
                records.append(struct.pack('!HHHIH', _NAME_OF_QUESTION, kind, 1, 0, len(packed)) + packed)
                self.given[each] += 1
        header = query[:2] + struct.pack('!5H', _RECURSIVE_RESPONSE | code, 1, len(records), 0, 0)
        return header + query[_HEADER_BYTES:at + 5] + b''.join(records)
