# The server of store.mjs.
import _pickle, json, os, signal, socket, sys, threading, traceback

host, port, path, place, moment, mistake = sys.argv[1:]

def closed_connection():
    with socket.create_server(("127.0.0.1", 0)) as peer:
        connection = socket.create_connection(peer.getsockname())
        peer.accept()[0].close()
        return connection

def misbehave(missing=None):
    if mistake == "runtime": missing.load()
    if mistake == "twin": missing.load()
    if mistake == "raised": raise RuntimeError("the index is behind")
    if mistake == "assertion": assert missing
    if mistake == "none": _pickle.load(closed_connection().makefile("rb"))
    if mistake == "torn": _pickle.load(open("/data/empty", "w+b"))
    if mistake == "sdk":
        record = {"display_type": "Always", "message": "misbehave never runs", "hit": True, "condition": False}
        with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as output:
            print(json.dumps({"antithesis_assert": record}), file=output)

def reach(now):
    global moment
    if moment != now: return
    moment = "past"
    if place == "main": misbehave()
    if place == "child": os.spawnv(os.P_WAIT, sys.executable, [sys.executable, *sys.argv[:4], "alone", now, mistake])
    if place == "thread":
        thread = threading.Thread(target=misbehave)
        thread.start()
        thread.join()
    if place == "handler":
        try: misbehave()
        except Exception: print(traceback.format_exc(), flush=True)

def serve(connection):
    record = connection.makefile("rb").read()
    try:
        if file.write(record) < len(record): return
        os.fsync(file.fileno())
    except OSError:
        traceback.print_exc()
        return reach("fault")
    connection.sendall(os.pread(file.fileno(), 1 << 20, 0) + b".")

if place == "alone": sys.exit(misbehave())
print("loaded the index", flush=True)
if os.path.exists(path): reach("start")
file = open(path, "a+b", buffering=0)
signal.signal(signal.SIGTERM, lambda *_: sys.exit(reach("stop")))
listener = socket.create_server((host, int(port)))
while True:
    with listener.accept()[0] as connection:
        try: serve(connection)
        except ConnectionError: traceback.print_exc()
