/*
 * Starts the processes of a run in virtual time. The simulator provides the world, and chaos/cli joins the two.
 */
import type { ProgramEvent } from "../../../../scenarios/history/history.ts";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import type { TargetProcess } from "../../../../scenarios/targets/client/fault-targets.ts";
import { gracefulMs, type InstanceOptions } from "../processes/instance.ts";
import { commandIn } from "../processes/launch.ts";
import {
  type Launched,
  type Launcher,
  type LaunchOptions,
  launchLocally,
  outputNameOf,
} from "../processes/launcher.ts";
import type { RunTime } from "../waits.ts";
import { wordsOf } from "./go-commands.ts";

interface Guest extends TargetProcess {
  readonly hasProcesses: boolean;
  /** Sends SIGTERM. */
  terminate(): void;
  remove(): void;
  stacks(): readonly string[];
}

interface GuestOptions<Package>
  extends Pick<LaunchOptions, "name" | "transport" | "isSilent" | "onExit" | "onTest" | "onSpin"> {
  readonly built: Package;
  readonly args: readonly string[];
  readonly env: InstanceOptions["env"];
  readonly onEvent: (kind: ProgramEvent["kind"], text: string) => void;
  readonly onOutput: (bytes: Uint8Array) => void;
}

export interface VirtualWorld<Package> {
  readonly members: readonly string[];
  /** The compiled packages, by the words that name them. */
  readonly packages: ReadonlyMap<string, Package>;
  readonly time: RunTime & {
    /** Lets a real process make calls until it leaves. */
    admit(transport: Transport, pace: "calls" | "real"): { readonly transport: Transport; readonly leave: () => void };
  };
  readonly guests: {
    readonly urls: readonly string[];
    readonly files: {
      show(path: string, source: string): void;
      append(folder: string, name: string, bytes: Uint8Array): void;
      save(path: string): void;
    };
    add(options: GuestOptions<Package>): Guest;
  };
}

/** Where Go packages see `{dir}`. Its real path differs in each run, and would change the run. */
const guestDirectory = "/faultline";
const firstFreePort = 20_001;

/** @param directory the real `{dir}` */
export function virtualLauncher<Package>(world: VirtualWorld<Package>, directory: string): Launcher {
  world.guests.files.show(guestDirectory, directory);
  return {
    time: world.time,
    rootPassword: "simulated",
    freePorts: async (count) => Array.from({ length: count }, (_none, position) => firstFreePort + position),
    async launch(options) {
      const [first = "", , line = ""] = options.words;
      const words = world.packages.has(first) ? options.words : (wordsOf(line) ?? []);
      const built = world.packages.get(words[0] ?? "");
      return built === undefined ? launchShell(options, world) : launchGuest({ ...options, words }, built, world);
    },
  };
}

/** Only --setup and --then may be shell commands. The first must leave the same run behind each time. */
function launchShell<Package>(
  options: LaunchOptions,
  { members, time, guests }: VirtualWorld<Package>,
): Promise<Launched> {
  const { transport, leave } = time.admit(options.transport, options.name === "setup" ? "calls" : "real");
  const onExit = (failure: string | undefined): void => {
    leave();
    options.onExit(failure);
  };
  guests.files.save(guestDirectory);
  return launchLocally({ ...options, transport, onExit }, { members, clientUrls: [] });
}

function launchGuest<Package>(
  options: LaunchOptions,
  built: Package,
  { time, guests }: VirtualWorld<Package>,
): Launched {
  const { words, env } = commandIn(options.words, {
    ...options.surroundings,
    directory: guestDirectory,
    urls: guests.urls,
  });
  const onOutput = (bytes: Uint8Array): void => guests.files.append(guestDirectory, outputNameOf(options.name), bytes);
  const guest = guests.add({ ...options, built, args: words.slice(1), env, onOutput });
  const close: Launched["close"] = async (signal) => {
    if (signal === "SIGTERM" && guest.hasProcesses) {
      guest.terminate();
      await time.until(() => !guest.hasProcesses, gracefulMs).catch(options.onError);
    }
    guest.remove();
  };
  onOutput(new Uint8Array());
  return Object.assign(guest, { pids: [], close, askForStacks: async () => guest.stacks() });
}
