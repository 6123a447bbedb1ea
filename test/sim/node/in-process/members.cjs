// Lists each member of Node, and calls each function with wrong arguments. A line is a name, a tab and an outcome.
// Results that only two simulated runs must share begin with "=". Real Node gets the file of the simulated lines, and
// calls only what the simulated node has called. No argument is a string, so none names a file, a host or a program.
const { builtinModules } = require("node:module");
const { inspect } = require("node:util");
const fs = require("node:fs");
const hooks = require("node:perf_hooks");

const simulated = process.argv[3] && new Set(fs.readFileSync(process.argv[3], "utf8").split(/\t.*\n/));
const lines = [];
const pending = [];
Error.stackTraceLimit = 0;
const { exit, stdout } = process;
for (const event of ["uncaughtException", "unhandledRejection"]) process.on(event, () => {});

const work = () => function work() {};
const argumentLists = {
  "()": () => [],
  "(-1)": () => [-1],
  "(null)": () => [null],
  "({})": () => [{}],
  "(symbol)": () => [Symbol()],
  "(work, -1)": () => [work(), -1],
  "(bytes, -1)": () => [new Uint8Array(4), -1],
  "(undefined, symbol, work)": () => [undefined, Symbol(), work()],
};

/** These end or change the process, print, connect to a default address, may be refused, or serve only Node itself. */
const uncalled =
  /^(?:console\.|process\.(?:exit|abort|kill|emit|dlopen|binding|on|once|off|remove|add|prepend|setMax)|fetch$|http\.(?:get|request|ClientRequest)$|(?:net|http2)\.(?:connect|createConnection)$|gc$|readline.*[iI]nterface$|.*subtle\.(?:sign|encrypt|wrapKey)$|crypto\.generatePrime|.*(?:prepareStackTrace|markResourceTiming)$|fs\.Dir$|Dgram#(?:bind|connect|send))/;
/** A node gets none of their functions, and loading them changes real Node. */
const unlisted = /^(?:_|node:|sys$|wasi$|domain$|repl$|trace_events$|cluster$)/;

const isRefusal = (value) => typeof value === "function" && value.name === "refused";
/** Node shows the ids of asynchronous resources, which count all runs of a thread. */
const shown = (value) => inspect(value, { depth: 1, breakLength: Infinity }).replace(/_id_symbol\): \d+/g, "").slice(0, 300);
const failure = (error) => `${error?.code ?? error?.name}`;

function call(name, value, self) {
  const isClass = /(?:^|[.#])[A-Z]\w*$/.test(name) && !/^(?:Symbol|BigInt|Date\.UTC)$/.test(name);
  for (const [text, make] of Object.entries(argumentLists)) {
    const note = (outcome, result) => lines.push(`${name}${text}\t${outcome}`, `=${name}${text}\t${JSON.stringify(result)}`);
    if (simulated && !simulated.has(name + text)) continue;
    try {
      const result = isClass ? new value(...make()) : value.apply(self(), make());
      note("returns", shown(result));
      if (result instanceof Promise) result.catch((error) => lines.push(`await ${name}${text}\t${failure(error)}`));
    } catch (error) {
      note(`throws ${failure(error)}`);
    }
  }
}

function keysOf(holder) {
  const keys = new Set();
  for (let at = holder; at && at !== Object.prototype && at !== Function.prototype; at = Object.getPrototypeOf(at))
    for (const key of Reflect.ownKeys(at)) keys.add(key);
  const symbols = [Symbol.dispose, Symbol.asyncDispose, Symbol.iterator, Symbol.asyncIterator];
  const isPublic = (key) => typeof key === "string" && !/^(?:_|\d|(?:arguments|caller|constructor|prototype|withoutStackTrace|length|name)$)/.test(key);
  return [...keys].filter((key) => symbols.includes(key) || isPublic(key));
}

/** @param make returns the holder. Each call of a method gets a fresh one */
function visit(prefix, make, depth) {
  const holder = make();
  for (const key of keysOf(holder).sort((a, b) => (String(a) < String(b) ? -1 : 1))) {
    const name = prefix + (key.description?.replace("Symbol.", "@") ?? key);
    // The old properties of regular expressions have the last match of any code.
    if (/^(?:RegExp\.(?!escape)|global(?:This)?$|\$load\$$|faultline$)/.test(name)) continue;
    // `node -e` has a global for each real module.
    if (builtinModules.includes(name) && name !== "crypto") continue;
    let value;
    try {
      value = holder[key];
    } catch {
      continue;
    }
    lines.push(`${name}\t${isRefusal(value) ? "refused" : typeof value}`);
    if (isRefusal(value)) continue;
    if (Object(value) !== value) lines.push(`=${name}\t${JSON.stringify(shown(value))}`);
    else if (typeof value === "function" && !uncalled.test(name)) pending.push(() => call(name, value, make));
    const isModule = builtinModules.includes(name.replace(".", "/"));
    const isData = Array.isArray(value) || /^(?:process\.(?:env|config|versions|std|main)|console\.)|\.(?:constants|codes|STATUS_CODES|globalAgent)$/.test(name);
    if (depth > 0 && Object(value) === value && !isData && !isModule && !seen.has(value)) visit(`${name}.`, () => value, seen.add(value) && depth - 1);
  }
}

const seen = new Set([process, console]);
const modules = builtinModules.filter((name) => !unlisted.test(name)).map((name) => [name, require(name)]);
for (const [, module] of modules) seen.add(module);
for (const [name, module] of modules) visit(`${name}.`, () => module, name === "module" ? 0 : 1);
visit("", () => globalThis, 1);
const instances = {
  AsyncResource: () => new (require("node:async_hooks").AsyncResource)("own"),
  BroadcastChannel: () => new BroadcastChannel("own").unref(),
  Date: () => new Date(2001, 1, 3, 4, 5),
  DateTimeFormat: () => new (class extends Intl.DateTimeFormat { own() {} })(),
  DelayMonitor: () => hooks.monitorEventLoopDelay(),
  Dgram: () => require("node:dgram").createSocket("udp4"),
  Dir: () => fs.opendirSync("own"),
  File: () => new File([], "own"),
  Histogram: () => hooks.createHistogram(),
  Immediate: () => setImmediate(work()),
  Locks: () => navigator.locks,
  Mark: () => performance.mark("own"),
  MessagePort: () => new MessageChannel().port1,
  Now: () => Temporal.Now,
  Observer: () => new PerformanceObserver(work()),
  Resolver: () => new (require("node:dns").Resolver)(),
  Timeout: () => setTimeout(work(), 1),
  WeakRef: () => new WeakRef(seen),
};
fs.mkdirSync("own");
for (const [name, make] of Object.entries(instances)) visit(`${name}#`, make, 0);

for (const run of pending) run();
setTimeout(() => stdout.write(`${lines.join("\n")}\n`, () => exit(0)), 200);
