/*
 * Chooses the files of a user's own packages: those that `go build` and `go test` take on Linux. If some do not compile,
 * their package returns step by step to its files for WebAssembly, and the files that it lacks then are named.
 */
import { realpathSync } from "node:fs";
import { join, relative } from "node:path";
import type { Untested } from "../../../scenarios/findings/untested.ts";
import type { GoPackage } from "./go-package.ts";
import { changeOf, codeOf, type LinuxFiles, nameOnWasm, onLinux, onPortableLinux } from "./linux-files.ts";
import { blamedIn, type Listed } from "./listed-packages.ts";
import type { ModuleCopy } from "./module-copy.ts";

/** The code of a package, or its tests. */
interface Part {
  readonly listed: Listed;
  readonly isTests: boolean;
  readonly onWasm: readonly string[];
  readonly onLinux: readonly string[];
  taken: readonly string[];
  /** Why `taken` lacks files of Linux. */
  reason: string;
}

const testsOf = ({ TestGoFiles = [], XTestGoFiles = [] }: Listed): readonly string[] => [
  ...TestGoFiles,
  ...XTestGoFiles,
];

/** A published module has no edits of the user, and usually has files for WebAssembly on purpose. */
const isOwn = ({ Module: owner, ImportPath: path }: Listed): boolean =>
  (owner?.Main === true || (owner?.Replace !== undefined && owner.Replace.Version === undefined)) &&
  !/\s|\.test$/.test(path);

export class OwnFiles {
  readonly #parts: readonly Part[];

  private constructor(parts: readonly Part[]) {
    this.#parts = parts;
  }

  /** @param except the import paths of packages that the overlay adapts @throws GoFailure */
  static async of(source: GoPackage, module: ModuleCopy, except: ReadonlySet<string>): Promise<OwnFiles> {
    const variables = { ...onLinux, CGO_ENABLED: process.env["CGO_ENABLED"] || "1" };
    const all = await module.list(["-deps", ...(source.isTest ? ["-test"] : []), "."], variables);
    const own = all.filter((listed) => isOwn(listed) && !except.has(listed.ImportPath));
    const listAgain = async (some: readonly Listed[], other?: NodeJS.ProcessEnv) => {
      const paths = some.map(({ ImportPath }) => ImportPath);
      const again = paths.length === 0 ? [] : await module.list(["-find", ...paths], other);
      return new Map(again.map((listed) => [listed.ImportPath, listed]));
    };
    const withForeignCode = own.filter(({ CgoFiles, SFiles }) => CgoFiles !== undefined || SFiles !== undefined);
    const [wasm, portable] = [await listAgain(own), await listAgain(withForeignCode, onPortableLinux)];
    return new OwnFiles(
      own.flatMap((listed) => {
        const { ImportPath: path, Dir: folder = "" } = listed;
        const partOf = (filesOf: (listed: Listed) => readonly string[], taken: Listed): Part => ({
          listed,
          isTests: filesOf === testsOf,
          onWasm: filesOf(wasm.get(path) ?? { ImportPath: path }),
          onLinux: filesOf(listed),
          taken: filesOf(taken),
          reason: "virtual time has neither cgo nor the assembly of a processor",
        });
        const code = partOf(codeOf, portable.get(path) ?? listed);
        const isTested = source.isTest && realpathSync(folder) === realpathSync(source.folder);
        return isTested ? [partOf(testsOf, listed), code] : [code];
      }),
    );
  }

  has(path: string): boolean {
    return this.#parts.some(({ listed }) => listed.ImportPath === path);
  }

  /** False if the package has no tests on Linux. */
  get hasTests(): boolean {
    return this.#parts.every(({ isTests, onLinux: files }) => !isTests || files.length > 0);
  }

  /** False if all its tests were given up. */
  get keepsTests(): boolean {
    return this.#parts.every(({ isTests, taken }) => !isTests || taken.length > 0);
  }

  get changes(): readonly { readonly folder: string; readonly files: LinuxFiles }[] {
    return this.#changed().map(({ listed, onWasm, taken }) => ({
      folder: listed.Dir ?? "",
      files: changeOf(onWasm, taken),
    }));
  }

  get leftOut(): readonly Untested[] {
    return this.#parts.flatMap(({ listed, taken, onLinux: wanted, reason }) =>
      changeOf(taken, wanted).added.map(
        (file): Untested => ({
          kind: "file",
          name: relative(".", join(listed.Dir ?? "", file)),
          reason: `Linux compiles it, but ${reason}; test it in real time, or ignore "files"`,
          isRequired: true,
        }),
      ),
    );
  }

  /** The same files, by names that do not depend on the folder. */
  get leftOutOfServer(): readonly Untested[] {
    return this.#parts.flatMap(({ listed, taken, onLinux: wanted, reason }) =>
      changeOf(taken, wanted).added.map(
        (file): Untested => ({
          kind: "file",
          name: `${listed.ImportPath}/${file}`,
          reason: `Linux compiles it, but ${reason}; only a drill tests it`,
        }),
      ),
    );
  }

  /** Gives up as few files of Linux as may explain the output of the compiler. Returns false if none is left. */
  retreat(output: string): boolean {
    const words = output.split(/[\s:/]+/);
    const isNamed = (file: string): boolean => words.includes(file) || words.includes(nameOnWasm(file));
    const changed = this.#changed();
    const part =
      changed.find(({ taken }) => taken.some(isNamed)) ??
      changed.find(({ listed }) => blamedIn(output, [listed]).length > 0) ??
      changed[0];
    if (part === undefined) return false;
    const broken = part.isTests ? changeOf(part.onWasm, part.taken).added.filter(isNamed) : [];
    part.taken = broken.length > 0 ? part.taken.filter((file) => !broken.includes(file)) : part.onWasm;
    part.reason = "it does not compile for virtual time, or needs a file that does not";
    return true;
  }

  #changed(): Part[] {
    return this.#parts.filter(({ onWasm, taken }) => {
      const { added, removed } = changeOf(onWasm, taken);
      return added.length + removed.length > 0;
    });
  }
}
