/*
 * A compiled Go program, and saved copies of it after the initialization of its packages. That initialization is most of
 * the start of etcd, and each restart would repeat it.
 */

import { setFlagsFromString } from "node:v8";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import { Clock } from "../../machine/clock.ts";
import { Disk } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import { Network } from "../../machine/net/network.ts";
import { SimRandom } from "../../machine/random.ts";
import { Stalls } from "../../machine/stalls.ts";
import { Timeline } from "../../machine/timeline.ts";
import { type HeapVariables, heapVariablesOf } from "./heap.ts";
import { type Image, Instance, memoryBytes } from "./instance.ts";
import { type ProcessOptions, WasmProcess } from "./process.ts";
import { tuned } from "./tuning.ts";
import { type WasmModule, wasm } from "./wasm.ts";

/**
 * Packages may seed random numbers while they are initialized, as the Raft of etcd 3.5 does for its election timeouts.
 * So the members of a cluster start from different images.
 */
const imageCount = 5;
const initializedAtMs = -30_000;
/** Limits the memory of idle instances. An instance never frees a page, so each keeps the size of its heaviest run. */
const freeBytesMax = 320 << 20;

/** V8's optimizing compiler slows down the first run, and saves little in later ones. */
export function useBaselineCompiler(): void {
  setFlagsFromString("--liftoff-only");
  setFlagsFromString("--no-wasm-dynamic-tiering");
  setFlagsFromString("--no-wasm-tier-up");
}

/** Optimizes only functions that run very often. That costs the first runs a fifth more, and saves as much in all later ones. */
export function optimizeLate(): void {
  setFlagsFromString("--wasm-tiering-budget=50000000");
}

export class Program {
  readonly #module: WasmModule;
  readonly #heapVariables: HeapVariables | undefined;
  readonly #environment: readonly string[];
  readonly #images = new Map<string, Image>();
  readonly #freeInstances: Instance[] = [];

  /** @param environment lines such as GOGC=400 */
  constructor(bytes: Uint8Array, environment: readonly string[]) {
    this.#module = new wasm.Module(tuned(bytes, memoryBytes));
    this.#heapVariables = heapVariablesOf(bytes);
    this.#environment = environment;
  }

  /**
   * @param variant selects the image
   * @param variables further lines of the environment. Go reads them before `main`, so each list needs its own images
   */
  start(
    options: Omit<ProcessOptions, "instance" | "environment" | "image" | "onRelease">,
    variant: number,
    variables: readonly string[] = [],
  ): WasmProcess {
    const environment = [...this.#environment, ...variables];
    const image = this.#imageOf(variant % imageCount, environment);
    const instance = this.#freeInstances.pop() ?? new Instance(this.#module);
    const onRelease = (): void => {
      const usedBytes = [...this.#freeInstances, instance].reduce((sum, each) => sum + each.usedBytes(image), 0);
      if (usedBytes <= freeBytesMax) this.#freeInstances.push(instance);
    };
    return new WasmProcess({
      ...options,
      instance,
      environment,
      image,
      onRelease,
      heapVariables: this.#heapVariables,
      samplesHeap: wasm.Module.imports(this.#module).some(({ name }) => name === "heap_frame"),
    });
  }

  /** Runs the program on a machine of its own until it exits, and returns what it printed. */
  outputOf(input: string): string {
    const machine = loneMachine(0);
    const lines: string[] = [];
    let hasEnded = false;
    const onExit = (): void => {
      hasEnded = true;
    };
    this.start({ machine, input, random: new SimRandom(0), onLine: (line) => lines.push(line), onExit }, 0);
    while (!hasEnded && machine.timeline.step());
    return lines.join("\n");
  }

  #imageOf(variant: number, environment: readonly string[]): Image {
    const key = [variant, ...environment].join(" ");
    const image = this.#images.get(key) ?? this.#initialize(variant, environment);
    this.#images.set(key, image);
    return image;
  }

  #initialize(variant: number, environment: readonly string[]): Image {
    const lines: string[] = [];
    const [machine, instance] = [loneMachine(initializedAtMs + variant), new Instance(this.#module)];
    const process = new WasmProcess({
      instance,
      environment,
      machine,
      random: new SimRandom(variant),
      onLine: (line) => lines.push(line),
      onExit: ({ code }) => lines.push(`exit code ${code}`),
      onRelease: () => this.#freeInstances.push(instance),
    });
    while (machine.timeline.step()) {
      if (process.layout === undefined) continue;
      const image = instance.save(process.layout);
      process.kill(true);
      return image;
    }
    throw new HostError(`the program ends before its function main:\n${lines.join("\n")}`);
  }
}

export function loneMachine(
  startMs: number,
  { hazards, fileSystem }: Pick<Plan, "hazards" | "fileSystem"> = {},
): Machine {
  const [name, timeline, random] = ["lone", new Timeline(), new SimRandom(0)];
  const clock = new Clock(timeline, startMs);
  const faults = new CallFaults(timeline.later, () => undefined);
  const settings = { minDelayNs: 0, maxDelayNs: 0, lossPpm: 0, bytesPerSecond: 0 };
  return {
    name,
    ip: 1,
    timeline,
    clock,
    network: new Network({ timeline, random, settings }),
    disk: new Disk({ timeline, clock, name, faults, syncMs: { min: 0, max: 0 }, random, hazards, fileSystem }),
    stalls: new Stalls(() => false),
  };
}
