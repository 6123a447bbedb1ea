/*
 * Counts the popular packages that run in a node with `inProcess`. README.md describes the method.
 *
 *     npm run build && node test/bench/popular-packages.ts [--folder FOLDER] [--real] [PACKAGE...]
 *
 * --folder keeps the installed packages for the next call (default: a temporary folder)
 * --program is the faultline.js of another build
 * --real runs each use on Node itself, without Faultline, to show that the use is correct
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { printFigure } from "./cost/figure.ts";
import { companions, uses } from "./popular-packages/uses.ts";

const { values, positionals } = parseArgs({
  options: { folder: { type: "string" }, real: { type: "boolean" }, program: { type: "string" } },
  allowPositionals: true,
});
const faultline = resolve(values.program ?? join(import.meta.dirname, "../../dist/faultline.js"));
const folder = resolve(values.folder ?? mkdtempSync(join(tmpdir(), "faultline-packages-")));

const compilerOptions = { module: "nodenext", experimentalDecorators: true, emitDecoratorMetadata: true };
const files = {
  "package.json": JSON.stringify({ type: "module" }),
  "decorators/tsconfig.json": JSON.stringify({ compilerOptions: { ...compilerOptions, target: "es2022" } }),
  "schema.prisma": `generator client {\n provider = "prisma-client"\n output = "generated"\n}
    datasource db {\n provider = "postgresql"\n}\nmodel User {\n id Int @id\n}`,
  "short.ts": 'import { scenario } from "faultline";\nexport default scenario({ name: "short", durationMs: 50 });',
};

const serverOf = (use: string): string => `import assert from "node:assert/strict"; import fs from "node:fs";
  import { once } from "node:events"; import { promisify } from "node:util";
  import { host, listen, reachesServer, serve, serveOk, serveRegisters, until } from "../peers.mjs";
  process.chdir(process.argv[2]);
  ${use}
  if (process.argv[3]) serveRegisters(process.argv[3]); else process.exit(0);`;

const storeOf = (
  server: string,
): string => `import { connect } from "node:net"; import { json } from "node:stream/consumers";
  import { store } from "faultline";
  const call = ({ host, ports }, ...request) => json(connect(ports.tcp, host).end(JSON.stringify(request)));
  export default store({
    inProcess: true, nodes: 1, ports: ["tcp"], promises: ["linearizable-writes", "linearizable-reads"],
    start: (node) => ["node", ${JSON.stringify(server)}, node.directory, node.ports.tcp],
    connect: (node) => node, read: (node, key) => call(node, key), write: (node, key, value) => call(node, key, value),
  });`;

function install(): void {
  mkdirSync(join(folder, "decorators"), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  cpSync(join(import.meta.dirname, "popular-packages/peers.mjs"), join(folder, "peers.mjs"));
  // Prisma would otherwise download a program that its generator does not need, and ask for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: "/bin/true", CHECKPOINT_DISABLE: "1" };
  const run = (program: string, ...words: string[]) =>
    execFileSync(program, words, { cwd: folder, env, stdio: ["ignore", 2, 2] });
  const flags = ["--ignore-scripts", "--legacy-peer-deps", "--no-audit", "--no-fund"];
  if (!existsSync(join(folder, "node_modules"))) run("npm", "install", ...flags, ...Object.keys(uses), ...companions);
  if (!existsSync(join(folder, "generated"))) run("node_modules/.bin/prisma", "generate");
}

const ways = { inProcess: "in the process", native: "as native guests", real: "on Node itself" } as const;

/** Returns one of the ways, or else the message of the failure. */
function outcomeOf(name: string, use: string): string {
  const base = join(folder, name.startsWith("@nestjs/") ? "decorators" : name.replace(/\W+/g, "-"), "server");
  mkdirSync(dirname(base), { recursive: true });
  writeFileSync(`${base}.ts`, serverOf(use));
  writeFileSync(`${base}-store.mjs`, storeOf(`${base}.ts`));
  const words = values.real
    ? realWordsOf(base)
    : [
        faultline,
        "sim",
        "--target",
        `${base}-store.mjs`,
        "--from",
        "short.ts",
        "--jobs",
        "1",
        "--no-shrink",
        "--drills",
        "0",
      ];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, {
    cwd: folder,
    encoding: "utf8",
    timeout: 300_000,
  });
  const text = stdout + stderr;
  if (status === 0 && values.real) return ways.real;
  if (status !== 0 || !/^holds /m.test(text)) return text.trim();
  return /, so it runs natively/.test(text) ? ways.native : ways.inProcess;
}

function realWordsOf(base: string): string[] {
  return [`${base}.ts`, mkdtempSync(`${base}-data-`)];
}

const chosen = Object.entries(uses).filter(
  ([name]) => positionals.length === 0 || positionals.includes(name.replace(/@[\d.]+$/, "")),
);
try {
  install();
  const outcomes = chosen.map(([name, use]) => {
    const outcome = outcomeOf(name, use);
    process.stderr.write(`${name.padEnd(30)}${outcome.replaceAll("\n", "\n    ")}\n`);
    return outcome;
  });
  const wanted: readonly string[] = values.real ? [ways.real] : [ways.inProcess, ways.native];
  const print = (how: string, { length }: readonly string[]) =>
    printFigure({ what: `of ${chosen.length} packages, ${how}`, unit: "packages", value: length });
  for (const way of wanted)
    print(
      way,
      outcomes.filter((it) => it === way),
    );
  print(
    "without a verdict",
    outcomes.filter((it) => !wanted.includes(it)),
  );
} finally {
  if (values.folder === undefined) rmSync(folder, { recursive: true });
}
