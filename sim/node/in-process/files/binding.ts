/*
 * Replaces the native module behind node:fs for one process. Synchronous calls, callbacks, promises and streams all pass
 * through it, so Node's own code serves each of them. Each member that is not simulated ends the run.
 */

import { types } from "node:util";
import type { Random } from "../../../../core/index.ts";
import { nsPerUs } from "../../../machine/timeline.ts";
import { windowed } from "../../../machine/windowed-random.ts";
import { type FileAccess, type FileJob, type NativeWatch, nativeChecks, nativeFiles } from "../../internals/files.ts";
import { ended, phases, type ScriptProcess } from "../loop/process.ts";
import { fileErrorOf, statusOf } from "../loop/system-errors.ts";
import { standInsOf } from "../refusals.ts";
import { Failure, type FileCalls, type Steps } from "./file-calls.ts";
import { type FileFunction, fileFunctionsOf, LaterFailure } from "./functions.ts";

type Done = (error: unknown, value?: unknown) => void;

/** A thread of Node's pool begins a call after such a time. So calls that are in progress together can swap their order. */
const beginUs = { min: 10, spread: 60 };
/** A loop that retries until its call succeeds must also end in a process that has ended. */
const errorsAfterEndMax = 100;

/** The replacements for one process. */
export class FileBinding {
  readonly #native = nativeFiles();
  readonly #owner: ScriptProcess;
  readonly #calls: FileCalls;
  readonly #random: Random;
  #callsAfterEnd = 0;

  constructor(owner: ScriptProcess, calls: FileCalls) {
    this.#owner = owner;
    this.#calls = calls;
    this.#random = windowed(owner.launch.random.fork("thread pool"), owner.machine);
  }

