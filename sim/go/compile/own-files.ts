/*
 * Chooses the files of a user's own packages: those that `go build` and `go test` take on Linux. If some do not compile,
 * their package returns step by step to its files for WebAssembly, and the files that it lacks then are named.
 *
 * The packages of a server's dependencies keep their files for WebAssembly, and are named if Linux has others. Those
 * that handle signals only on Linux count as its own, because an orderly shutdown depends on them.
 */
import { realpathSync } from "node:fs";
import { join, relative } from "node:path";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { blamedIn } from "./go/complaints.ts";
import { textOf } from "./go/go-mod.ts";
import { importChainTo, type Listed } from "./go/listed-packages.ts";
import { changeOf, codeOf, type LinuxFiles, nameOnWasm, onLinux, onPortableLinux } from "./linux-files.ts";
import type { ModuleCopy } from "./module-copy.ts";
import { withRivals } from "./rival-files.ts";
import type { GoPackage } from "./sources/go-package.ts";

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
export const isOwn = ({ Module: owner }: Listed): boolean =>
  owner?.Main === true || (owner?.Replace !== undefined && owner.Replace.Version === undefined);

const addsSignals = ({ listed, onWasm, taken }: Part): boolean =>
  changeOf(onWasm, taken).added.some((file) => textOf(join(listed.Dir ?? "", file)).includes('"os/signal"'));

/** A server has no terminal in either world, so the files of these packages for Linux would change nothing. */
const ofTerminals = /^(?:github\.com\/mattn\/go-isatty|golang\.org\/x\/term)$/;

interface Choice {
  /** The import paths of packages that the overlay adapts. */
  readonly except: ReadonlySet<string>;
  readonly isServer: boolean;
}

export class OwnFiles {
  readonly #parts: readonly Part[];
  readonly #dependencies: readonly Part[];

  private constructor(parts: readonly Part[]) {
    this.#parts = parts.filter((part) => isOwn(part.listed) || addsSignals(part));
    this.#dependencies = parts.filter((part) => !this.#parts.includes(part));
  }

  /** @throws GoFailure */
  static async of(source: GoPackage, module: ModuleCopy, { except, isServer }: Choice): Promise<OwnFiles> {
    const variables = { ...onLinux, CGO_ENABLED: process.env["CGO_ENABLED"] || "1" };
    const all = await module.list(["-deps", ...(source.isTest ? ["-test"] : []), "."], variables);
    const chosen = all.filter(
      (listed) =>
        (isServer ? !listed.Standard : isOwn(listed)) &&
        !except.has(listed.ImportPath) &&
        !/\s|\.test$/.test(listed.ImportPath),
    );
    const listAgain = async (some: readonly Listed[], other?: NodeJS.ProcessEnv) => {
      const paths = some.map(({ ImportPath }) => ImportPath);
      const again = paths.length === 0 ? [] : await module.list(["-find", ...paths], other);
      return new Map(again.map((listed) => [listed.ImportPath, listed]));
    };
    const withForeignCode = chosen.filter(({ CgoFiles, SFiles }) => CgoFiles !== undefined || SFiles !== undefined);
    const [wasm, portable] = [await listAgain(chosen), await listAgain(withForeignCode, onPortableLinux)];
    return new OwnFiles(
      chosen.flatMap((listed) => {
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
        const isTested = source.isTest && folder !== "" && realpathSync(folder) === realpathSync(source.folder);
        return isTested ? [partOf(testsOf, listed), code] : [code];
      }),
    );
  }

  get packages(): readonly Listed[] {
    return this.#parts.map(({ listed }) => listed);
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

  /** By import path. The code and the tests of a package have an entry each. */
  get changes(): readonly (readonly [path: string, files: LinuxFiles])[] {
    return this.#changed().map(({ listed, onWasm, taken }) => [listed.ImportPath, changeOf(onWasm, taken)]);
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

  /**
   * The same files, by names that do not depend on the folder, and the dependencies that lack files of Linux.
   *
   * @param packages those of the program
   * @param asOnLinux the dependencies that have got their files for Linux
   */
  leftOutOfServer(packages: readonly Listed[], asOnLinux: { has(path: string): boolean }): readonly Untested[] {
    const entryOf = (name: string, reason: string): Untested => ({
      kind: "file",
      name,
      reason: `${reason}; only a drill tests that`,
    });
    const own = this.#parts.flatMap(({ listed, taken, onLinux: wanted, reason }) =>
      changeOf(taken, wanted).added.map((file) =>
        entryOf(`${listed.ImportPath}/${file}`, `Linux compiles it, but ${reason}`),
      ),
    );
    const used = this.#dependencies.filter(({ listed }) =>
      packages.some(({ ImportPath }) => ImportPath === listed.ImportPath),
    );
    // Faultline has its own assertions in place of those that load a C library.
    const withC = used.flatMap(({ listed: { ImportPath: path, CgoFiles } }) =>
      CgoFiles === undefined || path === "github.com/antithesishq/antithesis-sdk-go/internal"
        ? []
        : entryOf(path, `it runs without its cgo (${importChainTo(path, packages).join(" imports ")})`),
    );
    // Assembly only makes a library faster, so the comparison is with a processor that has none.
    const others = used
      .filter(({ listed }) => listed.CgoFiles === undefined && !asOnLinux.has(listed.ImportPath))
      .filter(({ listed }) => !ofTerminals.test(listed.ImportPath))
      .filter(({ onWasm, taken, onLinux: wanted }) =>
        changeOf(onWasm, taken).added.some((file) => wanted.includes(file)),
      )
      .map(({ listed }) => listed.ImportPath);
    const reason = `these have other files on Linux than in WebAssembly: ${others.join(", ")}`;
    return [...own, ...withC, ...(others.length === 0 ? [] : [entryOf("dependencies", reason)])];
  }

  /** Gives up as few files of Linux as may explain the output of the compiler. Returns false if none is left. */
  retreat(output: string, packages: readonly Listed[]): boolean {
    const words = output.split(/[\s:/]+/);
    const isNamed = (file: string): boolean => words.includes(file) || words.includes(nameOnWasm(file));
    const changed = this.#changed();
    const paths = blamedIn(output, packages).map(({ ImportPath: path }) => path.replace(/(?:_test)? .*/, ""));
    const blamed = changed.filter(({ listed }) => paths.includes(listed.ImportPath));
    const suspects = blamed.length > 0 ? blamed : changed;
    const named = suspects.filter(({ taken }) => taken.some(isNamed));
    for (const part of named.length > 0 ? named : suspects.slice(0, 1)) {
      part.taken = withoutBroken(part, isNamed);
      part.reason = "it does not compile for virtual time, or needs a file that does not";
    }
    return changed.length > 0;
  }

  #changed(): Part[] {
    return this.#parts.filter(({ onWasm, taken }) => {
      const { added, removed } = changeOf(onWasm, taken);
      return added.length + removed.length > 0;
    });
  }
}

/** A file for WebAssembly returns in place of a broken one. The other files of Linux stay. */
function withoutBroken({ listed, onWasm, taken }: Part, isBroken: (file: string) => boolean): readonly string[] {
  const { added, removed } = changeOf(onWasm, taken);
  const group = withRivals(listed.Dir ?? "", added.filter(isBroken), [...added, ...removed]);
  if (group.size === 0 || added.every((file) => group.has(file))) return onWasm;
  return [...taken.filter((file) => !group.has(file)), ...removed.filter((file) => group.has(file))];
}
