/*
 * Store files with a core under `faultline sim`: what a core sees of its host, and what comes of its mistakes.
 */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { example, faultline } from "./core-runs.ts";

const fileAt = (folder: string, pattern: string): string =>
  join(folder, globSync(`reports/out/${pattern}`, { cwd: folder })[0] ?? expect.unreachable(`no file is ${pattern}`));

/** Each node has its own register, which promises nothing. `start` also runs that code. */
const storeWith = (code: string, fields = ""): string => `
  import { store } from "faultline";
  export default store({
    nodes: 2, failoverMs: 200, promises: [],
    core: {
      async start(host) {
        const node = { values: new Map(), receive() {} };
        ${code}
        return node;
      },
      receive: (node, message, from) => node.receive(message, from),
      request: ({ values }, [key, value]) => (value ? values.set(key, value) && true : values.get(key)),
    },
    read: (client, key) => client.call([key]),
    write: (client, key, value) => client.call([key, value]),
    ${fields}
  });`;

/** Runs one second with these faults. */
function runWith(store: string, faults = "") {
  const scenario = `
    import { at, scenario } from "faultline";
    export default scenario({ name: "short", cluster: { voters: 2 }, durationMs: 1000, faults: [${faults}] });`;
  const folder = temporaryFolder({ "kv.mjs": store, "short.mjs": scenario });
  const result = faultline(
    folder,
    "sim",
    "--from",
    "short.mjs",
    "--seed",
    "1",
    "--target",
    "./kv.mjs",
    "--verify",
    "--no-shrink",
    "--out",
    "reports/out",
  );
  let traced: string | undefined;
  const trace = (): string =>
    (traced ??= faultline(folder, "replay", fileAt(folder, "short*/plan.json"), "--trace").text);
  const logOf = (node: string): string =>
    trace()
      .split("\n")
      .filter((line) => line.includes(` ms ${node} `))
      .join("\n");
  return { ...result, trace, logOf };
}

