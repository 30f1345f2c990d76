"""The rules of docs/use/http.md, as one table. http_test.py runs each case on C++, ASGI and WSGI."""
import dataclasses

WRITE = "INSERT INTO payments (card) VALUES ('visa')"
OVERDRAW = 'UPDATE accounts SET cents = cents - 500'  # fails on a constraint
HEADERS = {'location': 'http://h/1', 'set-cookie': 'a', 'x': 'b'}  # of each handler. A replay has only the first
BODY_BYTES_MAX = 4


@dataclasses.dataclass
class Handler:
    status: int = 201
    statements: tuple = (WRITE,)  # only with a database. The handler ignores a failed constraint
    meanwhile: tuple = ()  # steps that happen before it ends
    completes: bool = True  # False: in Python, it refuses as its framework does, and does not call complete()
    fails: str = ''  # 'lost lock' or 'bug'
    body: bytes = b'\n\n\xff'


@dataclasses.dataclass
class Post:
    """A request, and its answer. The handler must run if there is one, and otherwise must not."""
    gets: int
    handler: Handler | None = None
    replayed: bool = False
    key: str | None = 'k'
    caller: object = 'alice'
    target: str = '/payments'
    body: bytes = b'500'


@dataclasses.dataclass
class Sql:
    statement: str


@dataclasses.dataclass
class Deploy:
    """Changes the options of the service, and has_route."""
    changes: dict


CLUSTER_FORGETS = 'the cluster forgets'  # as when a lease and a retention end
CLUSTER_STOPS = 'the cluster stops'
REFUSE_KEYS = Sql('CREATE TRIGGER refuse BEFORE INSERT ON tenure_kit.keys EXECUTE FUNCTION disk_is_full()')
ADMIT_KEYS = Sql('DROP TRIGGER IF EXISTS refuse ON tenure_kit.keys')


@dataclasses.dataclass
class Case:
    name: str
    steps: list
    booked: int  # the rows of WRITE in the end, if there is a database
    stores: tuple = ('cluster', 'database')
    trait: str = ''  # that a service must have


def paid(**request):
    return Post(201, Handler(), **request)


def declined(status, **request):
    return Post(status, Handler(status, statements=(), completes=False), **request)


def replay(status, **request):
    return Post(status, replayed=True, **request)


DATABASE = ('database',)
CLUSTER = ('cluster',)

