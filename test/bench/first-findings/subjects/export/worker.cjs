// Exports the sales of a month. The bug: a claim never expires, so no process finishes the export of a killed worker.
const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const { Pool } = require("pg");

const id = randomUUID();
const pool = new Pool({ host: "db", user: "postgres", connectionTimeoutMillis: 5000, query_timeout: 10000 });
pool.on("error", ({ message }) => console.log("a connection is lost:", message));

async function work() {
  const claim = "update exports set worker = $1 where csv is null and (worker is null or worker = $1) returning month";
  for (const { month } of (await pool.query(claim, [id])).rows) {
    const { rows } = await pool.query("select cents from sales where month = $1", [month]);
    await pool.query("update exports set csv = $1 where month = $2", [rows.map(({ cents }) => cents).join(), month]);
    console.log("exported", month);
  }
}

async function main() {
  for (;;) {
    await work().catch(({ message }) => console.log("trying again:", message));
    await sleep(5000);
  }
}

main();
