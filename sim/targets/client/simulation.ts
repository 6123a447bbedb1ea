/*
 * What a program under test gets from `simulate`.
 */
import type { ProgramFault } from "../../../scenarios/targets/client/faults.ts";
import type { ClientOptions } from "./client/channel.ts";

/** The test. It runs once for each seed. `fixture` is the result of the option `setup`. */
export type Program<Result = unknown, Fixture = unknown> = (
  simulation: Simulation,
  fixture: Fixture,
) => Result | PromiseLike<Result>;

/** The first argument of the program. All its functions work without `this`, and also inside processes. */
export interface Simulation {
  readonly seed: number;
  /**
   * Returns the options of a client on a machine of its own: `new Etcd3(connect())`. Called inside a process, it returns
   * a client of that process, whose connections close when the process is killed.
   *
   * @param name of the machine, in faults and reports. Default: the name of the process, or "client 1", "client 2", …
   */
  connect(name?: string): ClientOptions;
  /** Waits, as `setTimeout` does. */
  sleep(ms: number): Promise<void>;
  /**
   * Repairs all faults, and makes no further ones of the plan. Killed processes start again. Resolves when every member
   * serves, and the alarms of a full disk have ended; clients may still be in a backoff. With the option `checks`, it first lets the situation of the run happen,
   * and afterwards waits for the recovery of the program.
   */
  heal(): Promise<void>;
  /**
   * Starts a process, which faults can kill, restart and pause. It owns the timers, promises and clients that `main`
   * creates, and has a wall clock of its own. `main` runs now and again at each restart.
   *
   * All processes share the JavaScript heap. Variables outside `main`, including those of modules, survive a kill. Create
   * the state that a crash must lose inside `main`.
   *
   * @example
   * const worker = spawn("worker", () => runWorker(new Etcd3(connect())));
   * @throws MisuseError if a process has this name already
   */
  spawn<Result>(name: string, main: ProcessMain<Result>, options?: SpawnOptions): ProgramProcess<Result>;
  /**
   * Starts an unmodified Go package, or its tests, as such a process. It finds the members in `ETCD_ENDPOINTS`. The first
   * run that names a package ends here, and begins again when the package is compiled.
   *
   * @param goPackage its folder, from the current directory
   * @example
   * const service = spawn("service", "./cmd/service", { args: ["--etcd", "{endpoints}"] });
   */
  spawn(name: string, goPackage: string, options?: GoOptions): GoProcess;
  /**
   * Makes a fault now, or at the message that `when` names. It is part of the program, so shrinking keeps it.
   *
   * @example
   * inject({ fault: "isolate", target: "leader" }, { forMs: 3_000 });
   * inject({ fault: "loseReply", client: "self" }, { when: { before: "reply", call: "txn", key: "claim/" } });
   */
  inject(fault: ProgramFault["fault"], options?: Pick<ProgramFault, "forMs" | "when">): void;
  /** Puts an event of the program on the timeline of the report. The last ones also appear in the failure's message. */
  log(text: string): void;
  /**
   * Checks a condition after every timer and every message from now on. The seed fails as soon as `holds` returns false
   * or throws. On real processes it is checked every few milliseconds.
   *
   * @param holds must not be asynchronous, so it reads the program's variables and not etcd
   * @example
   * invariant("at most one leader", () => leaders.size <= 1);
   */
  invariant(name: string, holds: () => unknown): void;
}

/**
 * The code of a process. As in Node, the process lives on after it has returned, as long as it has timers or calls.
 * An error that it does not catch fails the seed, unless the process has `restartAfterMs`.
 */
export type ProcessMain<Result = unknown> = (self: ProcessStart) => Result | PromiseLike<Result>;

/** The argument of a process. */
export interface ProcessStart {
  readonly name: string;
  /** 1 at the first start, 2 after the first restart, and so on. */
  readonly incarnation: number;
}

export interface SpawnOptions {
  /**
   * Acts as a supervisor. After an uncaught error or a `process.exit` with a code other than 0, the process starts again
   * after this time. Default: both fail the seed.
   */
  readonly restartAfterMs?: number;
}

/** In arguments and variables, `{endpoints}`, `{endpoint}`, `{host}`, `{port}` and `{instance}` are replaced. */
export interface GoOptions extends SpawnOptions {
  readonly args?: readonly string[];
  /** Further variables, beside those of the test. */
  readonly env?: { readonly [name: string]: string };
}

/** Its `result` resolves when it exits with code 0. */
export interface GoProcess extends ProgramProcess<void> {
  /** The standard output of all incarnations so far. */
  readonly output: string;
}

/** A process of the program. Its methods are faults that the program makes itself; `heal()` repairs them too. */
export interface ProgramProcess<Result = unknown> extends ProcessStart {
  /** "exited": it has called `process.exit`, or waits for its supervisor. */
  readonly state: "running" | "paused" | "killed" | "exited";
  /** Resolves to the result of the first incarnation that returns. */
  readonly result: Promise<Result>;
  /** As SIGKILL: no timer, reply or `await` of the process continues, and no `finally` runs. Its connections close. */
  kill(): void;
  /** Kills the process if it runs, and runs `main` again. */
  restart(): void;
  /** As SIGSTOP: its timers and messages wait, while time passes and its leases may expire. */
  pause(): void;
  resume(): void;
  /** Moves its wall clock (`Date`), backwards if the number is negative. Timers and `performance.now` are not affected. */
  moveClock(byMs: number): void;
}
