/*
 * Folders whose drivers use real clients. Each driver places one order with retries and checks the count, and then makes one
 * request without any retry. With BUG=yes, the service stores a repeated order again.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { folderWith } from "./scripts.ts";

/** It has no word that accuses, and names an error that the driver has overcome. */
export const complaint = "too many orders (last error: connection reset)";

const modules = join(import.meta.dirname, "../../../../node_modules");
const python = "/usr/bin/python3";
const redis = `redis: exec redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1`;
const postgres =
  existsSync("/usr/lib/postgresql") && `/usr/lib/postgresql/${readdirSync("/usr/lib/postgresql")[0]}/bin`;

/** It answers with 503 while Redis is away. The header and the body are two sends. */
const web = {
  Procfile: `${redis}\nweb: exec "$TEST_DIR/helper_web"`,
  helper_web: String.raw`#!/usr/bin/perl
$SIG{PIPE} = "IGNORE"; $SIG{ALRM} = sub {};
socket S, 2, 1, 0; setsockopt S, 1, 2, 1; bind S, pack "S n x12", 2, 8000; listen S, 9;
while (1) {
  accept C, S or next;
  if (fork) { close C; next }
  while (sysread C, $_, 4096) {
    alarm 2; $n = ""; socket R, 2, 1, 0;
    connect R, pack "S n a4 x8", 2, 6379, scalar gethostbyname "redis"
      and syswrite R, ($ENV{BUG} ? "rpush" : "sadd") . " orders a\r\n" and sysread R, $n, 99;
    alarm 0; ($status, $body) = $n =~ /^:(\d)/ ? (200, $1) : (503, "-");
    syswrite C, "HTTP/1.1 $status X\r\nContent-Length: 1\r\n\r\n"; syswrite C, $body;
  }
  exit;
}`,
};

const inPython = (order: string): string => `#!${python}
import os, sys, time
${order}
while True:
    try: count = order(); break
    except Exception: time.sleep(3)
if count > 1: sys.exit("${complaint}")
order()
`;

const inNode = (order: string): string => `#!${process.execPath}
${order}
const retried = () => order().catch(() => new Promise((done) => setTimeout(done, 3000)).then(retried));
retried().then((count) => {
  if (count <= 1) return order();
  console.log("${complaint}");
  setTimeout(() => process.exit(1), 500);
});`;

const goDriver = `package main
import ("errors"; "io"; "log"; "net/http"; "time")
func order() (string, error) {
  answer, err := (&http.Client{Timeout: 4 * time.Second}).Post("http://web:8000/orders", "", nil)
  if err != nil { return "", err }
  defer answer.Body.Close()
  if answer.StatusCode != 200 { return "", errors.New("no order") }
  body, err := io.ReadAll(answer.Body)
  return string(body), err
}
func main() {
  count, err := order()
  for ; err != nil; count, err = order() { time.Sleep(3 * time.Second) }
  if count > "1" { log.Fatal("${complaint}") }
  if _, err = order(); err != nil { log.Fatal(err) }
}`;

const grpcHead = `const grpc = require("${modules}/@grpc/grpc-js"), same = (it) => it;`;
const write = (files: Record<string, string>): string => folderWith({ eventually_a: "true", ...files });
const works = (program: string, ...words: string[]): boolean => spawnSync(program, words).status === 0;
const hasRedis = (): boolean => works("redis-server", "--version");

/** `needs` names the Debian packages. */
export const clientFolders = [
  {
    client: "curl",
    needs: "curl and redis-server",
    isPresent: () => hasRedis() && works("curl", "--version"),
    write: () =>
      write({
        ...web,
        singleton_driver_a: `order() { curl -sf -m 4 -X POST http://web:8000/orders; }
          until count=$(order); do sleep 3; done
          [ $count -le 1 ] || { echo "${complaint}"; exit 1; }
          order`,
      }),
  },
  {
    client: "requests",
    needs: "python3-requests and redis-server",
    isPresent: () => hasRedis() && works(python, "-c", "import requests"),
    write: () =>
      write({
        ...web,
        singleton_driver_a: inPython(`import requests
session = requests.Session()
def order():
    answer = session.post("http://web:8000/orders", timeout=4)
    answer.raise_for_status()
    return answer.json()`),
      }),
  },
  {
    client: "net/http",
    needs: "golang-go and redis-server",
    isPresent: () => hasRedis() && works("go", "version"),
    write() {
      const cwd = write({ ...web, "main.go": goDriver });
      execFileSync("go", ["build", "-o", "singleton_driver_a", "main.go"], { cwd });
      return cwd;
    },
  },
  {
    client: "redis-py",
    needs: "python3-redis and redis-server",
    isPresent: () => hasRedis() && works(python, "-c", "import redis"),
    write: () =>
      write({
        Procfile: redis,
        singleton_driver_a: inPython(`import redis
client = redis.Redis("redis", socket_timeout=4)
def order(): return (client.rpush if os.environ.get("BUG") else client.sadd)("orders", "a")`),
      }),
  },
  {
    client: "node-postgres",
    needs: "postgresql",
    isPresent: () => Boolean(postgres) && works(`${postgres}/postgres`, "--version"),
    write: () =>
      write({
        Procfile: `db: [ -d pg ] || { ${postgres}/initdb -U app pg && echo "host all all all trust" >>pg/pg_hba.conf; }; exec ${postgres}/postgres -D pg -h 0.0.0.0 -k /tmp`,
        first_a: `[ -n "$BUG" ] || key=unique; ${postgres}/psql -h db -U app -c "create table orders (id int $key)" postgres`,
        singleton_driver_a: inNode(`const { Client } = require("${modules}/pg");
async function order() {
  const client = new Client({ host: "db", user: "app", database: "postgres", connectionTimeoutMillis: 4000, query_timeout: 4000 });
  client.on("error", (error) => console.log(error.message));
  try {
    await client.connect();
    await client.query("insert into orders values (1) on conflict do nothing");
    return (await client.query("select * from orders")).rowCount;
  } finally { await client.end(); }
}`),
      }),
  },
  {
    client: "grpc-js",
    needs: "nothing",
    isPresent: () => true,
    write: () =>
      write({
        Procfile: `api: exec "$TEST_DIR/helper_api"`,
        helper_api: `#!${process.execPath}
${grpcHead}
const fs = require("fs"), server = new grpc.Server();
server.register("/shop/Order", (call, done) => {
  fs.writeFileSync("/notes/orders", "a", { flag: process.env.BUG ? "a" : "w" });
  done(null, fs.readFileSync("/notes/orders"));
}, same, same, "unary");
server.bindAsync("0.0.0.0:8000", grpc.ServerCredentials.createInsecure(), same);`,
        singleton_driver_a: inNode(`${grpcHead}
const client = new grpc.Client("api:8000", grpc.credentials.createInsecure());
const order = () => new Promise((done, fail) => client.makeUnaryRequest("/shop/Order", same, same, Buffer.from("a"),
  { deadline: Date.now() + 4000 }, (error, orders) => error ? fail(error) : done(orders.length)));`),
      }),
  },
];
