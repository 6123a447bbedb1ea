/*
 * Nothing of a node outlives its kill, and nothing reaches the real computer.
 */

import { generateKeyPairSync } from "node:crypto";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { nodePrograms, runLone } from "./lone.ts";
import type { LoneResult, LoneTask } from "./lone-runner.ts";

interface Case extends Omit<LoneTask, "file"> {
  readonly source: string;
  readonly expected: object;
}

const refused = (source: string, action: string): Case => ({
  source: `try { ${source} } catch {} console.log("goes on");`,
  expected: { lines: [], obstacle: expect.stringMatching(`^lone ${action} at case-\\d+.mts:2:.*--guest native`) },
});
const missing = (source: string, code: string): Case => ({
  source: `try { ${source} } catch (error) { console.log(error.code ?? error.message); }`,
  expected: { lines: [code], code: 0 },
});
const twice = (source: string, lines: readonly unknown[], how?: Partial<LoneTask>): Case => ({
  source,
  starts: 2,
  ...how,
  expected: { lines, code: 0 },
});
const sizes = 'console.log(["a", "b"].map((it) => fs.existsSync(it) ? fs.statSync(it).size : 0).join())';

const { privateKey } = generateKeyPairSync("ec", { namedCurve: "secp224r1" });
const ecKey = JSON.stringify(privateKey.export({ format: "pem", type: "pkcs8" }));

