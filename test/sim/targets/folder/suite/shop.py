# A shop and its database, which keeps each key in a file. Without the variable BUG, both are correct.
import _socket, posix, sys, time

bug = posix.environ.get(b"BUG", b"").decode()
kept = None


def db(verb, key, other=None):
    exists = posix.access(key, 0)
    if verb == "add":
        open(key, "w").close()
    elif verb == "drop" and exists:
        posix.unlink(key)
    elif verb == "move" and exists:
        posix.rename(key, other)
    elif verb == "fresh":
        exists = exists and time.time() - posix.stat(key).st_mtime < 5
    return "yes" if exists else "no"


def ask(line):
    global kept
    link = kept or _socket.socket()
    try:
        if link is not kept:
            link.settimeout(3)
            link.connect((b"localhost", 5100))
        link.sendall(line.encode())
        reply = link.recv(9)
        if not reply:
            raise OSError("the database has closed the connection")
    except OSError:
        kept = kept if bug == "stuck" else None
        raise
    kept = link if bug in ("stuck", "stale") else None
    return reply == b"yes"


def status_of(method, name):
    if name == "error":
        return 500
    if name == "result":
        return 200 if any(time.sleep(1) or ask("drop done") for _ in range(5)) else 204
    if name == "coin" and method == "GET":
        return 200 if ask("has left") != ask("has right") else 404
    if name == "coin":
        here, there = ("left", "right") if ask("has left") else ("right", "left")
        if bug != "halves":
            ask(f"move {here} {there}")
        elif ask(f"drop {here}"):
            ask(f"add {there}")
        return 200
    if method == "PUT":
        return 409 if ask(f"add {name}") else 201
    verb = "drop" if method == "DELETE" else "fresh" if name.startswith("session") else "has"
    return 200 if ask(f"{verb} {name}") else 404


def web(method, path, *_):
    try:
        status = status_of(method, path[1:])
    except OSError as error:
        print(error)
        status = 404 if bug == "hides" and method == "GET" else 503
    return f"HTTP/1.0 {status} Status\r\n\r\n"


def work():
    try:
        if ask("drop job" if bug == "loses" else "has job"):
            time.sleep(0.2)
            ask("add done" if bug == "loses" else "move job done")
    except OSError as error:
        print(error)


role = sys.argv[1]
while role == "worker":
    work()
    time.sleep(4)
if role == "db" and not posix.access("right", 0) and db("add", "started") == "no":
    db("add", "left")
server = _socket.socket()
server.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
server.bind((b"127.0.0.1", int(posix.environ[b"PORT"])))
server.listen()
while True:
    client = _socket.socket(fileno=server._accept()[0])
    client.settimeout(None if bug in ("stuck", "stale") else 20)
    try:
        while words := client.recv(999).decode().split():
            client.sendall(globals()[role](*words).encode())
    except OSError as error:
        print(error)
    client.close()
