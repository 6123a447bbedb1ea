/*
 * An independent writer. It sends a put to one machine after the other, and prints the time of each acknowledgement.
 */
import { networkInterfaces } from "node:os";

if (networkInterfaces().bridge?.[0].address !== "10.0.0.254") throw new Error("start this writer with lab.sh run");

let count = 0;
setInterval(async () => {
  const request = { method: "POST", body: JSON.stringify({ key: btoa("writer") }), signal: AbortSignal.timeout(5_000) };
  const answer = await fetch(`http://10.0.0.${(count++ % 3) + 1}:2379/v3/kv/put`, request)
    .then((response) => response.text())
    .catch(String);
  if (answer.includes('"revision"')) process.stdout.write(`${performance.now()}\n`);
}, 150);
