/*
 * The machines on which a user's Go programs run during one run. Each has its own address, ports and clock. All share one
 * file system and may reach each other at 127.0.0.1, as the processes of `faultline run` do in real time.
 */

import type { Random } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { type Assertion, Assertions } from "../../../scenarios/run/assertions.ts";
import { GoTests, type TestEvent } from "../../../scenarios/targets/client/go/go-tests.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { Clock } from "../../machine/clock.ts";
import { Disk } from "../../machine/disk.ts";
import type { Machine } from "../../machine/machine.ts";
import { Network } from "../../machine/net/network.ts";
import { SimRandom } from "../../machine/random.ts";
import { Stalls } from "../../machine/stalls.ts";
import { nsPerUs, Timeline } from "../../machine/timeline.ts";
import type { BuiltPackage } from "../compile/build-package.ts";
import { isTrap } from "../wasm/host-errors.ts";
import { portOf } from "./endpoint.ts";
import { GuestInstance, type InstanceOptions } from "./guest-instance.ts";
import { HostFiles } from "./host-files.ts";

const firstIp = 0x0a00_0201;
const link = { minDelayNs: 50 * nsPerUs, maxDelayNs: 300 * nsPerUs, lossPpm: 0, bytesPerSecond: 0 };

/** Go's library, and libraries in which a stall differs little from a slow network or log. */
const unstalled =
  /^(?:(?:bufio|context|crypto|database|encoding|fmt|internal|io|log|math|mime|net|os|reflect|runtime|sync|syscall|testing|time|unique|vendor)[./]|google\.golang\.org\/|golang\.org\/x\/net\/|go\.uber\.org\/zap|github\.com\/sirupsen\/|k8s\.io\/klog)/;

export class Guests {
  readonly timeline = new Timeline();
  readonly assertions = new Assertions();
  readonly files: HostFiles;
  /** The endpoints of each guest, in the order of the members. */
  readonly urls: readonly string[];
  readonly #members: readonly string[];
  readonly #random: Random;
  readonly #network: Network;
  readonly #disk: Disk;
  readonly #all: GuestInstance[] = [];
  readonly #packages = new Set<BuiltPackage>();
  readonly #tests = new Map<string, GoTests>();

  constructor({ seed, members }: { readonly seed: number; readonly members: readonly string[] }) {
    const { timeline } = this;
    const random = new SimRandom(seed).fork("program/guests");
    const faults = new CallFaults(timeline.later, () => undefined);
    this.#members = members;
    this.#random = random;
    this.urls = members.map((_name, member) => `http://127.0.0.1:${portOf(member)}`);
    this.#network = new Network({ timeline, random: random.fork("links"), settings: link, sharesLoopback: true });
    this.#disk = new Disk({
      timeline,
      clock: new Clock(timeline),
      name: "guests",
      faults,
      syncMs: { min: 0, max: 0 },
      random,
    });
    this.files = new HostFiles(this.#disk.tree);
    this.#disk.underlay = this.files;
  }

  /** Returns a guest that does not run before its first `restart`. */
  add(options: InstanceOptions): GuestInstance {
    const { timeline } = this;
    const [name, ip] = [options.name.toLowerCase().replace(/[^a-z\d]+/g, "-"), firstIp + this.#all.length];
    const stalls = new Stalls((caller) => !unstalled.test(caller));
    const machine: Machine = {
      name,
      ip,
      timeline,
      network: this.#network,
      clock: new Clock(timeline),
      disk: this.#disk,
      stalls,
    };
    this.#network.addHost(name, ip);
    machine.clock.skew(this.#random.fork(`clock/${options.name}`), ip);
    const random = this.#random.fork(`process/${options.name}`);
    const tests = this.#testsOf(options);
    const onTest = (test: string, event: TestEvent): void => {
      tests.note(test, event);
      options.onTest(test, event);
    };
    const onAssertion = (assertion: Assertion | undefined): void => this.assertions.note(options.name, assertion);
    const surroundings = { machine, random, members: this.#members, urls: this.urls, onTest, onAssertion };
    const guest = new GuestInstance(options, surroundings);
    this.#packages.add(options.built);
    this.#all.push(guest);
    return guest;
  }

  /** The files, flags and tests of the packages that this run has left out. */
  get untested(): readonly Untested[] {
    return [
      ...[...this.#packages].flatMap(({ untested }) => untested),
      ...[...this.#tests].flatMap(([command, tests]) => tests.untestedOf(command)),
    ];
  }

  /** Why the simulator cannot run a guest further. */
  get problem(): string | undefined {
    return this.#all.find(({ problem }) => problem !== undefined)?.problem;
  }

  /** Runs the next event. @throws HostError */
  readonly step = (): void => {
    try {
      this.timeline.step();
    } catch (error) {
      const guest = isTrap(error) ? this.interrupted() : undefined;
      if (guest === undefined) throw error;
      const limit = "calls cannot nest as deeply in virtual time as on Linux, so run its binary in real time";
      throw new HostError(`WebAssembly stops (${messageOf(error)}); ${limit}. It happened in ${guest}`, {
        cause: error,
      });
    }
  };

  /** The guest that a watchdog or a trap has interrupted, with the stack of its goroutine. */
  interrupted(): string | undefined {
    return this.#all.map((guest) => guest.interrupted()).find((text) => text !== undefined);
  }

  /** Frees the instances for the next run. */
  close(): void {
    for (const guest of this.#all) guest.remove();
  }

  /** Instances of one command share their tests, because a fault may kill one before its first test. */
  #testsOf({ built, args }: InstanceOptions): GoTests {
    const command = [built.written, ...args].join(" ");
    const tests = this.#tests.get(command) ?? new GoTests();
    if (built.isTest) this.#tests.set(command, tests);
    return tests;
  }
}
