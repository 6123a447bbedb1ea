/*
 * The processes of one run: the instances and their helpers. Each has a network, a recording proxy and a file for its
 * output. Faults of clients and processes spare the helpers.
 */

import { basename } from "node:path";
import type { Random } from "../../../../core/index.ts";
import { messageOf, shellWord } from "../../../../core/text.ts";
import { ClientNetwork } from "../../../../scenarios/targets/client/calls/client-network.ts";
import { type MarkerObserver, withMarkers } from "../../../../scenarios/targets/client/calls/markers.ts";
import { recording } from "../../../../scenarios/targets/client/calls/recording.ts";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { CommandOutput, type Mishap } from "../../../../scenarios/targets/client/command-output.ts";
import { CallPlaces, placeOfCall } from "../../../../scenarios/targets/client/go/call-places.ts";
import { failedTestsIn } from "../../../../scenarios/targets/client/go/go-tests.ts";
import { MisuseError, NoCallError, PlanError } from "../../../../scenarios/targets/client/misuse.ts";
import type { Moments } from "../../../../scenarios/targets/client/moments.ts";
import type { ProgramCluster } from "../../../../scenarios/targets/client/program-cluster.ts";
import { type CommandFailed, HostError, RunStopped } from "../../../../scenarios/targets/client/run-errors.ts";
import type { RunResult } from "../../../../scenarios/verdict/run-result.ts";
import { withServices } from "../proxy/services.ts";
import type { Waits } from "../waits.ts";
import type { Helpers, Job } from "./job.ts";
import type { Launched, Launcher } from "./launcher.ts";
import { sharedByProcess } from "./shared-resources.ts";

export interface CommandCluster extends ProgramCluster {
  isPaused(member: number): boolean;
}

interface CommandsOptions {
  readonly job: Job;
  readonly directory: string;
  readonly cluster: CommandCluster;
  readonly launcher: Launcher;
  readonly moments: Moments;
  readonly random: Random;
  readonly waits: Waits;
  readonly marks: readonly string[];
}

interface Launch {
  readonly name: string;
  readonly words: readonly string[];
  readonly instance: number;
  /** Called when the command ends by itself. `failure` is undefined for exit code 0. */
  readonly onExit: (failure: string | undefined) => void;
  /** Only for an instance. */
  readonly observer?: MarkerObserver;
}

/** A shell ends with these codes if it cannot find or execute a program. */
const cannotRun = ["exit code 126", "exit code 127"];
const lacksOfMachine = ["EAGAIN", "ENOMEM", "EMFILE", "ENFILE"];
const pathRemedy = "give a program in PATH, or the path of an executable file";

interface WithoutCall {
  readonly stacks?: readonly string[];
  readonly hasFailed?: true;
}

export class Commands {
  readonly networks = new Map<string, ClientNetwork>();
  readonly instances = new Map<string, Launched>();
  /** The names of the helpers. */
  readonly spared = new Set<string>();
  readonly #places: CallPlaces;
  readonly #options: CommandsOptions;
  readonly #output: CommandOutput;
  readonly #all = new Map<string, Launched>();
  #ports: ReadonlyMap<string, readonly number[]> | undefined;

  constructor(options: CommandsOptions) {
    this.#options = options;
    const { cluster, marks, waits } = options;
    this.#output = new CommandOutput(cluster);
    const onComplete = (): void => waits.fail(new RunStopped("all marked calls have been made"));
    this.#places = new CallPlaces({ history: cluster.recorder.history, marks, onComplete });
  }

  /** For each of `marks`, the line of the program that has made it. */
  get places(): ReadonlyMap<string, string> {
    return this.#places.found;
  }

  /** Returns an instance that does not run before its first `restart`. */
  async addInstance(launch: Omit<Launch, "words">): Promise<Launched> {
    const instance = await this.#launch({ ...launch, words: this.#options.job.words });
    this.instances.set(launch.name, instance);
    return instance;
  }

