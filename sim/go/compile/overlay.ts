/*
 * Writes the overlay with which `go build` compiles a program for the simulator: the files in `overlay/`, and small edits
 * of Go's library and of etcd. Neither Go's installation nor the module cache changes.
 */
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

export interface Edit {
  readonly file: string;
  readonly pattern: RegExp;
  /** As for `String.replace`. */
  readonly replacement: string;
}

export interface OverlayPlace {
  readonly goRoot: string;
  readonly work: string;
}

/** Continues a suspended instance. If the host has interrupted it instead, prints the stack of its goroutine. */
const resumption = `$&
	I32Const $$runtime·simSP(SB)
	I32Load $$0
	If
		I32Const $$runtime·simSP(SB)
		I32Load $$0
		Set SP
		I32Const $$runtime·simG(SB)
		I64Load $$0
		Set g
		MOVD $$0, runtime·simSP(SB)
		Call wasm_pc_f_loop(SB)
		Return
	End
	Get SP
	If
		MOVD SP, runtime·simInterruptedSP(SB)
		MOVD g, runtime·simG(SB)
		MOVD $$runtime·wasmStack+(m0Stack__size-16)(SB), SP
		MOVD $$runtime·g0(SB), g
		I32Const $$0
		Call runtime·simPrintInterrupted(SB)
		Drop
		Return
	End`;
const stallPoint = "$&\n\tsimPoint(sys.GetCallerPC())";

