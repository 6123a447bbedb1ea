/*
 * One instance of a user's Go program, as faults see it: its machine, its endpoints, and its process.
 */

import type { Random } from "../../../core/index.ts";
import type { ProgramEvent } from "../../../scenarios/history/history.ts";
import type { Assertion } from "../../../scenarios/run/assertions.ts";
import { listingOwnUrls } from "../../../scenarios/targets/client/calls/own-urls.ts";
import type { Transport } from "../../../scenarios/targets/client/calls/transport.ts";
import type { TargetProcess } from "../../../scenarios/targets/client/fault-targets.ts";
import type { GoroutineStall } from "../../../scenarios/targets/client/faults.ts";
import { endOfProgram } from "../../../scenarios/targets/client/program-failure.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import type { Machine } from "../../machine/machine.ts";
import { describeMissing, type MissingCall } from "../../machine/missing-call.ts";
import { sigterm } from "../../machine/process.ts";
import { placeOf } from "../../machine/stalls.ts";
import type { BuiltPackage } from "../compile/build-package.ts";
import { heapBytesMax } from "../wasm/instance.ts";
import type { Invocation } from "../wasm/invocation.ts";
import type { WasmProcess } from "../wasm/process.ts";
import { busyStepsMax } from "../wasm/spin-watch.ts";
import { Endpoint } from "./endpoint.ts";
import { invocationOf, programOf, type Variables } from "./go-program.ts";

export interface InstanceOptions {
  readonly name: string;
  readonly built: BuiltPackage;
  readonly args: readonly string[];
  readonly env: Variables;
  readonly transport: Transport;
  /** Whether nothing of that member reaches the instance now. */
  readonly isSilent: (member: number) => boolean;
  readonly onEvent: (kind: ProgramEvent["kind"], text: string) => void;
  /** Receives the standard output. The bytes change afterwards. */
  readonly onOutput?: (bytes: Uint8Array) => void;
  readonly onTest: Invocation["onTest"];
  /** Called when the process was ended because it spins. */
  readonly onSpin: (what: string, stacks: readonly string[]) => void;
  /** Called when the program ends by itself. `failure` is undefined for exit code 0. */
  readonly onExit: (failure: string | undefined) => void;
}

interface Surroundings {
  readonly machine: Machine;
  readonly random: Random;
  readonly members: readonly string[];
  readonly urls: readonly string[];
  readonly onTest: Invocation["onTest"];
  readonly onAssertion: (assertion: Assertion | undefined) => void;
}

const lineLengthMax = 2_000;
const otherProtocol = "(Faultline closed a connection: in virtual time, members serve only gRPC without TLS)";

export class GuestInstance implements TargetProcess {
  state: TargetProcess["state"] = "exited";
  readonly clients: ReadonlySet<string>;
  incarnation = 0;
  /** Why the simulator cannot run it further. */
  problem: string | undefined;
  readonly #options: InstanceOptions;
  readonly #machine: Machine;
  readonly #random: Random;
  readonly #onTest: Invocation["onTest"];
  readonly #onAssertion: Surroundings["onAssertion"];
  readonly #endpoints: readonly Endpoint[];
  #process: WasmProcess | undefined;
  #isEnding = false;
  #lacksMemory = false;