  /**
   * Starts a helper. Its name is its flag, and its number if there are several.
   *
   * @param options.onExit default: the run fails unless the exit code is 0
   */
  async startHelper(
    flag: keyof Helpers,
    line: string,
    { number, onExit }: { readonly number?: number; readonly onExit?: Launch["onExit"] } = {},
  ): Promise<Launched> {
    const { fail, wake } = this.#options.waits;
    const name = number === undefined ? flag : `${flag} ${number}`;
    this.spared.add(name);
    const helper = await this.#launch({
      name,
      words: ["/bin/sh", "-c", line],
      instance: flag === "ready" ? (number ?? 0) : 0,
      onExit: (failure) => {
        if (cannotRun.includes(failure ?? ""))
          fail(new PlanError(`${this.#subjectOf(name)} cannot be run (${failure}); ${pathRemedy}${this.quote(name)}`));
        else if (onExit !== undefined) onExit(failure);
        else if (failure !== undefined) fail(this.failureOf(name, `ended with ${failure}`));
        wake();
      },
    });
    helper.restart();
    return helper;
  }

  /** An error that fails the run, with the telling lines of the command. */
  failureOf(name: string, what: string, more?: Omit<Mishap, "subject" | "what">): CommandFailed {
    return this.#output.failureOf(name, { subject: this.#subjectOf(name), what, ...more });
  }

  /** Of a Go program that does not end. A real process ends with that. */
  async stacksOf(name: string): Promise<readonly string[]> {
    return (await this.#all.get(name)?.askForStacks(this.hasTests(name))) ?? [];
  }

  hasTests(name: string): boolean {
    return this.#output.goOf(name).tests.results.length > 0;
  }

  /** A `TestMain` may end with exit code 0 after a failed test. A script that does so is taken at its word. */
  hasFailedTest(name: string): boolean {
    const { tests } = this.#output.goOf(name);
    const [program = "", verb] = this.#options.job.words;
    const isTestCommand = program.endsWith(".test") || (basename(program) === "go" && verb === "test");
    return tests.hasReportedFailure || (isTestCommand && tests.hasPrintedFailure);
  }

  /**
   * The error for an instance that has made no call. A failed test is a result, and all else a wrong command.
   *
   * @param how its stacks if it still runs, and whether it has ended with a failure
   */
  failureWithoutCall(name: string, what: string, { stacks, hasFailed }: WithoutCall): Error {
    const { tests, complaint, matchesNoTest, hasCrashed, hasBuildError } = this.#output.goOf(name);
    const { results } = tests;
    if (failedTestsIn(results).length > 0) return this.failureOf(name, what);
    if (complaint !== undefined) return new MisuseError(`the command refuses its arguments: ${complaint}`);
    if (hasBuildError) return new MisuseError(`the tests do not compile${this.quote(name)}`);
    const count = (wanted: string): number => results.filter(({ outcome }) => outcome === wanted).length;
    const matchesNone = matchesNoTest && count("passed") === results.length;
    if (stacks === undefined && (matchesNone || (results.length > 0 && !hasCrashed && count("unfinished") === 0))) {
      if (hasFailed) return this.failureOf(name, what);
      if (matchesNone) return new NoCallError("no test matches the arguments; go test -list . prints the names");
      const skips = count("skipped") > 0 ? ` (${count("skipped")} skipped)` : "";
      return new NoCallError(
        `no test has failed, but none has called the store${skips}; tests find it in $ETCD_ENDPOINTS`,
      );
    }
    const input =
      results.length > 0 ? "" : ". A command has no standard input; to give it a file, write sh -c '… <file'";
    const slow = results.length > 0 && stacks !== undefined ? "raise --wait-s if its tests are slow; otherwise " : "";
    const remedy = hasCrashed
      ? undefined
      : `${slow}let it read $ETCD_ENDPOINTS, or put {endpoints} into its arguments${input}`;
    const failure = this.#output.failureOf(name, { subject: "the command", what, remedy, ...(stacks && { stacks }) });
    return hasCrashed && tests.results.length > 0 ? failure : new MisuseError(failure.message);
  }

  /** Adds the results of Go tests. In virtual time the world has listed those that did not run. */
  withTests(run: RunResult): RunResult {
    const { tests } = this.#output;
    if (tests.length === 0) return run;
    const command = this.#options.job.words.join(" ");
    const names =
      run.world === "real" ? [...this.instances.keys()].filter((name) => this.hasTests(name)).slice(0, 1) : [];
    const untested = names.flatMap((name) => this.#output.goOf(name).tests.untestedOf(command));
    return { ...run, tests, untested: [...(run.untested ?? []), ...untested] };
  }

  /** An error that no seed can avoid. */
  misuseOf(name: string, what: string): MisuseError {
    return new MisuseError(`${this.#subjectOf(name)} ${what}${this.quote(name)}`);
  }

  quote(name: string): string {
    return this.#output.quote(name);
  }

  recorded(transport: Transport, caller: string): Transport {
    const { cluster, random } = this.#options;
    return recording(transport, { cluster, caller, random: random.fork(`program/leases/${caller}`) });
  }

  /** Returns what one of the processes has open now and would share with another run. */
  findShared(): string | undefined {
    const own = { directory: this.#options.directory, ports: [...(this.#ports?.values() ?? [])].flat() };
    const [shared] = [...this.#all.values()]
      .flatMap(({ pids }) => pids)
      .flatMap((pid) => sharedByProcess(pid, own) ?? []);
    return shared;
  }

  /** Resolves when no process is left. */
  async close(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    for (const network of this.networks.values()) network.heal();
    await Promise.all([...this.#all.values()].map((each) => each.close(signal)));
    this.#output.flush();
    // The cancellations of a paused instance wait in its network.
    for (const network of this.networks.values()) network.resume();
  }

  #subjectOf(name: string): string {
    return this.spared.has(name) ? `the command of --${name.replace(/ \d+$/, "")}` : name;
  }

  async #launch({ name, words, instance, onExit, observer }: Launch): Promise<Launched> {
    const { job, directory, cluster, launcher, moments, waits } = this.#options;
    const isHelper = this.spared.has(name);
    const network = new ClientNetwork({
      members: cluster.connect("program"),
      later: waits.later,
      nowMs: cluster.nowMs,
      observerOf: (path) => moments.observerOf(name, path),
    });
    this.networks.set(name, network);
    const recorded = this.#places.following(this.recorded(network.open, name), (path) =>
      placeOfCall(path, this.#all.get(name)?.stacks?.() ?? []),
    );
    this.#ports ??= await portsOf(job, launcher);
    const launched = await launcher.launch({
      name,
      words,
      surroundings: { ...job, instance, directory, ports: this.#ports },
      transport: withServices(observer === undefined ? recorded : withMarkers(recorded, observer)),
      isSilent: (member) => network.isCutOff || cluster.isPaused(member),
      isServer: job.areServers && !isHelper,
      onEvent: (kind, text) => {
        // These helpers run again and again.
        if (kind === "output" || !/^(?:ready|during)/.test(name)) this.#output.record(name, kind, text);
        // The next start would hide the failure.
        if (kind === "killed" && failedTestsIn(this.#output.goOf(name).tests.results).length > 0)
          waits.fail(this.failureOf(name, "was killed"));
      },
      onTest: (test, event) => this.#output.noteTest(name, test, event),
      onSpin: (what, stacks) => waits.fail(this.failureOf(name, what, { stacks, spins: true })),
      onExit,
      onStartError: (error) => waits.fail(cannotStart(words, error)),
      onError: waits.fail,
    });
    this.#all.set(name, launched);
    return launched;
  }
}

async function portsOf(
  { portNames, instances }: Job,
  { freePorts }: Launcher,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const ports = await freePorts(portNames.length * instances);
  return new Map(portNames.map((name) => [name, ports.splice(0, instances)]));
}

function cannotStart([program = ""]: readonly string[], error: NodeJS.ErrnoException): Error {
  if (lacksOfMachine.includes(error.code ?? "")) {
    const remedy = 'raise the limits of "ulimit" for processes, open files and memory, or give fewer --jobs';
    return new HostError(`this machine cannot start ${shellWord(program)} now (${messageOf(error)}); ${remedy}`);
  }
  const remedy = /\s/.test(program) ? "write its arguments as separate words, or put sh -c before it" : pathRemedy;
  return new PlanError(`${shellWord(program)} cannot be run (${messageOf(error)}); ${remedy}`);
}

/** The name of the runs in reports, for example "python worker.py". */
export function nameOf([program = "", next]: readonly string[]): string {
  return next === undefined || /^-|\{/.test(next) ? basename(program) : `${basename(program)} ${basename(next)}`;
}
