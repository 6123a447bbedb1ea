/*
 * Starts the Go packages that a program spawns.
 */
import type { Later } from "../../../../scenarios/later.ts";
import { CommandOutput, type Mishap } from "../../../../scenarios/targets/client/command-output.ts";
import { MisuseError } from "../../../../scenarios/targets/client/misuse.ts";
import type { Clients } from "../client/clients.ts";
import type { Processes } from "../process/processes.ts";
import type { GoOptions, GoProcess } from "../simulation.ts";
import type { Stage } from "../virtual/stage.ts";
import { builtPackageAt, UnbuiltPackage } from "./packages.ts";

interface GoProcessesOptions {
  /** Undefined: the members are real. */
  readonly stage: Stage | undefined;
  readonly clients: Clients;
  readonly processes: Processes;
  readonly later: Later;
  /** Fails the seed. */
  readonly fail: (error: unknown) => void;
}

export type SpawnedPackage = Pick<GoProcess, "name" | "state" | "incarnation" | "result" | "output">;

export class GoProcesses {
  readonly #options: GoProcessesOptions;
  #lines: CommandOutput | undefined;
  #count = 0;

  constructor(options: GoProcessesOptions) {
    this.#options = options;
  }

  spawn(name: string, path: string, { args = [], env, restartAfterMs }: GoOptions): SpawnedPackage {
    const { stage, clients, processes, later, fail } = this.#options;
    const built = builtPackageAt(path);
    if (stage === undefined) {
      throw new MisuseError(
        `spawn(main): a Go package runs only in virtual time; remove target, give "etcd@3.7.5", or use faultline run`,
      );
    }
    if (built === undefined) {
      // The program may catch the error.
      fail(new UnbuiltPackage(path));
      throw new UnbuiltPackage(path);
    }
    processes.assertNew(name);
    const { cluster, guests } = stage;
    this.#lines ??= new CommandOutput(cluster);
    const lines = this.#lines;
    const { transport, network } = clients.connectGuest(name);
    const given = givenTo(guests.urls, ++this.#count);
    const fill = (text: string): string =>
      text.replace(/\{(\w+)\}/g, (written, key: string) => given.get(key) ?? written);
    const own = Object.entries({ ETCD_ENDPOINTS: "{endpoints}", FAULTLINE_INSTANCE: "{instance}", ...env });
    const output: Uint8Array[] = [];
    const { promise: result, resolve } = Promise.withResolvers<void>();
    const failWith = (mishap: Omit<Mishap, "subject">): void =>
      fail(new Error(lines.failureOf(name, { subject: `the process ${name}`, ...mishap }).message));
    const onExit = (failure: string | undefined): void => {
      const { incarnation } = guest;
      if (failure === undefined) resolve();
      else if (restartAfterMs !== undefined)
        later(restartAfterMs, () => guest.incarnation === incarnation && guest.restart());
      else {
        const remedy = built.isTest
          ? undefined
          : "if a supervisor would restart it, give spawn the option restartAfterMs";
        failWith({ what: `ended with ${failure}`, remedy });
      }
    };
    const guest = guests.add({
      ...{ name, built, transport, onExit },
      args: args.map(fill),
      env: { ...process.env, ...Object.fromEntries(own.map(([variable, value]) => [variable, fill(value)])) },
      isSilent: (member) => network.isCutOff || cluster.isPaused(member),
      onEvent: (kind, text) => lines.record(name, kind, text),
      onTest: (test, event) => lines.noteTest(name, test, event),
      onSpin: (what, stacks) => failWith({ what, stacks, spins: true }),
      onOutput: (bytes) => output.push(Uint8Array.from(bytes)),
    });
    processes.all.set(name, guest);
    try {
      guest.restart();
    } catch (error) {
      // The program may catch the error.
      fail(error);
      throw error;
    }
    return {
      name,
      result,
      get state() {
        return guest.state;
      },
      get incarnation() {
        return guest.incarnation;
      },
      get output() {
        return Buffer.concat(output).toString();
      },
    };
  }
}

/** The values of the placeholders. As in `faultline run`, each instance lists another member first. */
function givenTo(urls: readonly string[], instance: number): ReadonlyMap<string, string> {
  const first = (instance - 1) % urls.length;
  const { origin, hostname, port } = new URL(urls[first] ?? "");
  const endpoints = [...urls.slice(first), ...urls.slice(0, first)].join(",");
  return new Map(Object.entries({ endpoints, endpoint: origin, host: hostname, port, instance: `${instance}` }));
}
