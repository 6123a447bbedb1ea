/*
 * Builds the servers of the cells, and runs them in their worlds.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, type TestContext, test } from "vitest";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { serialisePlan } from "../../../scenarios/plan/plan-format.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { findingsOf } from "../../../scenarios/verdict/signature/signatures.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { drillPlanOf } from "../../chaos/drill/drill-plan.ts";
import { drill } from "../../chaos/targets/store/store-files.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax } from "../../sim/go/go.ts";
import { shortPlan, whyNotNative } from "../../sim/linux/native.ts";
import { expectTrueSteps } from "../true-steps.ts";
import { type Cell, checkOf, type Language, nameOf, sanitizers } from "./cells.ts";

interface Toolchain {
  readonly tool: string;
  /** The arguments of the tool. Absent for an interpreter. */
  build?(output: string, sanitizer: string | undefined): readonly string[];
  /** Default: the output of the build. */
  command?(output: string): readonly string[];
}

const source = (name: string): string => join(import.meta.dirname, name);
const buildC: NonNullable<Toolchain["build"]> = (output, sanitizer) =>
  ["-g", "-w", "-pthread", "-o", output, source("server.c")].concat(sanitizer ? `-fsanitize=${sanitizer}` : []);

const toolchains: { readonly [Name in Language]: Toolchain } = {
  C: { tool: "gcc", build: buildC },
  "C++": { tool: "g++", build: buildC },
  Rust: { tool: "rustc", build: (output) => ["--edition=2024", "-g", "-o", output, source("server.rs")] },
  Go: {
    tool: "go",
    build: (output, sanitizer) => ["build", `-race=${sanitizer !== undefined}`, "-o", output, source("server.go")],
  },
  Java: {
    tool: "javac",
    build: (output) => ["-d", output, source("Server.java")],
    command: (output) => ["java", "-ea", "-Xint", "-Xmx32m", "-XX:+UseSerialGC", "-cp", output, "Server"],
  },
  Python: { tool: "/usr/bin/python3", command: () => ["/usr/bin/python3", "-S", source("server.py")] },
  JavaScript: { tool: process.execPath, command: () => [process.execPath, source("server.mjs")] },
};

const faults = {
  start: [at(200).kill("n1"), at(300).restart("n1")],
  fault: [at(100).fillDisk("n1"), at(900).mendDisk("n1")],
  stop: [at(200).terminate("n1"), at(900).restart("n1")],
};

type Outcome = Pick<RunResult, "verdict" | "checks" | "untested">;

/** Builds each program once. */
class Servers {
  readonly #outputs = new Map<string, string>();
  readonly #noNative = whyNotNative();

