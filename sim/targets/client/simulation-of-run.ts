/*
 * Builds the argument of the program from the parts of its run, and validates what the program passes to it.
 */
import { types } from "node:util";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import {
  aFunction,
  name as aName,
  isRecord,
  issueText,
  listOf,
  objectOf,
  type Shape,
} from "../../../scenarios/shape.ts";
import type { FaultDriver } from "../../../scenarios/targets/client/fault-driver.ts";
import type { ProcessFault } from "../../../scenarios/targets/client/faults.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { operatorCaller, programCaller } from "../../../scenarios/targets/client/program-failure.ts";
import type { Clients } from "./client/clients.ts";
import { assertPlan, duration, faultShape, isText, timing } from "./fault-shapes.ts";
import type { GoProcesses } from "./go/processes.ts";
import { currentIncarnation, outside } from "./process/incarnation.ts";
import type { Processes } from "./process/processes.ts";
import type { GoOptions, GoProcess, ProcessMain, ProgramProcess, Simulation, SpawnOptions } from "./simulation.ts";

export interface RunParts {
  readonly plan: Plan;
  readonly limitMs: number;
  readonly clients: Clients;
  readonly processes: Processes;
  readonly packages: GoProcesses;
  readonly faults: FaultDriver;
  /** Each throws if its invariant does not hold. */
  readonly invariants: (() => void)[];
  readonly log: (caller: string, text: string) => void;
  /** Repairs the faults if the caller may, and resolves when the members serve. */
  readonly heal: (mayRepair: boolean) => Promise<void>;
  readonly isOver: () => boolean;
}

const text: Shape = (value, place) =>
  isText(value) ? undefined : { place, problem: "is no string", remedy: "give one" };
const texts: Shape = (value, place) =>
  objectOf(Object.fromEntries(Object.keys(isRecord(value) ? value : {}).map((key) => [key, text])))(value, place);
const goShapes = { args: listOf(text), env: texts };

export function simulationOf(parts: RunParts): Simulation {
  const { plan, limitMs, clients, processes, packages, faults, invariants, isOver } = parts;
  /** The rest of a statement can still run after its process or the program has ended. It has no effect. */
  const isEnded = (): boolean => isOver() || currentIncarnation()?.hasEnded === true;
  const inject: Simulation["inject"] = (fault, options = {}) => {
    check(faultShape, fault, "inject(fault)");
    check(objectOf({}, timing), options, "inject(options)");
    const planned = { atMs: 0, fault, ...options };
    assertPlan(plan, [planned], "inject(fault)");
    if (!isEnded()) outside(() => faults.add(planned));
  };
  const invariant: Simulation["invariant"] = (name, holds) => {
    check(aName, name, "invariant(name)");
    check(aFunction, holds, "invariant(holds)");
    // The place of the error tells failures apart, so it is the place of this call.
    const broken = new Error(`the invariant "${name}" does not hold`);
    Error.captureStackTrace(broken, invariant);
    invariants.push(() => {
      const result = holds();
      if (result === false) throw broken;
      if (!types.isPromise(result)) return;
      throw new MisuseError(`the invariant "${name}" is asynchronous; let it read variables that the program updates`);
    });
  };
  function spawn<Result>(name: string, main: ProcessMain<Result>, options?: SpawnOptions): ProgramProcess<Result>;
  function spawn(name: string, goPackage: string, options?: GoOptions): GoProcess;
  function spawn(name: string, main: ProcessMain | string, options: GoOptions = {}): ProgramProcess | GoProcess {
    const isPackage = typeof main === "string";
    check(aName, name, "spawn(name)");
    check(isPackage ? aName : aFunction, main, "spawn(main)");
    check(objectOf({}, { restartAfterMs: duration, ...(isPackage && goShapes) }), options, "spawn(options)");
    if (["self", programCaller, operatorCaller].includes(name)) {
      throw new MisuseError(`spawn(name): "${name}" has a meaning in plans and reports; choose another name`);
    }
    clients.assertNotEnded(name);
    if (!isPackage)
      return handleOf(
        outside(() => processes.spawn(name, main, options)),
        inject,
      );
    const spawned = outside(() => packages.spawn(name, main, options));
    return Object.defineProperty(handleOf(spawned, inject), "output", { get: () => spawned.output, enumerable: true });
  }
  return {
    seed: plan.seed,
    inject,
    invariant,
    connect: (name) => clients.connect(name),
    sleep(ms) {
      if (ms >= 0) return new Promise((resolve) => setTimeout(resolve, Math.min(ms, limitMs)));
      throw new MisuseError(`sleep(${ms}): give a number of milliseconds that is not negative`);
    },
    heal() {
      const mayRepair = !isEnded();
      return outside(() => parts.heal(mayRepair));
    },
    spawn,
    log(text) {
      if (!isEnded()) parts.log(currentIncarnation()?.owner.name ?? programCaller, String(text));
    },
  };
}

function handleOf<Result>(
  spawned: Pick<ProgramProcess<Result>, "name" | "result" | "state" | "incarnation">,
  inject: Simulation["inject"],
): ProgramProcess<Result> {
  const { name, result } = spawned;
  const make = (fault: Exclude<ProcessFault["fault"], "moveClock" | "stallProcess">): void =>
    inject({ fault, process: name });
  return {
    name,
    result,
    get state() {
      return spawned.state;
    },
    get incarnation() {
      return spawned.incarnation;
    },
    kill: () => make("killProcess"),
    // A process may restart itself, and has ended after the first of the two faults.
    restart: () =>
      outside(() => {
        if (spawned.state === "running" || spawned.state === "paused") make("killProcess");
        make("restartProcess");
      }),
    pause: () => make("pauseProcess"),
    resume: () => make("resumeProcess"),
    moveClock: (byMs) => inject({ fault: "moveClock", process: name, byMs }),
  };
}

function check(shape: Shape, value: unknown, place: string): void {
  const issue = shape(value, place);
  if (issue !== undefined) throw new MisuseError(issueText(issue));
}
