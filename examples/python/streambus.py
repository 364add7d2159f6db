"""A small StreamBus client: Python's standard library, one thread, one connection.

It follows docs/reference/writing-a-client.md section by section, and its codecs come from docs/protocol/messages.json.
Read it as an example of how a client works, and copy what you need. It is slow, and it knows no codec but gzip.
"""
import base64
import gzip
import json
import os
import random
import select
import socket
import struct
import time
from pathlib import Path

PROTOCOL = Path(__file__).resolve().parents[2] / 'docs/protocol'


# ---- Messages: docs/reference/protocol.md, "Frames and messages"

tables = json.loads((PROTOCOL / 'messages.json').read_text())
messages = {row['name']: row for row in tables['messages']}
names = {row['api']: row['name'] for row in tables['messages']}
error_file = json.loads((PROTOCOL / 'errors.json').read_text())
errors = {row['code']: row for row in error_file['errors']}
close_codes = {row['code']: row for row in error_file['closeCodes']}
NUMBERS = {'bool': '?', 'u8': 'B', 'i16': 'h', 'u16': 'H', 'i32': 'i', 'u32': 'I', 'i64': 'q', 'f64': 'd'}


def encode(kind, value):
    if kind.endswith('[]'):
        return struct.pack('>I', len(value)) + b''.join(encode(kind[:-2], item) for item in value)
    if kind in NUMBERS:
        return struct.pack('>' + NUMBERS[kind], value)
    if kind == 'string':
        return struct.pack('>H', len(value.encode())) + value.encode()
    if kind == 'bytes':
        return struct.pack('>I', len(value)) + value
    if kind == 'uuid':
        return bytes.fromhex(value)
    return encode_fields(tables['structures'][kind], value)


def encode_fields(rows, values):
    return b''.join(encode(row['type'], values[row['name']]) for row in rows)


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, count):
        self.at += count
        if self.at > len(self.data):
            raise ValueError('a message ends too early')
        return self.data[self.at - count:self.at]

    def decode(self, kind):
        if kind.endswith('[]'):
            return [self.decode(kind[:-2]) for _ in range(self.decode('u32'))]
        if kind in NUMBERS:
            code = '>' + NUMBERS[kind]
            return struct.unpack(code, self.take(struct.calcsize(code)))[0]
        if kind == 'string':
            return self.take(self.decode('u16')).decode()
        if kind == 'bytes':
            return self.take(self.decode('u32'))
        if kind == 'uuid':
            return self.take(16).hex()
        return self.fields(tables['structures'][kind])

    def fields(self, rows):
        return {row['name']: self.decode(row['type']) for row in rows}


def message(name, correlation_id, /, **values):
    row = messages[name]
    body = encode_fields(row['fields'], values)
    return struct.pack('>IHHI', 8 + len(body), row['api'], 0, correlation_id) + body


# ---- Record batches: docs/reference/protocol.md, "Record batches"

def crc_table():
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
        yield byte


CRC = list(crc_table())


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(value):
    value = value << 1 ^ value >> 63
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    return bytes(out + bytes([value]))


def read_varint(reader):
    value = shift = 0
    while True:
        byte = reader.take(1)[0]
        value |= (byte & 127) << shift
        shift += 7
        if byte < 128:
            return value >> 1 ^ -(value & 1)


def nullable(data):
    return varint(-1) if data is None else varint(len(data)) + data