describe("the example", () => {
  test("shrinks its bug to a repeated request, which the steps, the page, the trace and a replay show", () => {
    const { folder, search } = example();
    const { status, text } = search("--no-keep-going", "--target", "./paxos/messages.ts");
    expect([status, text]).toEqual([
      1,
      expect.stringMatching(/fault +the request \{ key: .* arrives again \d+ ms later/),
    ]);
    expect(text).toContain('except: { "repeatedRequest"');
    expect(text).toContain("a search of 800 runs");
    const shrunk = fileAt(folder, "*/shrunk.json");
    expect(JSON.parse(readFileSync(shrunk, "utf8")).faults).toMatchObject([{ fault: { fault: "repeatMessage" } }]);
    expect(readFileSync(fileAt(folder, "*/report.html"), "utf8")).toMatch(/n\d→n\d \{ type: .{1,6}accept/);
    const replayed = faultline(folder, "replay", shrunk, "--trace");
    expect(replayed).toEqual({ status: 1, text: expect.stringMatching(/n\d→n\d \{ type: 'prepare'/) });
    // The fault lies long before the wrong answer, and the replay must still have the steps of the search.
    const stepsOf = (printed: string) => printed.match(/^ +\d+\.\d+ s .*/gm);
    expect(stepsOf(text)).toContainEqual(expect.stringMatching(/ fault +the request .* arrives again/));
    expect(stepsOf(faultline(folder, "replay", shrunk).text)).toEqual(stepsOf(text));
  });

  test("is refused by a drill", () => {
    const drilled = faultline(example().folder, "drill", "leader-killed", "--target", "./paxos/messages.ts");
    expect(drilled).toEqual({ status: 2, text: expect.stringContaining("names a core") });
  });
});

describe("a core", () => {
  const restart = `at(200).kill("n1"), at(300).restart("n1")`;

  test("gets each form of Node's timers", () => {
    const code = `
      await process.getBuiltinModule("node:timers/promises").setTimeout(5);
      await process.getBuiltinModule("node:util").promisify(setTimeout)(5);
      clearTimeout(Number(process.getBuiltinModule("node:timers").setTimeout(() => { throw new Error("cleared"); }, 5)));`;
    const { status, text } = runWith(storeWith(code), restart);
    expect(status, text).toBe(0);
  });

  test("gets all messages in their order after a clog, if it excludes late ones", () => {
    const code = `
      let [sent, got] = [0, 0];
      node.receive = (message) => { if (message !== ++got) throw new Error("a gap"); };
      if (host.id === 1) setInterval(() => host.send(2, ++sent), 5);`;
    const store = storeWith(code, `except: { lateMessage: "it uses TCP" },`);
    const { status, text } = runWith(store, `at(200).clogLinks("n1"), at(500).healNetwork()`);
    expect(status, text).toBe(0);
  });

  test("does not get a held message later if a partition has lost it", () => {
    const code = `
      node.receive = (message) => console.log("got", message);
      if (host.id === 1) host.after(350, () => host.send(2, "held")), host.after(950, () => host.send(2, "later"));`;
    const store = storeWith(code, `except: { lateMessage: "it uses TCP" },`);
    const { logOf } = runWith(store, `at(100).clogLinks("n1"), at(500).isolate("n1"), at(600).healNetwork()`);
    expect(logOf("n2").match(/(?<=got )\w+/g)).toEqual(["later"]);
  });

  test("shows no part of a secret in a message", () => {
    const secret = "madeup_7f3a9c1d5e8b2a4c6d8e0f1a3b5c7d9e1f2a3b4c5d";
    vi.stubEnv("MY_API_TOKEN", secret);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { trace } = runWith(storeWith("host.after(300, () => host.send(1, { token: process.env.MY_API_TOKEN }));"));
    expect(trace()).toContain("n2→n1 { token: '***' }");
    expect(trace()).not.toContain(secret.slice(0, 20));
  });

  test("gets the global clocks and timers of its node, which a kill ends", () => {
    const code = `const life = Math.random(); setInterval(() => console.log(life, new Date().getFullYear()), 100);`;
    const faults = `at(200).kill("n1"), at(300).restart("n1"), at(500).clockJump("n2", 400 * 86_400_000)`;
    const { status, text, logOf } = runWith(storeWith(code), faults);
    expect(status, text).toBe(0);
    const lives = logOf("n1").match(/0\.\d+(?= 2026)/g) ?? [];
    expect(lives.filter((life, at) => life !== lives[at - 1])).toHaveLength(2);
    expect([logOf("n1").includes(" 2027"), logOf("n2").includes(" 2027")]).toEqual([false, true]);
  });

  test("meets the faults of single messages", () => {
    const code = `
      let sent = 0;
      node.receive = (message) => console.log("got", message);
      if (host.id === 1) setInterval(() => host.send(2, ++sent), 100);`;
    // The first message comes before the history begins.
    const ends = `from: "n1", to: "n2"`;
    const faults = `at(1).loseMessage({ ${ends} }), at(1).delayMessage({ ${ends}, skip: 1, byMs: 150 }), at(1).repeatMessage({ ${ends}, skip: 3, byMs: 10 })`;
    const { status, text, logOf } = runWith(storeWith(code), faults);
    expect(status, text).toBe(0);
    expect(
      logOf("n2")
        .match(/(?<=got )\d+/g)
        ?.slice(0, 5),
    ).toEqual(["1", "4", "3", "5", "5"]);
  });

  test.for([
    ["an exception", `host.after(300, () => { throw new Error("broken timer"); });`, "broken timer"],
    ["a rejection", `host.after(300, async () => { await 0; throw new Error("broken later"); });`, "broken later"],
    ["a wrong receiver", `host.after(300, () => host.send("n2", 1));`, "is no id of a node"],
  ])("crashes with %s", ([, code = "", words = ""]) => {
    const folder = temporaryFolder({ "kv.mjs": storeWith(code) });
    const result = faultline(folder, "sim", "--seed", "1", "--no-shrink", "--target", "./kv.mjs");
    expect(result).toEqual({ status: 1, text: expect.stringContaining(words) });
  });

  test.for([
    [
      "a real file",
      `process.getBuiltinModule("node:fs").writeFileSync("escaped", "");`,
      "",
      /changes a real file at kv.mjs:8/,
    ],
    [
      "a file that it opens for writing after a restart",
      `const fs = process.getBuiltinModule("node:fs"), log = host.file("log"); if (log.read().length > 0) fs.openSync("escaped", "w"); log.append(1);`,
      "",
      /changes a real file at kv.mjs:8/,
    ],
    [
      "a real socket",
      `process.getBuiltinModule("node:net").createServer().listen(0, "127.0.0.1").unref();`,
      "",
      /real socket/,
    ],
    ["an endless loop", "host.after(300, () => { for (;;); });", "", /callback of n\d .* 5 s of CPU time, at kv.mjs:8/],
    ["a field of processes", "", `ports: ["http"],`, /store.ports: a file with a core/],
    ["invariants without observe", "", "invariants: { always: () => true },", /add observe/],
  ] as const)("is refused with %s", ([, code, fields, words]) => {
    expect(runWith(storeWith(code, fields), restart)).toMatchObject({ status: 2, text: expect.stringMatching(words) });
  });

  test("is refused with an isLeader that returns a promise", () => {
    const store = storeWith("").replace("receive: (", "isLeader: async () => true, receive: (");
    expect(runWith(store)).toMatchObject({ status: 2, text: expect.stringMatching(/isLeader: .*true or false/) });
  });

  test("shows its state to invariants", () => {
    const store = storeWith("", "invariants: { small: (nodes) => nodes.every(({ state }) => state.size < 2) },");
    const observed = store.replace("receive: (", "observe: ({ values }) => ({ size: values.size }), receive: (");
    expect(runWith(observed)).toMatchObject({
      status: 1,
      text: expect.stringContaining('breaks the invariant "small"'),
    });
  });
});
