/*
 * One life of a core, from its start to its crash, and the host that it gets. The code of a dead process may still be on
 * the stack or in a promise, so its host then does nothing.
 */
import { inspect } from "node:util";
import { assert, type Random } from "../../../core/index.ts";
import type { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { describeValue } from "../../../scenarios/shape.ts";
import type { Core, CoreCaller, CoreFile, CoreHost } from "../../../scenarios/targets/store/core.ts";
import type { Clock } from "../../machine/clock.ts";
import type { Machine } from "../../machine/machine.ts";
import type { GuestExit, GuestProcess, Launch } from "../../machine/process.ts";
import { nsPerMs, nsPerUs } from "../../machine/timeline.ts";
import { guarded, noteClockRead, readOnly, refuseChange } from "../sandbox/read-only.ts";
import { copyOf } from "./copy.ts";
import type { CoreDisk } from "./disk.ts";
import { type CoreSandbox, fractionOf, type Runner } from "./sandbox.ts";
import { timeoutMsOf } from "./timers.ts";

/** The outcome of one copy of a request. */
export type Reply = { readonly answer: unknown } | { readonly refusal: unknown };

/** What a process needs of its node and its run. */
export interface Surroundings {
  readonly core: Core;
  readonly id: number;
  readonly ids: readonly number[];
  readonly sandbox: CoreSandbox;
  readonly disk: CoreDisk;
  /** They outlive the process, so the later numbers stay the same when shrinking removes a crash. */
  readonly streams: { readonly ofCore: Random; readonly ofSyncs: Random };
  readonly diskFaults: CallFaults;
  readonly syncMs: Plan["syncMs"];
  send(to: number, message: unknown): void;
  /** Replaces the places in the compiled script by those in its sources. */
  withSources(text: string): string;
  /** `start` has returned this node. */
  started(process: CoreProcess, node: unknown): void;
  /** A callback and its promises have run. */
  settled(process: CoreProcess): void;
}

/** Faults come at whole milliseconds, and name the messages that follow them. So no timer should fire at the same time. */
const startsAfterMs = 0.137;
/** These errors of `request` are bugs, and no refusals. */
const mistakes = ["TypeError", "ReferenceError", "RangeError", "AssertionError"];

export class CoreProcess implements GuestProcess, Runner {
  readonly machine: Machine;
  readonly clock: Clock;
  readonly random: () => number;
  readonly cannotBeHeld = true;
  readonly descriptors = [];
  readonly readBytes = 0;
  isPaused = false;
  hasEnded = false;
  /** Undefined until `start` has returned it. */
  started: { readonly node: unknown } | undefined;
  readonly #launch: Launch;
  readonly #around: Surroundings;
  /** The callbacks that have become due during a pause. */
  readonly #backlog: (() => void)[] = [];

  constructor(launch: Launch, around: Surroundings) {
    const { machine } = launch;
    this.machine = machine;
    this.clock = machine.clock;
    this.random = () => fractionOf(around.streams.ofCore);
    this.#launch = launch;
    this.#around = around;
    around.diskFaults.attach(machine.name);
    this.later(startsAfterMs, () => {
      void Promise.resolve(around.core.start(this.#host())).then((node) => {
        if (this.hasEnded) return;
        this.started = { node };
        around.started(this, node);
      });
    });
  }

  get isRunning(): boolean {
    return this.#around.sandbox.running === this;
  }

  /** Call it in an event of its own. A node that still starts loses the message. */
  receive(message: unknown, from: number): void {
    this.#run(() => this.started && this.#around.core.receive(this.started.node, message, from));
  }

  /** As `receive`. */
  request(request: unknown, caller: CoreCaller, reply: (reply: Reply) => void): void {
    const replyWith = (outcome: Reply): void => {
      if (this.#mayAct("answers a client")) reply(outcome);
    };
    this.#run(() => {
      if (this.started === undefined) return replyWith({ refusal: new Error("the node has not started yet") });
      void Promise.try(this.#around.core.request, this.started.node, request, caller).then(
        (answer) => replyWith({ answer }),
        (refusal: unknown) => (mistakes.includes(Object(refusal).name) ? this.fail(refusal) : replyWith({ refusal })),
      );
    });
  }

  later(delayMs: number, work: () => void): void {
    const { timeline } = this.machine;
    if (!this.hasEnded) timeline.at(timeline.nowNs + this.clock.trueNsOf(delayMs * nsPerMs), () => this.#run(work));
  }

  print(text: string): void {
    if (this.hasEnded) return;
    const lines = text.split("\n");
    for (const line of this.machine.meter?.noteOutput(text.length, lines) ?? lines) this.#launch.onLine(line);
  }

  /** Ends as Node does after an uncaught exception, so that reports find the reason in the same way. */
  fail(thrown: unknown): void {
    this.print(`${this.#around.withSources(inspect(thrown))}\n\nNode.js ${process.version}`);
    this.#exit({ code: 1, status: { type: "code", code: 1 } });
  }

  settle(): void {
    this.#around.settled(this);
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    for (const work of this.#backlog.splice(0)) this.later(0, work);
  }

  /** A core has no handler for SIGTERM. */
  signal(): void {
    this.later(0, () => this.#exit({ code: 143, status: { type: "signal", signal: "SIGTERM", sender: "faultline" } }));
  }

  kill(): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#around.diskFaults.detach(this.machine.name, false);
  }

  #exit(exit: GuestExit): void {
    if (this.hasEnded) return;
    this.kill();
    this.#launch.onExit(exit);
  }

  #run(work: () => void): void {
    if (this.hasEnded) return;
    if (this.isPaused) return void this.#backlog.push(work);
    this.machine.meter?.noteCall("callback");
    this.#around.sandbox.enter(this, work);
  }

  /** A fault can kill the process before each effect. @param action for the error of a function that may only read */
  #mayAct(action: string): boolean {
    if (readOnly.isOn) refuseChange(action);
    if (!this.hasEnded) this.#launch.onEffect?.();
    return !this.hasEnded;
  }

  #host(): CoreHost {
    const { id, ids, send } = this.#around;
    const files = new Map<string, CoreFile>();
    return {
      name: this.machine.name,
      id,
      ids: [...ids],
      peers: ids.filter((other) => other !== id),
      send: (to, message) => {
        if (!ids.includes(to))
          throw new TypeError(`send: ${describeValue(to)} is no id of a node; give a number from 1 to ${ids.length}`);
        if (this.#mayAct("sends a message")) send(to, message);
      },
      after: (delayMs, callback) => {
        if (readOnly.isOn) refuseChange("uses a timer");
        if (typeof callback !== "function")
          throw new TypeError("after: give the milliseconds first, and then a function");
        let isCancelled = false;
        this.later(timeoutMsOf(delayMs), () => isCancelled || callback());
        return () => {
          isCancelled = true;
        };
      },
      now: () => {
        noteClockRead();
        return this.clock.monotonicNs / nsPerMs;
      },
      random: guarded(this.random),
      file: <Entry>(name: string) => files.getOrInsertComputed(name, () => this.#file(name)) as CoreFile<Entry>,
    };
  }

  #file(name: string): CoreFile {
    const { disk, diskFaults, syncMs, streams } = this.#around;
    const { timeline, name: member } = this.machine;
    const file = disk.file(name);
    const call = { member, call: "sync", file: "other" } as const;
    const change: typeof file.change = (made) => {
      if (!this.#mayAct("changes a file")) return;
      file.change(made);
      diskFaults.noteChange(member);
    };
    /** The syncs of one file end in their order. */
    const syncs: { readonly changes: number; readonly done: () => void }[] = [];
    const beginSync = (): void => {
      const [{ length }, changes] = [syncs, syncs.at(-1)?.changes ?? 0];
      const end = (error: unknown): void => {
        if (this.hasEnded) return;
        assert(error === undefined, "no fault of a core makes a sync fail");
        for (const { done } of syncs.splice(0, length)) this.later(0, done);
        if (syncs.length > 0) beginSync();
      };
      const tookUs = syncMs.min * 1_000 + 50 + streams.ofSyncs.below((syncMs.max - syncMs.min) * 1_000 + 1);
      timeline.at(timeline.nowNs + tookUs * nsPerUs, () => {
        if (!this.hasEnded) diskFaults.pass(call, { change: () => void file.syncUpTo(changes), end });
      });
    };
    const syncThen = (done: () => void): void => {
      if (this.#mayAct("syncs a file") && syncs.push({ changes: file.changes, done }) === 1) beginSync();
    };
    function sync(): Promise<void>;
    function sync(done: () => void): void;
    function sync(done?: () => void): unknown {
      return done === undefined ? new Promise<void>(syncThen) : syncThen(done);
    }
    return {
      read: () => file.records.map((record) => copyOf(record)),
      append: (record) => change({ appended: copyOf(record) }),
      replace: (records) => change({ replacement: copyOf(records) }),
      sync,
      syncNow: () => {
        if (!this.#mayAct("syncs a file")) return;
        diskFaults.passBlocking(call, { change: () => void file.syncUpTo(file.changes) }, () => undefined);
      },
    };
  }
}
