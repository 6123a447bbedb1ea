# Credits bonus points for orders. The bug: a job's effect and its acknowledgement are two steps, so it can count twice.
import time

import redis

db = redis.Redis("redis", socket_timeout=30, decode_responses=True)


def work():
    while db.lmove("active", "waiting", "RIGHT", "LEFT"):
        print("resuming an unfinished job")
    if order := db.blmove("waiting", "active", 20):
        job = db.hgetall(order)
        db.hincrby("points", job["customer"], job["points"])
        db.lrem("active", 1, order)
        print("finished", order)


while True:
    try:
        work()
    except redis.RedisError as error:
        print("trying again:", error)
        time.sleep(3)
