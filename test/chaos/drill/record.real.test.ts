import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { run as drill } from "../../../chaos/cli/drill/drill-command.ts";
import { drillOne, OutputError } from "../../../chaos/drill/record/drill-plans.ts";
import { probeMachine } from "../../../chaos/drill/target.ts";
import { HistoryWriter } from "../../../reports/files/run-directory.ts";
import { printedBy } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { drillPlanOf, ownTarget as target } from "./drill-plan.ts";

test("a page that its thread cannot write is an error of the output, not of Faultline", async () => {
  const [out, plan] = [temporaryFolder(), drillPlanOf([], 50, 1)];
  const options = { target, out, machine: await probeMachine(target, "proxy"), signal: new AbortController().signal };
  const { run, directory, keep } = await drillOne(plan, options);
  mkdirSync(join(directory, "report.html"));
  await expect(keep(run)).rejects.toThrow(OutputError);
});

/** After its restart, the server answers each read with a value that no client has written. */
const damagingStore = {
  "server.mjs": `import * as fs from "node:fs";
    import { createServer } from "node:http";
    import { text } from "node:stream/consumers";
    const [directory, host, port] = process.argv.slice(2);
    const [keys, hasRestarted] = [{}, fs.existsSync(directory + "/started")];
    fs.writeFileSync(directory + "/started", "");
    createServer(async (request, response) => {
      if (request.method === "PUT") keys[request.url] = await text(request).catch(() => keys[request.url]);
      response.end(JSON.stringify(hasRestarted ? "damaged" : (keys[request.url] ?? null)));
    }).listen(Number(port), host);`,
  "kv.ts": `import { store } from "faultline";
    export default store({
      nodes: 1, ports: ["http"], promises: ["linearizable-writes", "linearizable-reads"],
      start: (node) => ["node", import.meta.dirname + "/server.mjs", node.directory, node.host, node.ports.http],
      connect: ({ host, ports }) => "http://" + host + ":" + ports.http + "/",
      read: async (url, key) => (await fetch(url + key)).json(),
      write: async (url, key, value) => (await fetch(url + key, { method: "PUT", body: value })).text(),
    });`,
  "kill.ts": `import { at, scenario } from "faultline";
    export default scenario({ name: "kill", durationMs: 500, faults: [at(100).kill("n1"), at(200).restart("n1")] });`,
};

test("a drill reports its violation, although the disk of its history has filled", async () => {
  const folder = temporaryFolder(damagingStore);
  vi.spyOn(HistoryWriter.prototype, "append").mockImplementation((event) => {
    if (JSON.stringify(event).includes("damaged")) throw Object.assign(new Error("no space left"), { code: "ENOSPC" });
  });
  const words = "--from DIR/kill.ts --target DIR/kv.ts --seed 1 --out DIR/out".replaceAll("DIR", folder).split(" ");
  const { code, stdout, stderr } = await printedBy(() => drill(words));
  expect([code, stdout + stderr]).toEqual([
    1,
    expect.stringMatching(/^violated kill seed 1.*cannot be written below/ms),
  ]);
});
