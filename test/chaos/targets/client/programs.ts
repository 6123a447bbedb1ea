/*
 * Small programs for `faultline run`. They use the JSON gateway, so they need only Node.
 */

const client = `
const [endpoint] = process.env.ETCD_ENDPOINTS.split(",");
const call = async (path, body) => {
  const response = await fetch(endpoint + "/v3/" + path, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
};
const key = btoa("n");
const read = async () => Number(atob((await call("kv/range", { key })).kvs?.[0].value ?? btoa("0")));
const write = (number) => call("kv/put", { key, value: btoa(number) });
`;

/** Writes a leased key once, and renews the lease until it has expired. */
const registration = `${client}
  const { ID } = await call("lease/grant", { TTL: 5 });
  await call("kv/put", { key: btoa("svc/" + process.env.FAULTLINE_INSTANCE), lease: ID });
  console.log("registered");
  if (process.argv[2] !== "ends") setInterval(() => {}, 1000);
  while ((await call("lease/keepalive", { ID }).catch(() => ({ result: { TTL: 1 } }))).result?.TTL !== undefined) {
    await new Promise((resolve) => setTimeout(resolve, 200));
  }`;

export const programs = {
  "register.mjs": registration,
  /** Pings over HTTP/2, and notes when an answer takes as long as its lease lasts. */
  "pings.mjs": `
    import { writeFileSync } from "node:fs";
    import { connect } from "node:http2";
    const session = connect(process.env.ETCD_ENDPOINTS).on("error", () => {});
    // A server refuses frequent pings on a connection without a stream.
    const headers = { ":method": "POST", ":path": "/etcdserverpb.Watch/Watch", "content-type": "application/grpc" };
    session.request(headers).on("error", () => {});
    const ping = () =>
      session.ping((error, tookMs) => {
        if (tookMs > 5000) writeFileSync("silent", "");
        if (!error) setTimeout(ping, 50);
      });
    session.once("connect", ping);
    ${registration}`,
  /** Needs the set-up, fails at its first start, and then serves HTTP. */
  "fails-once.mjs": `${client}
    import { existsSync, writeFileSync } from "node:fs";
    import { createServer } from "node:http";
    const { FAULTLINE_DIR: dir, FAULTLINE_INSTANCE: instance } = process.env;
    if (!existsSync(dir + "/set-up")) process.exit(8);
    await write(1);
    if (!existsSync(dir + "/" + instance)) {
      writeFileSync(dir + "/" + instance, "");
      process.exit(9);
    }
    createServer((_request, response) => write(2).finally(() => response.end())).listen(process.argv[2], "127.0.0.1");`,
  "gives-up.mjs": `${client}
    for (;;) await write(1).then(() => new Promise((resolve) => setTimeout(resolve, 20)), () => process.exit(5));`,
  "other-paths.mjs": `
    import { match, ok } from "node:assert";
    const get = async (path, options) => (await fetch(process.argv[2] + path, options)).text();
    match(await get("/readyz"), /^ok/);
    match(await get("/metrics"), /etcd_server_has_leader 1/);
    match(await get("/v2/keys/a", { method: "PUT", body: new URLSearchParams({ value: "b" }) }), /"value":"b"/);
    ok((await get("/v2/members")).includes(process.argv[2]));`,
  /** Two instances read before either writes, so one addition is always lost. */
  "lose.mjs": `${client}
    import { readdirSync, writeFileSync } from "node:fs";
    const old = await read();
    writeFileSync(process.argv[2] + "/read-" + process.argv[3], "");
    while (readdirSync(process.argv[2]).filter((name) => name.startsWith("read-")).length < 2) await read();
    await write(old + 1);
    console.log("added 1 to", old);`,
  "once.mjs": `${client} await write(1);`,
  /** Ends at once. It leaves a process with its own session, one without variables, and one that makes the first call. */
  "daemons.sh": `
    setsid sleep 600 & echo $! >>pids
    env -i sleep 600 & echo $! >>pids
    (trap 'sleep 0.2; touch shut-down; exit' TERM; until [ "$(wc -l <pids)" = 3 ]; do sleep 0.1; done
     "$1" once.mjs; while true; do sleep 1; done) & echo $! >>pids`,
  "expect-two.mjs": `${client}
    const stored = await read();
    console.error("the counter is", stored);
    process.exit(stored === 2 ? 0 : 1);`,
  /** Prints the id of its process, and writes until it is stopped. */
  "server.mjs": `${client}
    import { appendFileSync } from "node:fs";
    appendFileSync(process.argv[2], process.pid + "\\n");
    for (let number = 0; ; number++) {
      await write(number).catch((error) => console.error(error.message));
      await new Promise((resolve) => setTimeout(resolve, 20));
    }`,
};
