/*
 * A temporary program with one bug planted in it. It is bundled from the sources, in a fraction of a second.
 */

import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import type { Plugin } from "esbuild";
import { bundleForBrowser, packScript } from "../../../sim/scopes/browser-bundle.ts";
import { recordingPlugin } from "../../../sim/search/guided/recording-plugin.ts";
import { bundle, plantingPlugin } from "./bundle.ts";
import { cleaningUp } from "./clean-ups.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

/** Enough for a message and all its stacks, also in a checkout with a long path. */
const errorsLengthMax = 20_000;

/** How a command ended. */
export interface CommandRun {
  /** Undefined when a signal ended the command. */
  readonly code: number | undefined;
  /** The last 2,000 characters of standard error. */
  readonly errors: string;
  readonly wallMs: number;
  /** The time limit ended the command. */
  readonly wasStopped: boolean;
}

/** A copy that writes report pages puts a simulator with its own bug into them. Other copies do not pay for it. */
const pageScripts = (bug: PlantedBug): Plugin => ({
  name: "page-scripts",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\/reports\/page\/scripts\.ts$/ }, async () => {
      const { script } = await bundleForBrowser(join(checkout, "sim/scopes/browser-worker.ts"), [plantingPlugin(bug)]);
      const built = pathToFileURL(join(checkout, "dist/reports/page/scripts.js")).href;
      const lines = [
        `export { pageScript } from ${JSON.stringify(built)};`,
        `export const simulatorScript = () => ${JSON.stringify(packScript(script))};`,
      ];
      return { contents: lines.join("\n") };
    }),
});

const main = 'import { run } from "./program.mjs";\nprocess.exitCode = await run(process.argv.slice(2));\n';

export class PlantedCopy {
  readonly path: string;

  /** The script that runs the copy. */
  get main(): string {
    return join(this.path, "main.mjs");
  }

  private constructor() {
    mkdirSync(join(checkout, ".tsbuild"), { recursive: true });
    this.path = mkdtempSync(join(checkout, ".tsbuild", "planted-"));
  }

  /**
   * Builds the copy, uses it and removes it. The copy cannot start worker threads.
   *
   * @param entry a source file that exports `run(argv)`, from the checkout
   * @throws Error when the change does not fit the sources
   */
  static using<Result>(bug: PlantedBug, entry: string, use: (copy: PlantedCopy) => Promise<Result>): Promise<Result> {
    const plugins = /^(?:sim|test\/planted\/command)\//.test(entry) ? [recordingPlugin, pageScripts(bug)] : [];
    return PlantedCopy.built((program) => bundle(entry, program, bug, plugins), use);
  }

  /** @param write writes a module that exports `run(argv)` */
  static async built<Result>(
    write: (program: string) => Promise<void>,
    use: (copy: PlantedCopy) => Promise<Result>,
  ): Promise<Result> {
    const copy = new PlantedCopy();
    const remove = (): void => rmSync(copy.path, { recursive: true, force: true });
    return cleaningUp(remove, async () => {
      await write(join(copy.path, "program.mjs"));
      writeFileSync(copy.main, main);
      return use(copy);
    });
  }

  /** @param onLine called with each line of standard output */
  async run(args: readonly string[], limitMs: number, onLine: (line: string) => void): Promise<CommandRun> {
    const startedMs = performance.now();
    // A bug can cause an endless loop, in which the command handles no signal.
    const options = { cwd: this.path, timeout: limitMs, killSignal: "SIGKILL" } as const;
    const command = spawn(process.execPath, ["main.mjs", ...args], options);
    let errors = "";
    command.stderr.on("data", (text: Buffer) => {
      errors = `${errors}${text.toString()}`.slice(-errorsLengthMax);
    });
    const ended = new Promise<number | null>((resolve) => command.on("close", resolve));
    const end = (): void => void command.kill("SIGKILL");
    return cleaningUp(end, async () => {
      for await (const line of createInterface({ input: command.stdout })) onLine(line);
      const code = (await ended) ?? undefined;
      return { code, errors, wallMs: Math.round(performance.now() - startedMs), wasStopped: command.killed };
    });
  }
}
