/*
 * A temporary copy of the compiled program with one bug planted in it, and commands that run there. Only the changed files
 * are compiled again, so the copy is ready within a fraction of a second.
 */
import { spawn } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { applyCodeChange } from "./code-change.ts";
import { checkout, type PlantedBug } from "./planted-bugs.ts";

/** A command ends at the limit that it reaches first. */
export interface TimeLimit {
  readonly wallMs: number;
  readonly cpuMs: number;
}

/** What a command printed and how it ended. */
export interface CommandRun {
  /** Undefined when a signal ended the command. */
  readonly code: number | undefined;
  /** The last 2,000 characters of standard error. */
  readonly errors: string;
  readonly wallMs: number;
  /** User and system time of the command, threads included; undefined where /proc is missing. */
  readonly cpuMs: number | undefined;
  /** The time limit ended the command. */
  readonly wasStopped: boolean;
}

export class PlantedCopy {
  readonly path: string;

  /** @throws Error when the change does not fit the sources, or the program is not built; the copy is then removed */
  constructor(bug: PlantedBug) {
    this.path = mkdtempSync(join(tmpdir(), "faultline-bug-"));
    try {
      const read = (path: string): string => readFileSync(join(checkout, path), "utf8");
      const changed = applyCodeChange(bug.change, read);
      const program = join(checkout, "dist");
      if (!existsSync(program)) throw new Error("the program is not built; run: npm run build");
      // The bundles contain the code without the bug.
      const isNeeded = (path: string): boolean => !/(?:\.d\.ts|\.map|\/bundles)$/.test(path);
      cpSync(program, join(this.path, "dist"), { recursive: true, filter: isNeeded });
      cpSync(join(checkout, "package.json"), join(this.path, "package.json"));
      symlinkSync(join(checkout, "node_modules"), join(this.path, "node_modules"));
      for (const [path, content] of changed) {
        writeFileSync(join(this.path, "dist", path.replace(/\.ts$/, ".js")), compile(content));
      }
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /**
   * Runs a command of faultline in the copy.
   *
   * @param onLine called with each line of standard output; returning false ends the command
   */
  async run(args: readonly string[], limit: TimeLimit, onLine: (line: string) => boolean): Promise<CommandRun> {
    const startedMs = performance.now();
    // Most searches end before inlining has paid for its compile time.
    const command = spawn(process.execPath, ["--no-turbo-inlining", "dist/faultline.js", ...args], {
      cwd: this.path,
      stdio: ["ignore", "pipe", "pipe"],
    });
    let wasStopped = false;
    // A bug can cause an endless loop, in which the command handles no signal.
    const stop = (): void => {
      wasStopped = true;
      command.kill("SIGKILL");
    };
    const timer = setTimeout(stop, limit.wallMs);
    // The time of a process is gone once it has ended, so it is read while the process runs.
    let cpuMs: number | undefined;
    const readCpu = (): void => {
      cpuMs = cpuMsOf(command.pid) ?? cpuMs;
      if (cpuMs !== undefined && cpuMs >= limit.cpuMs) stop();
    };
    const sampler = setInterval(readCpu, 250);
    let errors = "";
    command.stderr.on("data", (text: Buffer) => {
      errors = `${errors}${text.toString()}`.slice(-2_000);
    });
    const ended = new Promise<number | null>((resolve) => command.on("close", resolve));
    for await (const line of createInterface({ input: command.stdout })) if (!onLine(line)) break;
    readCpu();
    command.kill("SIGKILL");
    clearTimeout(timer);
    clearInterval(sampler);
    const code = (await ended) ?? undefined;
    return { code, errors, wallMs: Math.round(performance.now() - startedMs), cpuMs, wasStopped };
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Removes the types, and lets imports name the compiled files. esbuild is installed in a source checkout only. */
function compile(source: string): string {
  const { transformSync }: typeof import("esbuild") = createRequire(import.meta.url)("esbuild");
  return transformSync(source, { loader: "ts", format: "esm", target: "node20" }).code.replace(
    /(\bfrom |\bimport\()("\.{1,2}\/[^"]+)\.ts"/g,
    '$1$2.js"',
  );
}

/** Linux counts the time of processes in hundredths of a second, in fields 14 and 15 of `stat`. */
function cpuMsOf(pid: number | undefined): number | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // Field 2 is the program's name and may contain spaces.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return (Number(fields[11]) + Number(fields[12])) * 10;
  } catch {
    return undefined; // the process has ended, or this is not Linux
  }
}