CASES = [
    # ---- Keys and callers
    Case('retry_gets_the_first_answer', [paid(), replay(201), replay(201, key=' "k"')], booked=1),
    Case('key_belongs_to_its_request', [
        paid(), Post(422, body=b'501'), Post(422, target='/payments/2'), Post(422, target='/payments?to=/'),
        replay(201, target='/payments/')], booked=1),
    Case('bad_request_is_refused', [
        Post(400, key=None), Post(400, key='""'), Post(400, key='k, l'), Post(400, key='é'), Post(400, key='k' * 256),
        Post(401, caller=None), Post(401, caller=''), Post(413, body=b'50000'), paid(key='k' * 255)], booked=1),
    Case('callers_have_their_own_keys', [paid(), paid(caller='bob')], booked=2),
    Case('caller_can_be_a_number', [
        paid(caller=42), replay(201, caller='42'), paid(caller=0), replay(201, caller='0')], booked=2),
    Case('services_have_their_own_keys', [paid(), Deploy({'scope': 'sandbox'}), paid()], booked=2),
    Case('option_admits_requests_without_a_key', [
        Deploy({'admit_without_key': True}), paid(), replay(201), Post(400, key='""'), CLUSTER_STOPS,
        paid(key=None), paid(key=None), paid(key=None, caller=None), Post(429, Handler(429), key=None)], booked=4),

    # ---- Temporary answers
    Case('temporary_answer_is_not_stored', [
        *(Post(status, Handler(status)) for status in (307, 308, 401, 408, 409, 423, 425, 429, 500, 502)),
        paid()], booked=1),
    Case('failure_is_not_stored', [
        Post(503, Handler(fails='lost lock')), Post(500, Handler(fails='bug')), paid()], booked=1),
    Case('running_request_keeps_its_key', [
        Post(201, Handler(meanwhile=(Post(409), Post(422, body=b'501')))), replay(201)], booked=1),
    Case('new_request_needs_the_cluster', [CLUSTER_STOPS, Post(503)], booked=0),

    # ---- A decline is recorded before it is sent
    *(Case(f'decline_with_{status}_is_recorded', [declined(status), replay(status)], booked=0)
      for status in (400, 402, 422)),
    Case('each_decline_of_a_handler_is_recorded', [
        declined(403), replay(403), declined(404, key='l'), replay(404, key='l')], booked=0, trait='shows_handler'),
    Case('decline_can_have_writes', [Post(403, Handler(403)), replay(403)], booked=1),
    Case('decline_after_a_failed_constraint_is_recorded', [
        Post(403, Handler(403, statements=(WRITE, OVERDRAW))), replay(403),
        Post(402, Handler(402, statements=(WRITE, OVERDRAW), completes=False), key='l'), replay(402, key='l')],
        booked=0, stores=DATABASE),
    Case('success_is_recorded_only_with_its_writes', [
        Post(500, Handler(statements=(WRITE, OVERDRAW))), paid()], booked=1, stores=DATABASE),
    Case('paused_run_cannot_book_a_declined_key', [
        replay(402, handler=Handler(meanwhile=(CLUSTER_FORGETS, declined(402))))], booked=0, stores=DATABASE),
    Case('paused_run_cannot_decline_a_booked_key', [
        replay(201, handler=Handler(402, (OVERDRAW,), meanwhile=(CLUSTER_FORGETS, paid()), completes=False))],
        booked=1, stores=DATABASE),
    Case('paused_run_cannot_book_a_booked_key', [
        replay(201, handler=Handler(202, meanwhile=(CLUSTER_FORGETS, paid())))], booked=1, stores=DATABASE),
    Case('decline_that_cannot_be_recorded_is_not_sent', [
        REFUSE_KEYS, Post(503, Handler(402, (OVERDRAW,), completes=False)), ADMIT_KEYS, paid()],
        booked=1, stores=DATABASE),
    Case('refusal_of_an_old_copys_router_does_not_stick', [
        Deploy({'has_route': False}), Post(404), Deploy({'has_route': True}), paid()], booked=1, trait='shows_router'),
    Case('other_refusal_of_unknown_origin_is_not_recorded', [
        declined(404), declined(403), paid()], booked=1, stores=DATABASE, trait='shows_nothing'),
    Case('other_refusal_of_unknown_origin_is_stored', [
        declined(404), replay(404)], booked=0, stores=CLUSTER, trait='shows_nothing'),

    # ---- A committed answer is always replayed
    Case('replay_needs_no_cluster', [
        paid(), CLUSTER_STOPS, replay(201), Post(422, body=b'501')], booked=1, stores=DATABASE),
    Case('replay_does_not_ask_the_cluster', [
        paid(), CLUSTER_FORGETS, Deploy({'database': False}), Post(202, Handler(202)),
        Deploy({'database': True}), replay(201)], booked=1, stores=DATABASE),
    Case('replay_does_not_wait_for_a_run_that_holds_the_key', [
        paid(), Sql("UPDATE tenure_kit.keys SET key = 'unseen'"),
        replay(201, handler=Handler(202, meanwhile=(Sql("UPDATE tenure_kit.keys SET key = 'k'"), replay(201))))],
        booked=1, stores=DATABASE),
    Case('refused_request_hides_no_answer', [
        paid(), CLUSTER_FORGETS, Post(422, body=b'501'), replay(201)], booked=1, stores=DATABASE),
    Case('answer_that_the_database_has_lost_is_not_replayed', [
        paid(), Sql('TRUNCATE payments, tenure_kit.keys'), paid()], booked=1, stores=DATABASE),
    Case('copies_with_and_without_a_database_replay_each_other', [
        Deploy({'database': False}), paid(key='old'),
        Deploy({'database': True, 'also_in_cluster': True}), replay(201, key='old'), paid(), declined(402, key='l'),
        Deploy({'database': False}), replay(201), replay(402, key='l')], booked=1, stores=DATABASE),
    Case('replay_reaches_the_copies_without_a_database', [
        Deploy({'also_in_cluster': True}), paid(), CLUSTER_FORGETS, replay(201),
        Deploy({'database': False}), replay(201)], booked=1, stores=DATABASE),
    Case('replay_needs_no_cluster_beside_such_copies_either', [
        Deploy({'also_in_cluster': True}), paid(), CLUSTER_STOPS, replay(201)], booked=1, stores=DATABASE),

    # ---- The cluster cannot store the answer
    Case('answer_is_sent_although_the_cluster_stops', [Post(201, Handler(meanwhile=(CLUSTER_STOPS,)))], booked=1),
    Case('long_answer_is_sent_once', [Post(201, Handler(body=b'x' * 70_000)), Post(500)], booked=0, stores=CLUSTER),
    Case('long_answer_is_replayed', [Post(201, Handler(body=b'x' * 70_000)), replay(201)], booked=1, stores=DATABASE),
    Case('long_answer_is_replayed_beside_copies_without_a_database', [
        Deploy({'also_in_cluster': True}), Post(201, Handler(body=b'x' * 70_000)), replay(201)],
        booked=1, stores=DATABASE),
]