/** Each must apply to the pinned release of Go. */
const libraryEdits: readonly Edit[] = [
  { file: "runtime/rt0_wasip1_wasm.s", pattern: /^TEXT _rt0_wasm_wasip1\(SB\).*/m, replacement: resumption },
  { file: "runtime/proc.go", pattern: /^\tfn := main_main /m, replacement: "\tsimBeforeMain()\n$&" },
  { file: "runtime/proc.go", pattern: /^func findRunnable\(.*/m, replacement: "$&\n\tsimSchedule(getg().m.p.ptr())" },
  { file: "runtime/chan.go", pattern: /^func chansend1\(.*/m, replacement: stallPoint },
  { file: "runtime/select.go", pattern: /^func selectgo\(.*/m, replacement: stallPoint },
  { file: "runtime/lock_wasip1.go", pattern: /\tGosched\(\)/, replacement: "\tsimWaitForNote(n)" },
  { file: "runtime/mem_wasm.go", pattern: /:= growMemory\(/, replacement: ":= simRefuseGrowth(" },
  { file: "runtime/os_wasm.go", pattern: /\tblocMax = .*/, replacement: "\tblocMax = simHeapLimit" },
  { file: "runtime/os_wasm.go", pattern: /const _NSIG = 0/, replacement: "const _NSIG = 32" },
  { file: "runtime/os_wasip1.go", pattern: /^func (walltime|nanotime1)\(/gm, replacement: "func wasi_$1(" },
  { file: "sync/mutex.go", pattern: /^(func \(m \*Mutex\) )Lock\(/m, replacement: "$1simLock(" },
  { file: "sync/rwmutex.go", pattern: /^(func \(rw \*RWMutex\) )(R?Lock)\(/gm, replacement: "$1sim$2(" },
  {
    file: "syscall/fs_wasip1.go",
    pattern: /^func (Write|Pwrite|Fsync|Ftruncate|Rename|Unlink)\(/gm,
    replacement: "func sim$1(",
  },
  // bbolt takes its page size from here, and wasm has pages of 64 kB.
  { file: "os/types.go", pattern: /return (syscall.Getpagesize\(\))/, replacement: "return min(4096, $1)" },
  { file: "net/net_fake.go", pattern: /^func socket\(/m, replacement: "func fakeSocket(" },
  { file: "net/fd_fake.go", pattern: /netfd = newFD\("tcp", d\)/, replacement: "$&\n\tnetfd.simSetAddresses()" },
  { file: "net/sockopt_fake.go", pattern: /syscall.ENOPROTOOPT/g, replacement: "syscall.SimOptionIgnored" },
  { file: "net/tcpsockopt_stub.go", pattern: /syscall.ENOPROTOOPT/g, replacement: "syscall.SimOptionIgnored" },
];

const server = "go.etcd.io/etcd/server/v3";
/** Each applies only to the releases that have its file and its pattern. */
const moduleEdits: readonly Edit[] = [
  // The option that etcd sets on Linux.
  ...["mvcc", "storage"].map((folder) => ({
    file: `${server}/${folder}/backend/config_default.go`,
    pattern: /^var boltOpenOptions \*bolt.Options$/m,
    replacement: "var boltOpenOptions = &bolt.Options{NoFreelistSync: true}",
  })),
  // Early releases of 3.5 have this setting only in their configuration file. The flag stays on the same line, so that
  // all line numbers are those of the release.
  {
    file: `${server}/etcdmain/config.go`,
    pattern: /^(?![\s\S]*snapshot-catchup-entries)[\s\S]*?fs.Uint64Var\(&cfg.ec.SnapshotCount, .*/,
    replacement:
      '$&; fs.Uint64Var(&cfg.ec.SnapshotCatchUpEntries, "experimental-snapshot-catchup-entries", cfg.ec.SnapshotCatchUpEntries, "")',
  },
];

/** The sources lie beside `dist`, in a checkout and in the package. */
const root = join(import.meta.dirname, "../../..", import.meta.url.endsWith(".ts") ? "." : "..");
export const overlayFolder = join(root, "sim/go/compile/overlay");

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.(?:go|s)$/.test(file))
    .sort();

/** Changes with everything that the overlay adds or edits. */
export const overlayHash = (): string => hashOfChanges(overlayFolder, [...libraryEdits, ...moduleEdits]);

export function hashOfChanges(folder: string, edits: readonly Edit[]): string {
  const hash = createHash("sha256");
  for (const file of filesIn(folder)) hash.update(file).update(readFileSync(join(folder, file)));
  for (const edit of edits) hash.update(`${edit.file} ${edit.pattern} ${edit.replacement}`);
  return hash.digest("hex");
}

/** @param work a module with a `vendor` folder. An overlay cannot add files to the module cache */
export function etcdOverlay(place: OverlayPlace): Overlay {
  const overlay = Overlay.forGuest(place);
  const vendor = join(place.work, "vendor");
  overlay.addFiles(join(overlayFolder, "modules"), (path) => join(vendor, path));
  for (const edit of moduleEdits) overlay.applyTo(join(vendor, edit.file), edit);
  return overlay;
}

/** The packages to which a folder such as `overlay/modules` adds files. */
export const packagesIn = (folder: string): string[] => filesIn(folder).map(dirname);

/** The files that `go build` takes in place of others. */
export class Overlay {
  readonly #library: string;
  readonly #work: string;
  /** An empty path removes the file. */
  readonly #replace: Record<string, string> = {};

  constructor({ goRoot, work }: OverlayPlace) {
    this.#library = join(goRoot, "src");
    this.#work = work;
  }

  /** Begins with the changes of Go's library that every guest needs. */
  static forGuest(place: OverlayPlace): Overlay {
    const overlay = new Overlay(place);
    overlay.changeLibrary(join(overlayFolder, "std"), libraryEdits);
    return overlay;
  }

  changeLibrary(folder: string, edits: readonly Edit[]): void {
    const library = this.#library;
    this.addFiles(folder, (path) => join(library, path));
    for (const edit of edits) {
      const file = join(library, edit.file);
      if (!this.applyTo(file, edit)) throw new Error(`${file} does not contain ${edit.pattern}`);
    }
  }

  /**
   * A file is added if its package is in use, unless its first line names a file of the package that does the same. Its
   * first line may also say that it replaces the package.
   *
   * @param folderOf returns the folder of a package
   */
  addFiles(folder: string, folderOf: (path: string) => string | undefined): void {
    for (const file of filesIn(folder)) {
      const [own, target] = [join(folder, file), folderOf(dirname(file))];
      const text = readFileSync(own, "utf8");
      const rival = /^\/\/ Skipped if (\S+) exists/.exec(text)?.[1];
      if (target === undefined || !existsSync(target) || (rival && existsSync(join(target, rival)))) continue;
      const removed = text.startsWith("// Replaces the package.") ? readdirSync(target) : [];
      for (const name of removed) if (name.endsWith(".go")) this.remove(join(target, name));
      this.#replace[join(target, basename(file))] = own;
    }
  }

  /** Returns false if the file lacks the pattern. */
  applyTo(original: string, { file, pattern, replacement }: Edit): boolean {
    const current = this.#replace[original] ?? original;
    const text = existsSync(current) ? readFileSync(current, "utf8") : "";
    if (text.search(pattern) < 0) return false;
    this.set(original, file, text.replace(pattern, replacement));
    return true;
  }

  remove(path: string): void {
    this.#replace[path] = "";
  }

  /** @param name a relative path that differs for each file */
  set(original: string, name: string, text: string): void {
    const edited = join(this.#work, "_edited", name);
    mkdirSync(dirname(edited), { recursive: true });
    writeFileSync(edited, text);
    this.#replace[original] = edited;
  }

  /** Returns the path of the file for `-overlay`. */
  write(): string {
    const path = join(this.#work, "overlay.json");
    writeFileSync(path, JSON.stringify({ Replace: this.#replace }));
    return path;
  }
}
