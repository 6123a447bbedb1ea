/*
 * Finds a release of Go, and runs it. Any other Go downloads that release as a module.
 */
import { spawn } from "node:child_process";
import { chmodSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { wasm } from "../../wasm/wasm.ts";
import { BuildError } from "./build-error.ts";
import { failureOf, fullDisk, GoFailure } from "./go-failure.ts";

export interface GoContext {
  /** The folder in which Go runs. */
  readonly work: string;
  readonly signal: AbortSignal;
  /** Receives each line that Go prints about its progress. */
  readonly onLine: (line: string) => void;
}

export interface Toolchain {
  /** Such as 1.26.8. */
  readonly release: string;
  readonly goRoot: string;
  /** @throws GoFailure */
  run(...args: readonly string[]): Promise<void>;
  /** Runs Go in another folder, and returns its standard output. @throws GoFailure */
  ask(place: GoPlace, ...args: readonly string[]): Promise<string>;
}

export interface GoPlace {
  readonly folder: string;
  readonly variables: NodeJS.ProcessEnv;
}

/** On a full disk, Go's linker writes a part of a WebAssembly program and reports success. @throws BuildError */
export function readWholeProgram(path: string): Uint8Array {
  const bytes = readFileSync(path);
  if (!wasm.validate(bytes)) throw new BuildError(`${fullDisk}:\n  Go has written only a part of ${path}`);
  return bytes;
}

/** The user's settings for proxies and caches stay. Those that change the compiled code do not. */
const settings = {
  GOOS: "wasip1",
  GOARCH: "wasm",
  GOWASM: "satconv,signext",
  GOFLAGS: "-buildvcs=false",
  GOFIPS140: "off",
  GOEXPERIMENT: "",
  GOWORK: "off",
  GO111MODULE: "on",
  CGO_ENABLED: "0",
};

/** @throws BuildError */
export async function findToolchain(release: string, context: GoContext): Promise<Toolchain> {
  const installed = await goRootOf(`go${release}`, context);
  // A downloaded release lies in the module cache, and Go refuses an overlay for paths in there.
  const goRoot = join(context.work, "_go");
  symlinkSync(installed, goRoot);
  const env = { ...process.env, ...settings, GOROOT: goRoot, GOTOOLCHAIN: "local" };
  const ask: Toolchain["ask"] = ({ folder, variables }, ...args) =>
    runGo(join(goRoot, "bin", "go"), args, { ...env, ...variables }, context, folder);
  return {
    release,
    goRoot,
    ask,
    run: async (...args) => void (await ask({ folder: context.work, variables: {} }, ...args)),
  };
}

async function goRootOf(goRelease: string, context: GoContext): Promise<string> {
  const env = { ...process.env, GOTOOLCHAIN: "local", GO111MODULE: "on", GOFLAGS: "-mod=mod" };
  const ask = async (...args: readonly string[]) => (await runGo("go", args, env, context)).trim().split("\n");
  try {
    const [version, root = "", system, processor] = await ask("env", "GOVERSION", "GOROOT", "GOHOSTOS", "GOHOSTARCH");
    if (version === goRelease) return root;
    context.onLine(`downloading ${goRelease}`);
    const module = `golang.org/toolchain@v0.0.1-${goRelease}.${system}-${processor}`;
    await ask("mod", "download", module);
    const downloaded = join(...(await ask("env", "GOMODCACHE")), module);
    // A module has no executable files. GOTOOLCHAIN does the same, but Go has it only since 1.21.
    for (const folder of ["bin", `pkg/tool/${system}_${processor}`].map((path) => join(downloaded, path))) {
      for (const file of readdirSync(folder)) chmodSync(join(folder, file), 0o555);
    }
    return downloaded;
  } catch (error) {
    if (error instanceof GoFailure) throw error.asDownloadOf(`the compiler ${goRelease}`);
    if ((error as NodeJS.ErrnoException).syscall !== "spawn go" || context.signal.aborted) throw error;
    throw new BuildError(
      'the simulator compiles with Go, and the command "go" was not found: install Go 1.19 or later (https://go.dev/dl), and put it into PATH',
    );
  }
}

/** Returns the standard output. */
function runGo(
  go: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  context: GoContext,
  cwd = context.work,
): Promise<string> {
  const { work, signal, onLine } = context;
  // Go keeps its temporary files if it is ended, so they go where the caller removes them.
  const child = spawn(go, args, { cwd, env: { ...env, GOTMPDIR: work }, signal, stdio: "pipe" });
  let output = "";
  const errors: string[] = [];
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output += text;
  });
  createInterface(child.stderr).on("line", (line) => {
    // `go build -v` prints the bare path of each package.
    if (/^go: downloading |^\S+$/.test(line)) onLine(line);
    else errors.push(`  ${line}`);
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject).on("close", (code) => {
      if (code === 0) resolve(output);
      else reject(failureOf(errors.join("\n")));
    });
  });
}
