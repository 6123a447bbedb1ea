/*
 * The native module behind node:fs. Synchronous calls, callbacks, promises and streams all pass through it.
 * Source: lib/fs.js and lib/internal/fs/ of Node.
 */

import { bindingOf, probed, requireMembers } from "./probe.ts";

type Method = (this: unknown, ...parameters: unknown[]) => unknown;

/** A call of several steps, such as open, write and close. Node has them for `readFile` and `writeFile`. */
export interface FileJob {
  ondone: Method;
  /** Returns an error if the job has not begun. */
  run(...given: unknown[]): unknown;
}

type JobClass = (new (...given: unknown[]) => FileJob) & { readonly prototype: FileJob };

/** One argument of an asynchronous call is a request with a callback, or a mark that asks for a promise. */
export interface NativeFiles {
  readonly FSReqCallback: new () => { oncomplete: Method };
  readonly kUsePromises: symbol;
  readonly FileHandle: { readonly prototype: { readonly close: Method } };
  /** `realpathSync` looks here for the result of its last `lstat`. */
  readonly statValues: Float64Array;
  readonly ReadFileJob: JobClass;
  readonly WriteFileJob: JobClass;
}

/** @throws NodeReleaseError */
export const nativeFiles = probed("the files", (): NativeFiles => {
  const native = bindingOf<NativeFiles>("fs");
  requireMembers(native, { FSReqCallback: "function", kUsePromises: "symbol", statValues: "object", open: "function" });
  requireMembers(native.FileHandle?.prototype, { close: "function" });
  for (const type of jobClassesOf(native)) requireMembers(type?.prototype, { run: "function" });
  return native;
});

/** The real functions that throw for a wrong descriptor or mode. Call it first before they are replaced. */
export const nativeChecks = probed("the files", () => {
  const { fstat, access } = bindingOf<Record<"fstat" | "access", Method>>("fs");
  requireMembers({ fstat, access }, { fstat: "function", access: "function" });
  return { fstat, access };
});

/** The native half of a watcher of `fs.watch`. */
export interface NativeWatch {
  onchange(status: number, kind: string, name: string | Buffer): void;
}

/** The prototype of such handles. Only its method `start` reaches real files. @throws NodeReleaseError */
export const nativeWatches = probed("the watches of files", (): object => {
  const { prototype } = bindingOf<{ FSEvent: { prototype: object } }>("fs_event_wrap").FSEvent;
  requireMembers(prototype, { start: "function" });
  return prototype;
});

export const jobClassesOf = ({ ReadFileJob, WriteFileJob }: NativeFiles): readonly JobClass[] => [
  ReadFileJob,
  WriteFileJob,
];

/** A native function has no prototype. */
const isClass = (member: unknown): member is { readonly prototype: object } =>
  typeof member === "function" && "prototype" in member;

/** The members of the native module that are no classes and no data, with their names. */
export const functionsOf = (native: NativeFiles): readonly (readonly [string, Method])[] =>
  Object.entries(native).filter(([, member]) => typeof member === "function" && !isClass(member));

/** An object of the native module, and those of its members through which a call can reach a real file. */
export interface FileAccess {
  readonly host: object;
  /** Empty for the module itself. Otherwise the name of a class with a dot. */
  readonly prefix: string;
  readonly names: readonly string[];
}

/** These only carry the callback or the result of a call. */
const carriers = new Set(
  "FSReqCallback FSReqCallback.cancel statValues bigintStatValues statFsValues bigintStatFsValues".split(" "),
);

/**
 * All that must be replaced to keep a program from the real files. node:fs saves some classes when it is loaded, so the
 * list also has their methods.
 *
 * @throws NodeReleaseError
 */
export const fileAccesses = probed("the files", (): readonly FileAccess[] => {
  const native = nativeFiles();
  const unreachable = savedFunctionsOf(native).find((name) => name !== "read" && name !== "close");
  if (unreachable !== undefined) throw new Error(`node:fs has saved the native function ${unreachable}`);
  const accessOf = (host: object, prefix: string): FileAccess => ({
    host,
    prefix,
    names: Object.entries(Object.getOwnPropertyDescriptors(host))
      .filter(([name, { value }]) => Object(value) === value && name !== "constructor" && !carriers.has(prefix + name))
      .map(([name]) => name),
  });
  const classes = Object.entries(native).flatMap(([name, it]) =>
    isClass(it) ? accessOf(it.prototype, `${name}.`) : [],
  );
  return [accessOf(native, ""), ...classes];
});

/** No replacement reaches a function that node:fs has saved. It has always done so with `read` and `close`, for `readFile`. */
function savedFunctionsOf(native: NativeFiles): readonly string[] {
  const sources = Object.entries(bindingOf<Record<string, string>>("natives"));
  const saved = sources
    .filter(([name]) => name === "fs" || name.startsWith("internal/fs/"))
    .flatMap(([, source]) => [
      ...source.matchAll(/^const \{([^}]*)\} = (?:binding|fsBinding|internalBinding\('fs'\));/gm),
    ])
    .flatMap(([, names = ""]) => names.split(/\W+/));
  if (!saved.includes("FSReqCallback")) throw new Error("the source of node:fs has an unknown form");
  return functionsOf(native).flatMap(([name]) => (saved.includes(name) ? name : []));
}

/** Whether this asynchronous resource of the type FSREQ… serves a function or a known job of the native module. */
export function isKnownFileRequest(type: string, resource: object): boolean {
  const native = nativeFiles();
  return (
    type === "FSREQPROMISE" || [native.FSReqCallback, ...jobClassesOf(native)].some((it) => resource instanceof it)
  );
}

/** Whether node:fs is creating a request for `opendir`, whose native module Node does not expose. */
export const isInDirectoryCall = (): boolean =>
  new Error("the caller").stack?.includes("node:internal/fs/dir") === true;