const cases: Record<string, Case> = {
  "a restart has fresh globals and modules": twice(
    `console.log(typeof early, typeof late, "last" in [], "mark" in fs, process.env.X, Math.random() === 7, Error.stackTraceLimit);
     globalThis.early = 1; fs.mark = 1; process.env.X = "x"; Math.random = () => 7; Error.stackTraceLimit = 3;
     Array.prototype.last = function () { return this.at(-1); };
     setTimeout(() => { global.late = 2; setTimeout(() => console.log(early, late, [3].last(), Math.random())); });`,
    [1, 2].flatMap(() => ["undefined undefined false false undefined false 10", "1 2 3 7"]),
  ),
  "a node that catches its kill changes nothing": twice(
    `if (isFirst) {
       setTimeout(() => console.log("timer"));
       process.on("exit", () => console.log("exit"));
       for (;;) try { fs.writeFileSync("a", "1"); break; } catch {}
       for (const go of [() => fs.writeFileSync("b", "1"), () => fs.promises.writeFile("b", "1"), () => console.log("on"),
         () => net.createServer().listen(7000)]) try { go(); } catch {}
       await null; fs.writeFileSync("b", "1");
     } else { ${sizes}; net.createServer().listen(7000).unref(); }`,
    ["0,0"],
    { killAtEffect: 2 },
  ),
  "a node that catches its exit changes nothing": twice(
    `if (isFirst) { fs.writeFile("a", "1", () => {}); try { process.exit(); } finally { fs.writeFileSync("b", "1"); } } ${sizes}`,
    ["0,0"],
  ),
  ...Object.fromEntries(
    Object.entries({
      "synchronous calls": 'fs.writeFileSync(name, "123", { flush })',
      callbacks: 'new Promise((done) => fs.writeFile(name, "123", { flush }, done))',
      promises: 'fs.promises.writeFile(name, "123", { flush })',
      streams: 'new Promise((done) => fs.createWriteStream(name, { flush }).end("123").on("close", done))',
    }).map(([kind, write]) => [
      `a power loss keeps only what ${kind} have synced`,
      twice(
        `if (isFirst) for (const [name, flush] of [["a", true], ["b", false]]) await ${write}; ${sizes}`,
        ["3,3", "3,0"],
        {
          losesPower: true,
        },
      ),
    ]),
  ),
  "all clocks are simulated": {
    source: `console.log(new Date().getUTCFullYear(), new (new Date().constructor)().getUTCFullYear(), performance.now() < 100,
      Function("return process")() === process, process.getBuiltinModule("os").hostname());`,
    expected: { lines: ["2026 2026 true true lone"], code: 0 },
  },
  "an id of version 7 and the navigator are simulated": {
    source: `const id = require("crypto").randomUUIDv7();
      console.log(Math.abs(parseInt(id.replace("-", "").slice(0, 12), 16) - Date.now()) < 2,
        /^[\\da-f]{8}-[\\da-f]{4}-7[\\da-f]{3}-[89ab][\\da-f]{3}-[\\da-f]{12}$/.test(id),
        navigator.hardwareConcurrency,
        Math.abs(Temporal.Now.instant().epochMilliseconds - Date.now()) < 2);`,
    expected: { lines: ["true true 1 true"], code: 0 },
  },
  "a package can name its resources as Node names its jobs": {
    source: `for (const type of ["UNDICI_REQUEST", "ZLIB"]) new (require("async_hooks").AsyncResource)(type);
      fs.writeFile("a", "", (...results) => console.log(results));`,
    expected: { lines: ["[ null ]"], code: 0 },
  },
  "an uncaught error names its source": {
    source: "setTimeout(function tick() { (null as any).x; });",
    expected: { lines: expect.arrayContaining([expect.stringMatching(/at .*tick.*case-\d+.mts:2:/)]), code: 1 },
  },
  "an error of a file keeps the callers": {
    source: 'const c = () => fs.readFileSync("none"), b = () => c(), a = () => b(), outer = () => a(); outer();',
    expected: { lines: expect.arrayContaining([expect.stringContaining("at outer (")]), code: 1 },
  },
  "a restart has Node's defaults": twice(
    `const events = require("events"), { defaultOptions } = require("util").inspect, { Transform } = require("stream");
     const show = () => console.log(events.defaultMaxListeners, defaultOptions.depth, net.getDefaultAutoSelectFamily(), Transform.prototype.z);
     show(); setTimeout(show);
     events.defaultMaxListeners = defaultOptions.depth = Transform.prototype.z = 5; net.setDefaultAutoSelectFamily(false);`,
    [1, 2].flatMap(() => ["10 2 true undefined", "5 5 false 5"]),
  ),
  "events and files have simulated times": {
    source: 'console.log(new Event("a").timeStamp < 40, Math.abs(new File([], "a").lastModified - Date.now()) < 2)',
    expected: { lines: ["true true"], code: 0 },
  },
  "a node can catch a missing package, and hear its warnings": {
    source: `process.on("warning", (it) => console.log(it.code));
      try { require("not-installed"); } catch (error) { process.emitWarning("text", "Own", error.code); }`,
    expected: { lines: ["(node) Own: text", "MODULE_NOT_FOUND"], code: 0 },
  },
  "an error without a stack is a crash too": {
    source: "Error.stackTraceLimit = 0; setTimeout(() => (null as any).x);",
    expected: { lines: expect.arrayContaining([expect.stringContaining("TypeError")]), code: 1 },
  },
  "an error of a built-in callback is a crash too": {
    source: "Promise.resolve(1n).then(JSON.stringify);",
    expected: { lines: expect.arrayContaining([expect.stringContaining("BigInt")]), code: 1 },
  },
  "a socket whose write makes progress is not idle, and connects only once": {
    source: `net.createServer((peer) => peer.on("data", () => setTimeout(() => peer.resume(), 10, peer.pause()))).listen(7000).unref();
      const socket = net.connect(7000).setTimeout(100, () => console.log("idle")).on("error", (it) => console.log(it.code));
      socket.write(Buffer.alloc(5e6), () => socket.connect(7000));`,
    expected: { lines: ["EISCONN"], code: 0 },
  },
  "Node's own class for UDP": refused(
    'new (require("dgram").createSocket("udp4").constructor)("udp4")',
    "uses a real .*",
  ),
  "ECDSA on a rare curve": refused(`require("crypto").sign("sha256", Buffer.from("a"), ${ecKey})`, "signs .*"),
  "the same for a stream": refused(`require("crypto").createSign("sha256").sign(${ecKey})`, "signs .*"),
  "a random padding": refused('await crypto.subtle.encrypt({ name: "RSA-OAEP" })', "signs .*"),
  "a time zone": refused('process.env.TZ = "Antarctica/Troll"', "has a time zone .*"),
  "WebAssembly from a stream": refused(
    'WebAssembly.compileStreaming(new Response(""))',
    "uses WebAssembly.compileStreaming",
  ),
  "WebAssembly as a module": refused('await import("./empty.wasm")', "imports WebAssembly .*"),
  "a method of a refused class": refused('require("tls").TLSSocket.prototype.connect()', "uses tls.TLSSocket"),
  "a member that is not enumerable": refused("performance.nodeTiming.loopStart + 1", "uses performance.nodeTiming"),
  "memory and ids do not come from an earlier start": twice(
    `const buffers = [Buffer.allocUnsafe(100), Buffer.allocUnsafeSlow(5000), Buffer.from("ab")];
     console.log(buffers.map((it) => it.byteOffset + new Uint8Array(it.buffer).reduce((a, b) => a + b)).join(), new (require("async_hooks").AsyncResource)("a").asyncId());
     for (const it of buffers) new Uint8Array(it.buffer).fill(1);`,
    ["8,0,203 2", "8,0,203 2"],
  ),
  "a late change of a prototype gives no verdict": {
    source: "setTimeout(() => { Map.prototype.count = 1; });",
    expected: { lines: [], code: 0, obstacle: expect.stringContaining("has changed Map.prototype.count") },
  },
  "a child process": missing('require("child_process").execSync("true")', "ENOENT"),
  "a child of Node": refused('require("child_process").spawn(process.execPath)', "starts another process of Node"),
  "a fork": refused('require("child_process").fork("a.js")', "uses child_process.fork"),
  "a worker": refused('new (require("worker_threads").Worker)("", { eval: true })', "uses worker_threads.Worker"),
  "a native addon": missing('require("./addon.node")', "MODULE_NOT_FOUND"),
  "process.dlopen": missing('process.dlopen({}, "addon.node")', "ERR_DLOPEN_FAILED"),
  "process.binding": missing('process.binding("fs")', "No such module: fs"),
  TLS: refused('require("tls").createServer()', "uses tls.createServer"),
  "fetch with TLS": refused(
    'await fetch("https://localhost:" + net.createServer().listen().address().port)',
    "uses TLS",
  ),
  "HTTP/2 with TLS": refused('require("http2").createSecureServer()', "uses http2.createSecureServer"),
  "a loop over an object of such a module": refused(
    '[...require("tls").rootCertificates]',
    "uses tls.rootCertificates",
  ),
  "a nested member of it": refused('require("https").globalAgent.options.ca.push("")', "uses https.globalAgent"),
  "a resolver knows only the addresses of the machines": {
    source: `import dns from "dns"; const resolver = new dns.promises.Resolver();
      const ask = (answer) => answer.then(JSON.stringify, (it) => it.code + ": " + it.message).then(console.log);
      await ask(resolver.resolve4("Localhost.", { ttl: true })); await ask(dns.promises.reverse("127.0.0.1"));
      await ask(resolver.resolveTxt("localhost")); await ask(resolver.resolve("db.invalid", "SRV"));
      await Promise.all([ask(resolver.resolve4("localhost")), resolver.cancel()]);
      const { resolve } = dns; resolve("localhost", (error, records) => console.log(error, records));`,
    expected: {
      lines: [
        ...['[{"address":"127.0.0.1","ttl":60}]', '["localhost"]', "ENODATA: queryTxt ENODATA localhost"],
        ...[
          "ENOTFOUND: querySrv ENOTFOUND db.invalid",
          "ECANCELLED: queryA ECANCELLED localhost",
          "null [ '127.0.0.1' ]",
        ],
      ],
      code: 0,
    },
  },
  "a name server of the node": refused(
    'const dns = require("dns"); dns.setServers(["127.0.0.1:8600"]); dns.resolve4("localhost", () => {})',
    "asks a name server of its own .*",
  ),
  "a Unix socket": refused('net.createServer().listen(import.meta.dirname + "/escaped")', "listens on a Unix socket.*"),
  "another realm": refused('require("vm").runInNewContext("Date.now()")', "uses vm.runInNewContext"),
  "a subscriber, a broadcast and a watch hear only their own process": twice(
    `const channel = require("diagnostics_channel").channel("a"), show = () => console.log(process.argv[2]);
     channel.subscribe(show); new BroadcastChannel("a").unref().onmessage = show; fs.watch(".", show).unref();
     channel.publish(); new BroadcastChannel("a").unref().postMessage(0); fs.mkdirSync(process.argv[2]);`,
    ["1", "1", "1", "2", "2", "2"],
  ),
  "an import inside Function or eval gets the simulated module": {
    source: `const modules = [await new Function("it", "return import(it)")("os"), await (0, eval)('import("os")')];
      console.log(modules.map((it) => it.hostname()).join());`,
    expected: { lines: ["lone,lone"], code: 0 },
  },
  "code on the simulated disk": refused('fs.writeFileSync("a.js", ""); require("/data/a.js")', "loads code from .*"),
  "an import in a computed text is no crash": {
    source: 'await Function(["return ", "(`os`)"].join("import"))();',
    expected: { lines: [], obstacle: expect.stringContaining("imports with eval or Function") },
  },
  "a key of a rare type": refused(
    'require("crypto").generateKeyPairSync("dsa", { modulusLength: 1024 })',
    "generates a key .*",
  ),
  "a key that is exported with a passphrase": refused(
    'require("crypto").generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "a" })',
    "signs or encrypts with real random numbers",
  ),
  "a write to the project": missing('fs.writeFileSync(import.meta.dirname + "/escaped", "")', "EACCES"),
  "a promised write to it": missing('await fs.promises.mkdir(import.meta.dirname + "/escaped")', "EACCES"),
  "a write to it with a callback": {
    source: 'fs.appendFile(import.meta.dirname + "/escaped", "", (error) => console.log(error.code));',
    expected: { lines: ["EACCES"], code: 0 },
  },
  "a removal in it": missing("fs.rmSync(import.meta.filename, { recursive: true, force: true })", "EACCES"),
  "a folder that it has": missing(
    "fs.mkdirSync(import.meta.dirname, { recursive: true }); fs.mkdirSync(import.meta.dirname)",
    "EEXIST",
  ),
  "new folders elsewhere": missing('fs.mkdirSync("/faultline-test/a", { recursive: true })', "EACCES"),
  "the files of the real computer do not exist": {
    source: 'console.log(["/etc", "/etc/passwd", "/proc/self/status", "/sys", "/bin/sh"].some(fs.existsSync));',
    expected: { lines: ["false"], code: 0 },
  },
  "an HTTP server closes its idle connections in a fixed order, not in that of their memory": twice(
    `const { createServer } = await import("node:http"); const { once } = await import("node:events");
      const server = createServer((_, response) => response.end()).listen(8000, "127.0.0.1"), closed = [];
      const accepted = [];
      server.on("connection", (socket) => accepted.push(socket));
      for (let at = 0; at < 80; at++) {
        // Node uses the parsers of closed connections again, so these mix the addresses of the later ones.
        if (at === 40) for (let old = 0; old < 40; old++) await once(accepted[(old * 7) % 40].destroy(), "close");
        const socket = net.connect(8000, "127.0.0.1").on("error", () => {});
        socket.write("GET / HTTP/1.1\\r\\nhost: a\\r\\n\\r\\n");
        await once(socket, "data");
      }
      accepted.slice(40).forEach((socket, at) => socket.on("close", () => closed.push(at)));
      server.close();
      process.on("exit", () => console.log(closed.length, closed.filter((at, place) => at !== place && at !== 39 - place).length));`,
    ["40 0", "40 0"],
  ),
};

const folder = mkdtempSync(join(tmpdir(), "faultline-script-"));
afterAll(() => rmSync(folder, { recursive: true }));
writeFileSync(join(folder, "empty.wasm"), "\0asm\x01\0\0\0");
const tasks = Object.values(cases).map(({ source, expected: _, ...how }, at) => {
  const file = join(folder, `case-${at}.mts`);
  writeFileSync(
    file,
    `import fs from "fs"; import net from "net"; const isFirst = process.argv[2] === "1";\n${source}`,
  );
  return { file, ...how };
});

describe.each(nodePrograms)("%s", (node) => {
  let results: readonly LoneResult[] = [];
  beforeAll(async () => {
    results = await runLone(node, tasks);
  });

  test.each(Object.keys(cases))("%s", (name) => {
    expect(results[Object.keys(cases).indexOf(name)]).toEqual({ ...cases[name]?.expected, digest: expect.any(String) });
    expect(existsSync(join(folder, "escaped"))).toBe(false);
  });
});