  async run(cell: Cell, { skip }: TestContext, seed = 1): Promise<Outcome> {
    const { tool } = toolchains[cell.language];
    skip(this.#noNative !== undefined, this.#noNative);
    skip(spawnSync("sh", ["-c", 'command -v "$0"', tool]).status !== 0, `${tool} is not installed`);
    const file = `import { store } from "faultline";
      import { partsOf } from ${JSON.stringify(source("store.mjs"))};
      export default store(partsOf(...${JSON.stringify([this.#commandOf(cell), cell])}));`;
    const target = join(temporaryFolder({ "cell.mjs": file }), "cell.mjs");
    if (cell.world === "sim") {
      const plan = await shortPlan(target, faults[cell.moment]);
      // One writer and one reader are enough.
      const run = await guestScope.explain({
        ...plan,
        clients: plan.clients.slice(-2),
        scenario: "store-faults",
        seed,
      });
      expectTrueSteps(run, nameOf(cell));
      return run;
    }
    const files = { "plan.json": serialisePlan(drillPlanOf(faults[cell.moment], 1_000, 1)) };
    const { cwd, stderr } = await drill(`--plan plan.json --target ${target}`, files);
    const paths = readdirSync(cwd, { recursive: true, encoding: "utf8" });
    const verdict = paths.find((path) => /steady[^/]*\/verdict\.json$/.test(path)) ?? expect.unreachable(stderr);
    return JSON.parse(readFileSync(join(cwd, verdict), "utf8"));
  }

  close(): void {
    for (const folder of this.#outputs.values()) rmSync(folder, { recursive: true });
  }

  #commandOf({ language, mistake }: Cell): readonly string[] {
    const { tool, build, command } = toolchains[language];
    const sanitizer = new Map(Object.entries(sanitizers)).get(mistake);
    const key = JSON.stringify([language, sanitizer]);
    const built = this.#outputs.get(key);
    const folder = built ?? mkdtempSync(join(tmpdir(), "faultline-test-"));
    this.#outputs.set(key, folder);
    const output = join(folder, "server");
    if (built === undefined && build !== undefined) execFileSync(tool, build(output, sanitizer));
    // Older sanitizers fail on kernels that randomize more bits of an address.
    return (
      command?.(output) ?? (sanitizer === "address" || sanitizer === "thread" ? ["setarch", "-R", output] : [output])
    );
  }
}

const findingsIn = ({ checks }: Outcome) => findingsOf({ history: [], checks });
const checksOfErrors = ["members-stay-up", "shutdowns", "member-logs", "assertions"];

function expectOutcome(cell: Cell, outcome: Outcome): void {
  const check = checkOf(cell);
  // A drill has no native stack, and these runtimes print none.
  const lacksStack = cell.world === "drill" && ["C", "C++"].includes(cell.language) && cell.mistake === "runtime";
  const errors = findingsIn(outcome).filter((it) => checksOfErrors.includes(it.check));
  const details = outcome.checks.flatMap((it) => (it.verdict === "holds" ? [] : it.detail)).join("; ");
  if (cell.world === "sim") expect(outcome.untested?.filter(({ kind }) => kind === "doubt")).toEqual([]);
  // These two report the end of their input, as for a torn file. Only the simulator sees which of the two has ended.
  if (check === undefined && cell.world === "drill" && ["Rust", "Java"].includes(cell.language)) {
    expect([outcome.verdict, details]).toEqual(["unknown", expect.stringContaining("a drill cannot see whether")]);
  } else if (check === undefined) expect(outcome.verdict, details).toBe("holds");
  else if (lacksStack && cell.language === "C" && cell.place === "child") {
    expect(outcome.untested).toContainEqual(expect.objectContaining({ name: expect.stringContaining("child") }));
  } else if (lacksStack) expect(errors, details).toMatchObject([{ check, isVague: true }]);
  else {
    const named = expect.stringContaining("misbehave");
    const found = errors.map((it) => [it.check, it.cause, it.violation.text, it.isVague]);
    expect(found, details).toEqual([[check, named, named, false]]);
    expect(errors[0]?.cause).not.toMatch(/loaded the index|space left/i);
  }
}

/** Declares a test for each cell. For each of `twins`, it also compares the causes of two lines and of two seeds. */
export function testMatrix({
  cells,
  twins,
}: {
  readonly cells: readonly Cell[];
  readonly twins: readonly Cell[];
}): void {
  const servers = new Servers();
  const options = { timeout: buildMsMax };
  afterAll(() => servers.close());
  for (const cell of cells) {
    test(`${nameOf(cell)}: ${checkOf(cell) ?? "no violation"}`, options, async (context) => {
      expectOutcome(cell, await servers.run(cell, context));
    });
  }
  for (const cell of twins) {
    test(`${nameOf(cell)}: the cause depends on the line, and not on the seed`, options, async (context) => {
      const causeOf = async (mistake: Cell["mistake"], seed: number) =>
        findingsIn(await servers.run({ ...cell, mistake }, context, seed)).find((it) => it.check === checkOf(cell))
          ?.cause ?? expect.unreachable();
      const cause = await causeOf("runtime", 1);
      expect(await causeOf("runtime", 2)).toBe(cause);
      expect(await causeOf("twin", 1)).not.toBe(cause);
    });
  }
}
