/*
 * Small programs for `faultline run`. They use the JSON gateway, so they need only Node.
 */

const client = `
const [endpoint] = process.env.ETCD_ENDPOINTS.split(",");
const call = async (path, body) => {
  const response = await fetch(endpoint + "/v3/kv/" + path, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
};
const key = btoa("n");
const read = async () => Number(atob((await call("range", { key })).kvs?.[0].value ?? btoa("0")));
const write = (number) => call("put", { key, value: btoa(number) });
`;

export const programs = {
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
