/*
 * Runs a Go package on a machine without a world around it.
 */

import { invocationOf, programOf } from "../../../sim/go/client/go-program.ts";
import { type BuiltPackage, buildPackage } from "../../../sim/go/compile/build-package.ts";
import type { WasmProcess } from "../../../sim/go/wasm/process.ts";
import type { Machine } from "../../../sim/machine/machine.ts";
import type { MissingCall } from "../../../sim/machine/missing-call.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

export const compiled = (folder: string): Promise<BuiltPackage> =>
  buildPackage(
    { written: folder, folder, isTest: false },
    { signal: new AbortController().signal, onProgress: () => undefined, onNote: () => undefined },
    () => "",
  );

export class LoneGuest {
  readonly lines: string[] = [];
  readonly process: WasmProcess;
  exitCode: number | undefined;
  missing: MissingCall | undefined;
  readonly #machine: Machine;

  constructor(built: BuiltPackage, machine: Machine, args: readonly string[]) {
    this.#machine = machine;
    const invocation = { ...invocationOf(built, { args, env: {}, hostname: machine.name }), onTest: () => undefined };
    const onLine = (line: string): void => void this.lines.push(line);
    const onExit = ({ code }: { readonly code: number }): void => {
      this.exitCode = code;
    };
    const onMissingCall = (call: MissingCall): void => {
      this.missing = call;
    };
    this.process = programOf(built).start(
      { machine, invocation, random: new SimRandom(1), onLine, onExit, onMissingCall },
      0,
    );
  }

  /** Runs the machine until the process has printed that line, has ended, or waits for nothing. Returns its lines. */
  run(untilLine?: string): readonly string[] {
    const isDone = (): boolean =>
      this.exitCode !== undefined || (untilLine !== undefined && this.lines.includes(untilLine));
    while (!isDone() && this.#machine.timeline.step());
    return this.lines;
  }
}
