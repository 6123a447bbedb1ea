/*
 * Installs the package into empty projects, from its packed file and from the last commit, and runs the examples of the
 * manual there. It needs an npm registry.
 */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { withCertificates } from "../../kit/build.ts";
import { root } from "../../tidy/sources.ts";
import { type Example, examples } from "./examples.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-install-"));
const { version, dependencies, devDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const packed = join(folder, `faultline-${version}.tgz`);
const installMs = 1_200_000;

/** Runs a command of the project in `cwd`. @returns its standard output @throws unless it exits with 0 */
function run(cwd: string, [command = "", ...args]: readonly string[]): Promise<string> {
  const PATH = [dirname(process.execPath), join(cwd, "node_modules/.bin"), process.env["PATH"]].join(delimiter);
  const inherited = Object.entries(withCertificates()).filter(([name]) => !/^(?:VITEST|NODE_PATH$)/.test(name));
  return new Promise((resolve, reject) => {
    execFile(
      command,
      args,
      { cwd, env: { ...Object.fromEntries(inherited), PATH }, maxBuffer: 2 ** 26 },
      (error, stdout) => (error === null ? resolve(stdout) : reject(new Error(`${error.message}\n${stdout}`))),
    );
  });
}

function commandOf({ file, kind }: Example): readonly string[] {
  if (kind === "test") return ["vitest", "run", "--testTimeout", "240000", file];
  if (kind === "scenario") return ["faultline", "sim", "--from", file, "--seeds", "2", "--jobs", "2"];
  return ["node", join("built", file.replace(/ts$/, "js"))];
}

/** The reader's own class, which the example of a core imports. That example must only compile and load. */
const ownRaft = `import type { CoreHost } from "faultline";
export type Command = { type: "get"; key: string } | { type: "put"; key: string; value: string };
export type Entry = { term: number; command: Command };
export type Message = { entries: Entry[] };
export declare class Typed {
  constructor(host: CoreHost<Message>, log: unknown);
  role: "leader" | "follower";
  receive(message: Message, from: number): void;
  propose(command: Command, caller: unknown): Promise<string | undefined>;
}
export const Raft = class {} as unknown as typeof Typed;`;

beforeAll(() => run(root, ["npm", "pack", "--ignore-scripts", "--pack-destination", folder]));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("the manual has examples of every kind", () => {
  expect(new Set(examples.map(({ kind }) => kind))).toEqual(new Set(["test", "scenario", "program"]));
});

test("publint and attw find nothing in the packed file", async () => {
  expect(await run(root, ["publint", "run", "--strict", packed])).toContain("All good");
  expect(await run(root, ["attw", packed])).toContain("faultline/check");
});

const commit = execFileSync("git", ["rev-parse", "HEAD"], { cwd: root, encoding: "utf8" }).trim();

describe.each([
  { source: "packed file", spec: packed },
  { source: "git URL", spec: `git+${pathToFileURL(root).href}#${commit}` },
])("installed from the $source", ({ source, spec }) => {
  const project = join(folder, source);
  const install = (...specs: string[]) =>
    run(project, ["npm", "install", "--no-audit", "--prefer-offline", "--allow-git=root", ...specs]);
  const scenario = examples.find(({ kind }) => kind === "scenario")?.file ?? "";

  beforeAll(async () => {
    mkdirSync(project);
    writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }');
    for (const { file, code } of examples) writeFileSync(join(project, file), code);
    writeFileSync(join(project, "raft.ts"), ownRaft);
    await install(spec);
  }, installMs);

  // These come before other packages are installed, which could hide a missing dependency.
  test("the entry points load, and the manifests are included", async () => {
    await run(project, ["node", "-e", 'for (const entry of ["", "/sim", "/check"]) import("faultline" + entry)']);
    expect(readdirSync(join(project, "node_modules/faultline/sim/campaign/manifests"))).toContain("github.yaml");
  });

  test("a scenario file runs as a drill", async () => {
    const result = await run(project, ["faultline", "drill", "--from", scenario, "--seed", "1", "--json"]);
    expect(JSON.parse(result)).toMatchObject({ target: "faultline", verdict: "holds" });
  });

  describe("the examples compile and run", () => {
    beforeAll(async () => {
      // first-steps.ts takes the versions that npm chooses.
      const names = ["vitest", "etcd3", "ioredis", "fast-check", "typescript", "@types/node"];
      await install(...names.map((name) => `${name}@${devDependencies[name] ?? dependencies[name]}`));
      const compilerOptions = {
        strict: true,
        module: "nodenext",
        target: "es2025",
        types: ["node"],
        skipLibCheck: true,
        rewriteRelativeImportExtensions: true,
        outDir: "built",
      };
      writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions }));
      await run(project, ["tsc"]);
    }, installMs);

    // The replay needs known failures, so test/sim/cli/kept-plans.real.test.ts runs it.
    test.each(examples.filter(({ code }) => !code.includes("replayKnown(")))("$file", (example) =>
      expect(run(project, commandOf(example))).resolves.toBeTypeOf("string"),
    );
  });
});