  constructor(options: InstanceOptions, { machine, random, members, urls, onTest, onAssertion }: Surroundings) {
    const { name, isSilent, onEvent } = options;
    const transport = listingOwnUrls(options.transport, { members, urls });
    const onMalformed = (): void => onEvent("output", otherProtocol);
    this.#options = options;
    this.#machine = machine;
    this.#random = random;
    this.#onTest = onTest;
    this.#onAssertion = onAssertion;
    this.clients = new Set([name]);
    this.#endpoints = members.map(
      (_name, member) => new Endpoint({ machine, member, transport, onMalformed, isSilent: () => isSilent(member) }),
    );
  }

  get hasProcesses(): boolean {
    return this.#process !== undefined;
  }

  /** Also makes the first start. */
  restart(): void {
    const { built, args, env, onEvent, onOutput = () => {} } = this.#options;
    const machine = this.#machine;
    if (this.#isEnding) return;
    this.state = "running";
    this.incarnation += 1;
    onEvent("started", "");
    const invocation = { ...invocationOf(built, { args, env, hostname: machine.name }), onTest: this.#onTest };
    const random = this.#random.fork(`start/${this.incarnation}`);
    const onExit = ({ code }: { readonly code: number }): void => this.#exited(code);
    const events = {
      onOutput,
      onExit,
      onLine: this.#print,
      onAssertion: this.#onAssertion,
      onMissingCall: this.#lacks,
      onSpin: this.#spins,
    };
    this.#process = programOf(built).start({ machine, invocation, random, ...events }, 0);
  }

  kill(): void {
    this.state = "killed";
    this.#end();
    this.#options.onEvent("killed", "");
  }

  pause(): void {
    this.state = "paused";
    this.#process?.pause();
    this.#options.onEvent("paused", "");
  }

  resume(): void {
    this.state = "running";
    this.#process?.resume();
    this.#options.onEvent("resumed", "");
  }

  moveClock(byMs: number): void {
    this.#machine.clock.jump(byMs);
  }

  stall(stall: GoroutineStall | undefined): void {
    const { stalls } = this.#machine;
    stalls.clear();
    if (stall === undefined) return;
    stalls.add({
      ...stall,
      random: this.#random.fork(`stall/${stall.byMs}`),
      onStall: ({ durationMs, stack }) => {
        if (stack === undefined) return;
        this.#options.onEvent("log", `a goroutine stalls for ${Math.round(durationMs)} ms in ${placeOf(stack)}`);
      },
    });
  }

  /** Sends SIGTERM. The exit is not reported, and the instance never starts again. */
  terminate(): void {
    this.#isEnding = true;
    this.state = "killed";
    this.#process?.resume();
    this.#process?.signal(sigterm);
  }

  /** Ends the process and its calls. */
  remove(): void {
    this.#isEnding = true;
    this.#end();
    for (const endpoint of this.#endpoints) endpoint.close(endOfProgram);
  }

  /** Of all goroutines. Empty if no process runs. */
  stacks(): readonly string[] {
    return this.#process?.stacks() ?? [];
  }

  interrupted(): string | undefined {
    return this.#process?.isRunning ? [`${this.#options.name}:`, ...this.#process.stacks()].join("\n") : undefined;
  }

  readonly #print = (line: string): void => {
    this.#lacksMemory ||= line === "fatal error: out of memory";
    this.#options.onEvent("output", line.length > lineLengthMax ? `${line.slice(0, lineLengthMax)} …` : line);
  };

  readonly #lacks = (call: MissingCall): void => {
    this.#end();
    this.problem = `${describeMissing(this.#options.name, call)}; run its binary in real time`;
  };

  readonly #spins = (): void => {
    const stacks = this.stacks();
    this.#end();
    this.#options.onSpin(`spins (${busyStepsMax / 1e6} million locks, sends or selects without a wait)`, stacks);
  };

  #end(): void {
    this.#process?.flushLines();
    this.#process?.kill(false);
    this.#process = undefined;
  }

  #exited(code: number): void {
    const { name, onEvent, onExit } = this.#options;
    const how = `exit code ${code}`;
    this.#end();
    if (this.#isEnding) return;
    if (this.#lacksMemory && code !== 0) {
      const limit = `${heapBytesMax >> 20} MiB, which is all the memory that a process has in virtual time`;
      throw new HostError(`${name} needs more than ${limit}; run its binary in real time`);
    }
    this.state = "exited";
    onEvent("exited", how);
    onExit(code === 0 ? undefined : how);
  }
}
