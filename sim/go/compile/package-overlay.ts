/*
 * What a user's Go package needs beyond the overlay of etcd: the files in `package-overlay/`, and further edits of Go's
 * library. They are apart, because each change of the other overlay changes the builds of etcd.
 */
import { basename, dirname, join } from "node:path";
import { fileEdits, storageEdits, storagePackages } from "./file-edits.ts";
import { linuxEdits } from "./linux-edits.ts";
import {
  type Edit,
  hashOfChanges,
  Overlay,
  type OverlayPlace,
  overlayFolder,
  overlayHash,
  packagesIn,
} from "./overlay.ts";

const folder = join(overlayFolder, "../package-overlay");
const moduleFolders = [join(overlayFolder, "modules"), join(folder, "modules")];

const libraryEdits: readonly Edit[] = [
  // The host saves the process before its packages are initialized, because they may read arguments, files or sockets.
  { file: "runtime/proc.go", pattern: /^\tsimBeforeMain\(\)\n/m, replacement: "" },
  { file: "runtime/proc.go", pattern: /^\tlast := lastmoduledatap /m, replacement: "\tsimBeforeMain()\n$&" },
  { file: "os/proc.go", pattern: /Args = runtime_args\(\)/, replacement: "Args = syscall.SimArguments()" },
  {
    file: "syscall/env_unix.go",
    pattern: /^func ((?:Get|Set|Unset|Clear)env|Environ)\(/gm,
    replacement: "func sim$1(",
  },
  { file: "syscall/syscall_wasip1.go", pattern: /^func (Kill|Getrlimit)\(/gm, replacement: "func wasi$1(" },
  { file: "syscall/syscall_wasip1.go", pattern: /return "wasip1", nil/, replacement: "return simHostname(), nil" },
  ...linuxEdits,
  ...fileEdits,
  { file: "testing/testing.go", pattern: /^\tfn\(t\)$/m, replacement: "\tt.simBegin(); fn(t)" },
  { file: "testing/testing.go", pattern: /^func \(t \*T\) report\(\) \{/m, replacement: "$& t.simEnd()" },
  { file: "testing/fuzz.go", pattern: /^func \(f \*F\) report\(\) \{/m, replacement: "$& f.simEnd()" },
  {
    file: "testing/example.go",
    pattern: /^func .* processRunResult\(.*\{/m,
    replacement: "$& simTest(eg.Name, simBegan)",
  },
  {
    file: "testing/benchmark.go",
    pattern: /^func \(b \*B\) run1\(.*\{/m,
    replacement: "$& b.simBegin(); defer b.simEnd()",
  },
  { file: "time/zoneinfo_wasip1.go", pattern: /\[\]string\{\}/, replacement: '[]string{"/usr/share/zoneinfo/"}' },
];

/** Only for tests, which no cache keeps. The numbers are positions in `testEvents` of `../host/invocation.ts`. */
const testEdits: readonly Edit[] = [
  // Each kind of test fails through this method, also a benchmark in a later round. Only examples do not.
  // "Main" is the parent of all benchmarks.
  {
    file: "testing/testing.go",
    pattern: /^\tc\.failed = true$/m,
    replacement: '$&; if c.name != "Main" { simTest(c.name, 4) }',
  },
  ...["testing/testing.go", "testing/fuzz.go", "testing/benchmark.go"].map((file) => ({
    file,
    pattern: /(defer )?(\w)\.simEnd\(\)/,
    replacement: "$1func() { $2.simEnd(); if $2.parent != nil && !$2.failed { simTest($2.name, 3) } }()",
  })),
  {
    file: "testing/example.go",
    pattern: /simTest\(eg\.Name, simBegan\)/,
    replacement: "$&; defer func() { if passed { simTest(eg.Name, 3) } else { simTest(eg.Name, 4) } }()",
  },
];

/** Changes with everything that the overlay adds or edits for a command. Each such table must be a part of it. */
export const packageOverlayHash = (): string =>
  overlayHash() + hashOfChanges(folder, [...libraryEdits, ...storageEdits]) + storagePackages.source;

/** Faultline's own code takes the place of these packages, also in a build for this machine. */
export const isOfAssertions = (path: string): boolean =>
  /^github\.com\/antithesishq\/antithesis-sdk-go\/(?:assert|lifecycle|random)$/.test(path);

/** The packages of other modules that get further files or edits. */
export const changedPackages = (hasAssertions: boolean): ReadonlySet<string> =>
  new Set(
    [...moduleFolders.flatMap(packagesIn), ...storageEdits.map(({ file }) => dirname(file))].filter(
      (path) => hasAssertions || !isOfAssertions(path),
    ),
  );

export function packageOverlay(place: OverlayPlace, { isTest }: { readonly isTest: boolean }): Overlay {
  const overlay = Overlay.forGuest(place);
  overlay.changeLibrary(join(folder, "std"), [...libraryEdits, ...(isTest ? testEdits : [])]);
  return overlay;
}

/** @param folders of those changed packages that the program imports. None may lie in the module cache */
export function changeModules(overlay: Overlay, folders: ReadonlyMap<string, string>): void {
  for (const modules of moduleFolders) overlay.addFiles(modules, (path) => folders.get(path));
  for (const edit of storageEdits) {
    const packageFolder = folders.get(dirname(edit.file));
    if (packageFolder !== undefined) overlay.applyTo(join(packageFolder, basename(edit.file)), edit);
  }
}
