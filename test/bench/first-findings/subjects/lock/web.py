# Books rooms under a lock of redis-py. The bug: a holder still writes after its lock has expired.
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

db = redis.Redis("redis", socket_timeout=5, decode_responses=True)


def book(room, guest):
    lock = db.lock(f"lock:{room}", timeout=30, sleep=1, blocking_timeout=10)
    if not lock.acquire():
        return 503
    try:
        if db.get(f"room:{room}") not in (None, guest):
            return 409
        db.set(f"room:{room}", guest)
        return 201
    finally:
        try:
            lock.release()
        except redis.RedisError as error:
            print("the lock is not released:", error)


class Web(BaseHTTPRequestHandler):
    def do_PUT(self):
        try:
            status = book(*self.path.split("/")[2:])
        except redis.RedisError as error:
            print("no booking:", error)
            status = 503
        self.send_response(status)
        self.end_headers()


ThreadingHTTPServer(("0.0.0.0", 8000), Web).serve_forever()