  /** Returns one for each of these members. */
  replacementsOf({ host, prefix, names }: FileAccess): object {
    const refusals = (unknown: readonly string[]) => standInsOf(this.#owner, `the native fs.${prefix}`, host, unknown);
    if (host !== this.#native) return refusals(names);
    const known = fileFunctionsOf(this.#calls, this.#owner, (fd) => this.#handleOf(fd));
    const replacementOf = (name: string, called: FileFunction): unknown =>
      name.endsWith("Job")
        ? this.#jobClassOf(called)
        : (...given: unknown[]) => this.#call(called, checkedNatively(name, called, given));
    const simulated = names.flatMap((name) => (known[name] ? [[name, replacementOf(name, known[name])]] : []));
    return { ...Object.fromEntries(simulated), ...refusals(names.filter((name) => !known[name])) };
  }

  /** Replaces the method that starts a watch. */
  get watchMethods(): object {
    const calls = this.#calls;
    return {
      start(this: NativeWatch, file: string | Buffer, isPersistent: boolean, _recursive: boolean, encoding: string) {
        const path = String(file);
        try {
          calls.watches.start(this, calls.nodeAt(path), { path, isPersistent, encoding });
          return 0;
        } catch (thrown) {
          if (thrown instanceof Failure) return statusOf(thrown.error);
          throw thrown;
        }
      },
    };
  }

  /** A job gets the arguments of its function in its constructor. Its callback gets the list that the function returns. */
  #jobClassOf(called: FileFunction): unknown {
    const begin = (given: readonly unknown[], job: FileJob): void => {
      const request = new this.#native.FSReqCallback();
      request.oncomplete = (error, results) => job.ondone(error, ...(Array.isArray(results) ? results : []));
      this.#call(called, [...given, request]);
    };
    return function Job(this: FileJob, ...given: unknown[]): void {
      this.run = () => begin(given, this);
    };
  }

  #handleOf(fd: number): object {
    const close = { syscall: "close", paths: 0, run: () => this.#calls.close(fd) };
    return {
      fd,
      close: () => this.#call(close, [this.#native.kUsePromises]),
      getAsyncId: () => 0,
      readStart: () => this.#owner.refuse("reads a file as a web stream"),
    };
  }

  #call(called: FileFunction, given: readonly unknown[]): unknown {
    const { kUsePromises, FSReqCallback, statValues } = this.#native;
    const steps = stepsOf(called, given);
    // Such a path may be refused, and only the stack of this call shows its place.
    const isUrgent = given.slice(0, called.paths).some((path) => /^(?:\.\.|\/(?!data\b))/.test(String(path)));
    const begin = (done: Done): void => this.#begin(called.syscall, steps, isUrgent, done);
    if (given.includes(kUsePromises))
      return new Promise((resolve, reject) => {
        begin((error, value) => (error ? reject(error) : resolve(value)));
      });
    const request = given.find((it) => it instanceof FSReqCallback);
    if (request !== undefined) return begin((...result) => request.oncomplete(...result));
    if (this.#owner.hasEnded && ++this.#callsAfterEnd % (2 * errorsAfterEndMax) > errorsAfterEndMax) return undefined;
    try {
      const result = this.#finish(called.syscall, steps);
      if (types.isFloat64Array(result)) statValues.set(result);
      return result;
    } catch (thrown) {
      // A stack has ten frames, and those of the simulator would leave few for the program.
      if (thrown instanceof Error && "syscall" in thrown) Error.captureStackTrace(thrown, this.#call);
      throw thrown;
    }
  }

  #finish(name: string, steps: Steps<unknown>): unknown {
    const owner = this.#owner;
    if (!owner.admits(name)) throw ended;
    let step = steps.next();
    while (!step.done) {
      owner.launch.onEffect?.();
      const error = owner.hasEnded ? 0 : owner.machine.disk.changeBlocking(step.value, (wait) => owner.block(wait));
      if (owner.hasEnded) throw ended;
      step = error === 0 ? steps.next() : steps.throw(new Failure(error));
    }
    return step.value;
  }

  #begin(name: string, steps: Steps<unknown>, isUrgent: boolean, callback: Done): void {
    const owner = this.#owner;
    const { timeline, disk } = owner.machine;
    if (!owner.admits(name)) return;
    const done = owner.bound(callback);
    const end = (...result: Parameters<Done>): void => {
      owner.keepAlive(steps, false);
      // As under Node, the error has no frames. Those of the simulator would differ between computers.
      if (result[0] instanceof Error) result[0].stack = String(result[0]);
      owner.post(phases.poll, () => done(...result));
    };
    const advance = (error: number): void => {
      if (owner.hasEnded) return;
      let step: ReturnType<typeof steps.next>;
      try {
        step = error === 0 ? steps.next() : steps.throw(new Failure(error));
      } catch (thrown) {
        return void end(thrown);
      }
      if (step.done) return void (step.value === undefined ? end(null) : end(null, step.value));
      owner.launch.onEffect?.();
      if (!owner.hasEnded) disk.begin(step.value, advance);
    };
    owner.keepAlive(steps, true);
    const queue = (): void => disk.queue(() => advance(0));
    if (isUrgent) advance(0);
    else timeline.at(timeline.nowNs + (beginUs.min + this.#random.below(beginUs.spread)) * nsPerUs, queue);
  }
}

const isBelow = (value: unknown, limit: number): boolean =>
  Number.isInteger(value) && Number(value) >= 0 && Number(value) < limit;

/** Node checks descriptors and the modes of two calls in its native module. It throws before it touches a file. */
function checkedNatively(name: string, { paths }: FileFunction, given: readonly unknown[]): readonly unknown[] {
  const { fstat, access } = nativeChecks();
  if (paths === 0 && !isBelow(given[0], 2 ** 31)) fstat(given[0], false, undefined, false);
  const mode = name === "access" ? given[1] : name === "copyFile" ? given[2] : undefined;
  if (!isBelow(mode ?? 0, 8)) access("", mode);
  return given;
}

const areSteps = (result: unknown): result is Steps<unknown> => types.isGeneratorObject(result);

/** Runs the function, and turns its failure into Node's error. */
function* stepsOf({ syscall, paths, run }: FileFunction, given: readonly unknown[]): Steps<unknown> {
  const values = given.map((it, at) => (at < paths && it instanceof Uint8Array ? Buffer.from(it).toString() : it));
  try {
    const result: unknown = Reflect.apply(run, undefined, values);
    return areSteps(result) ? yield* result : result;
  } catch (thrown) {
    if (thrown instanceof LaterFailure) throw fileErrorOf(thrown.error, thrown.syscall, []);
    throw thrown instanceof Failure ? fileErrorOf(thrown.error, syscall, values.slice(0, paths).map(String)) : thrown;
  }
}