def encode_batch(records, producer_id, epoch, sequence):
    base = records[0]['timestamp']
    body = b''
    for index, record in enumerate(records):
        fields = b'\0' + varint(record['timestamp'] - base) + varint(index)
        fields += nullable(record['key']) + nullable(record['value']) + varint(len(record['headers']))
        fields += b''.join(nullable(name.encode()) + nullable(value) for name, value in record['headers'])
        body += varint(len(fields)) + fields
    largest = max(record['timestamp'] for record in records)
    count = len(records)
    checked = struct.pack('>hiqqqhii', 0, count - 1, base, largest, producer_id, epoch, sequence, count) + body
    return struct.pack('>qiibI', 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def decode_batches(data):
    reader = Reader(data)
    while reader.at < len(data):
        offset, length = struct.unpack('>qi', reader.take(12))
        batch = Reader(reader.take(length))
        batch.take(4 + 1 + 4)
        attributes, _, base, largest, _, _, _, count = struct.unpack('>hiqqqhii', batch.take(40))
        if attributes & 32:
            continue
        codec = attributes & 7
        if codec not in (0, 1):
            raise ValueError(f'this client has no codec {codec}')
        body = Reader(gzip.decompress(batch.data[49:]) if codec == 1 else batch.data[49:])
        for _ in range(count):
            read_varint(body)
            body.take(1)
            timestamp = base + read_varint(body)
            position = read_varint(body)
            key, value = read_nullable(body), read_nullable(body)
            headers = [(read_nullable(body).decode(), read_nullable(body)) for _ in range(read_varint(body))]
            yield {'offset': offset + position, 'timestamp': largest if attributes & 8 else timestamp,
                   'key': key, 'value': value, 'headers': headers}


def read_nullable(reader):
    length = read_varint(reader)
    return None if length < 0 else reader.take(length)


def murmur2(data):
    mask, m = 0xFFFFFFFF, 0x5BD1E995
    h = 0x9747B28C ^ len(data)
    end = len(data) - len(data) % 4
    for at in range(0, end, 4):
        k = int.from_bytes(data[at:at + 4], 'little') * m & mask
        k = (k ^ k >> 24) * m & mask
        h = (h * m & mask) ^ k
    if end < len(data):
        h = (h ^ int.from_bytes(data[end:], 'little')) * m & mask
    h = (h ^ h >> 13) * m & mask
    return h ^ h >> 15


# ---- A WebSocket (RFC 6455)

class ClosedError(Exception):
    def __init__(self, code):
        super().__init__(f'the connection ended with close code {code}')
        self.code = code


class WebSocket:
    def __init__(self, host, port):
        self.socket = socket.create_connection((host, port), 10)
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall(
            f'GET / HTTP/1.1\r\nHost: {host}:{port}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n'
            f'Sec-WebSocket-Key: {key}\r\nSec-WebSocket-Version: 13\r\n'
            f'Sec-WebSocket-Protocol: streambus.v1\r\n\r\n'.encode())
        self.buffer, self.parts, self.close_code = b'', b'', None
        while b'\r\n\r\n' not in self.buffer:
            self.buffer += self.read()
        head, self.buffer = self.buffer.split(b'\r\n\r\n', 1)
        if b' 101 ' not in head.split(b'\r\n')[0]:
            raise OSError(head.decode())

    def read(self):
        data = self.socket.recv(1 << 16)
        if not data:
            raise ClosedError(1006)
        return data

    def send(self, payload, opcode=2):
        size = len(payload)
        head = bytes([128 | opcode])
        if size < 126:
            head += bytes([128 | size])
        elif size < 65536:
            head += struct.pack('>BH', 128 | 126, size)
        else:
            head += struct.pack('>BQ', 128 | 127, size)
        mask = os.urandom(4)
        padded = int.from_bytes(payload, 'big') ^ int.from_bytes((mask * (size // 4 + 1))[:size], 'big')
        self.socket.sendall(head + mask + padded.to_bytes(size, 'big'))

    def receive(self, timeout):
        """The frames that have arrived. If there is none, waits for as long as `timeout` seconds."""
        if self.close_code:
            raise ClosedError(self.close_code)
        if select.select([self.socket], [], [], timeout)[0]:
            self.buffer += self.read()
        frames = []
        while (frame := self.next_frame()) is not None:
            opcode, is_last, payload = frame
            if opcode == 8:
                # What came before it, such as Failure, is still to be read.
                self.close_code = struct.unpack('>H', payload[:2])[0] if payload else 1005
            if opcode == 9:
                self.send(payload, 10)
            if opcode in (0, 1, 2):
                self.parts += payload
                if is_last:
                    frames.append(self.parts)
                    self.parts = b''
        return frames

    def next_frame(self):
        data = self.buffer
        if len(data) < 2:
            return None
        size, at = data[1] & 127, 2
        if size > 125:
            at = 4 if size == 126 else 10
            if len(data) < at:
                return None
            size = int.from_bytes(data[2:at], 'big')
        if len(data) < at + size:
            return None
        self.buffer = data[at + size:]
        return data[0] & 15, data[0] >= 128, data[at:at + size]

    def close(self):
        try:
            self.send(struct.pack('>H', 1000), 8)
        finally:
            self.drop()

    def drop(self) -> None:
        self.socket.close()


# ---- The client: docs/reference/writing-a-client.md

CREDIT = 1 << 20
MAX_IN_FLIGHT = 5
ANSWER_SECONDS = 30


class RefusedError(Exception):
    """The broker answered with an error that the client can't handle by itself."""

    def __init__(self, error):
        super().__init__(f"{error['name']}: {error['text']}")


# Programs may catch them by these names too.
Closed, Refused = ClosedError, RefusedError


def error_of(code, text):
    return {**errors.get(code, errors[-1]), 'text': text}


class Partition:
    """A partition, and the records for it that aren't stored yet."""

    def __init__(self):
        self.id = None
        self.producer = None
        self.sequence = 0
        self.batches = []       # oldest first
        self.retries = 0
        self.retry_at = 0


class Batch:
    def __init__(self, records):
        self.records = records
        self.sequence = None
        self.state = 'new'      # new, sent or refused


class Client:
    def __init__(self, host, port, token=None):
        self.address, self.token = (host, port), token
        self.topics = {}            # name -> partitions
        self.subscriptions = {}     # id -> partition, next offset, callback
        self.next_id = 0
        self.attempts = 0
        self.failure = None         # why the broker closes the connection
        self.must_refresh = False
        self.connect()

    # Connect

    def connect(self):
        while True:
            try:
                self.open()
                return
            except (OSError, ClosedError) as error:
                self.pause(error)

    def pause(self, error):
        row = close_codes.get(getattr(error, 'code', None))
        if row and not row['reconnect']:
            raise RefusedError(self.failure) if self.failure else error
        ceiling = min(2, 0.1 * 2 ** self.attempts)
        self.attempts += 1
        time.sleep(ceiling * random.uniform(0.5, 1))

    def open(self):
        self.pending, self.out, self.failure = {}, [], None
        self.socket = WebSocket(*self.address)
        hello = self.request('Hello', protocolVersion=1, clientName='python-example 1.0')
        if self.token is not None:
            self.request('Authenticate', mechanism='TOKEN', token=self.token)
        self.limits = self.wait(hello)
        self.attempts = 0
        self.last_sent = time.monotonic()
        self.refresh()
        for partitions in self.topics.values():
            for partition in partitions:
                for batch in partition.batches:
                    batch.state = 'new'
                partition.retry_at = 0
        for number in self.subscriptions:
            self.subscribe_again(number)

    def request(self, name, then=None, /, **values):
        self.next_id += 1
        self.out.append(message(name, self.next_id, **values))
        self.pending[self.next_id] = (then or (lambda answer, error: None), time.monotonic())
        return self.next_id

    def wait(self, number):
        """The answer to a request. Everything else that arrives is handled, too."""
        answers = []
        self.pending[number] = (lambda answer, error: answers.append((answer, error)), time.monotonic())
        while not answers:
            self.step(1)
        answer, error = answers[0]
        if error:
            raise RefusedError(error)
        return answer

    def step(self, timeout):
        if self.out:
            self.socket.send(b''.join(self.out))
            self.out = []
            self.last_sent = time.monotonic()
        for frame in self.socket.receive(timeout):
            reader = Reader(frame)
            while reader.at < len(frame):
                length, api, flags, number = struct.unpack('>IHHI', reader.take(12))
                self.handle(names.get(api), flags, number, Reader(reader.take(length - 8)))

    def handle(self, name, flags, number, body):
        if flags & 1:
            then, _ = self.pending.pop(number, (None, 0))
            if then and flags & 2:
                error = body.fields(tables['structures']['ErrorBody'])
                then(None, error_of(error['code'], error['message']))
            elif then:
                then(body.fields(messages[name]['response']), None)
        elif name == 'Delivery':
            delivery = body.fields(messages[name]['fields'])
            self.delivered(delivery['subscriptionId'], delivery['batches'])
        elif name == 'SubscriptionEnd':
            end = body.fields(messages[name]['fields'])
            self.ended(end['subscriptionId'], error_of(end['code'], end['message']))
        elif name == 'Failure':
            end = body.fields(messages[name]['fields'])
            self.failure = error_of(end['code'], end['message'])

    # Find the partitions

    def open_topic(self, name):
        """Call it before you produce to a topic or subscribe to it."""
        self.topics.setdefault(name, [])
        self.refresh()

    def refresh(self):
        if not self.topics:
            return
        found = self.wait(self.request('Metadata', all=False, names=sorted(self.topics)))['topics']
        missing = set(self.topics) - {topic['name'] for topic in found}
        if missing:
            raise RefusedError(error_of(3, f'there is no topic {", ".join(missing)}'))
        for topic in found:
            partitions = self.topics[topic['name']]
            partitions += [Partition() for _ in topic['partitions'][len(partitions):]]
            for partition, row in zip(partitions, topic['partitions'], strict=False):
                if partition.id != row['partitionId']:
                    partition.id, partition.producer = row['partitionId'], None

    # Produce

    def produce(self, topic, key, value, headers=()):
        """Queues a record; `run` sends it."""
        partitions = self.topics[topic]
        partition = partitions[(murmur2(key or b'') & 0x7FFFFFFF) % len(partitions)]
        record = {'timestamp': int(time.time() * 1000), 'key': key, 'value': value, 'headers': headers}
        last = partition.batches[-1] if partition.batches else None
        if last and last.state == 'new' and last.sequence is None and len(last.records) < 100:
            last.records.append(record)
        else:
            partition.batches.append(Batch([record]))

    def send(self):
        for partitions in self.topics.values():
            for partition in partitions:
                self.send_partition(partition)

    def send_partition(self, partition):
        states = {batch.state for batch in partition.batches}
        if 'refused' in states:
            # Wait until everything has an answer, then until the pause is over.
            if 'sent' in states or time.monotonic() < partition.retry_at:
                return
            for batch in partition.batches:
                batch.state = 'new'
        if not partition.batches:
            return
        if partition.producer is None:
            if 'sent' in states:
                return
            partition.producer = self.wait(self.request('InitProducerId'))
            partition.sequence = 0
            for batch in partition.batches:
                batch.sequence = None
        for batch in partition.batches[:MAX_IN_FLIGHT]:
            if batch.state == 'new':
                self.send_batch(partition, batch)

    def send_batch(self, partition, batch):
        if batch.sequence is None:
            batch.sequence = partition.sequence
            partition.sequence = (partition.sequence + len(batch.records)) % 2 ** 31
        producer = partition.producer
        data = encode_batch(batch.records, producer['producerId'], producer['producerEpoch'], batch.sequence)
        batch.state = 'sent'
        self.request('Produce', lambda answer, error: self.produced(partition, batch, error),
                     partitionId=partition.id, acks=-1, batch=data)

    def produced(self, partition, batch, error):
        if error is None or error['action'] == 'continue':
            partition.batches.remove(batch)
            partition.retries = 0
            return
        batch.state = 'refused'
        if batch is not partition.batches[0]:
            return
        action = error['action']
        if action == 'new producer id':
            partition.producer = None
        elif action == 'refresh metadata':
            self.must_refresh = True
        elif action == 'split batch' and len(batch.records) > 1:
            half = len(batch.records) // 2
            first, second = Batch(batch.records[:half]), Batch(batch.records[half:])
            first.sequence, second.sequence = batch.sequence, (batch.sequence + half) % 2 ** 31
            partition.batches[:1] = [first, second]
        elif action != 'retry':
            raise RefusedError(error)
        partition.retry_at = time.monotonic() + min(1, 0.05 * 2 ** partition.retries)
        partition.retries += 1

    # Consume

    def subscribe(self, topic, on_record):
        """Calls `on_record` for each record of the topic, from the earliest on."""
        for partition in self.topics[topic]:
            number = len(self.subscriptions)
            self.subscriptions[number] = [partition, -2, on_record]
            self.subscribe_again(number)

    def subscribe_again(self, number):
        partition, offset, _ = self.subscriptions[number]

        def started(answer, error):
            if error:
                self.ended(number, error)
            else:
                self.subscriptions[number][1] = answer['offset']

        self.request('Subscribe', started, subscriptionId=number, partitionId=partition.id, offset=offset,
                     creditBytes=min(CREDIT, self.limits['maxCreditBytes']))

    def ended(self, number, error):
        if error['action'] != 'retry':
            raise RefusedError(error)
        self.subscribe_again(number)

    def delivered(self, number, batches):
        subscription = self.subscriptions[number]
        for record in decode_batches(batches):
            if record['offset'] >= subscription[1]:
                subscription[1] = record['offset'] + 1
                subscription[2](record)
        self.out.append(message('Credit', 0, subscriptionId=number, creditBytes=len(batches)))

    # Reconnect

    def run(self, until):
        """Works until the function returns true."""
        while not until():
            try:
                if self.must_refresh:
                    self.must_refresh = False
                    self.refresh()
                self.send()
                if time.monotonic() - self.last_sent > self.limits['idleTimeoutMs'] / 3000:
                    self.request('Ping')
                self.step(0.02)
                if any(time.monotonic() - since > ANSWER_SECONDS for _, since in self.pending.values()):
                    raise TimeoutError('a request has no answer')
            except (OSError, ClosedError) as error:
                self.socket.drop()
                self.pause(error)
                self.connect()

    def close(self):
        """Waits until every record is stored."""
        self.run(lambda: not any(partition.batches for topic in self.topics.values() for partition in topic))
        self.socket.close()
