/*
 * Starts the processes of a run, and provides its time. This file does so on this machine, each process behind a proxy.
 * `virtual/launcher.ts` does it for Go packages in virtual time.
 */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import type { TargetProcess } from "../../../../scenarios/targets/client/fault-targets.ts";
import type { TestEvent } from "../../../../scenarios/targets/client/go/go-tests.ts";
import { freePorts } from "../../../cluster/link/free-ports.ts";
import { openProxy } from "../proxy/proxy.ts";
import type { RealCluster } from "../real-world.ts";
import { RealTime, type RunTime } from "../waits.ts";
import { Instance, type InstanceOptions } from "./instance.ts";
import { commandIn, type Surroundings, withoutTestCache } from "./launch.ts";

/** An instance or a helper. It does not run before its first `restart`. */
export type Launched = TargetProcess &
  Pick<Instance, "hasProcesses" | "pids" | "close" | "askForStacks"> & {
    /** Only in virtual time, where a look does not disturb the process. */
    stacks?(): readonly string[];
  };

export interface LaunchOptions extends Omit<InstanceOptions, "env" | "outputFile" | "onClose"> {
  readonly surroundings: Omit<Surroundings, "urls">;
  readonly transport: Transport;
  /** Whether nothing of that member reaches the process now. */
  readonly isSilent: (member: number) => boolean;
  /** Only a Go package in virtual time calls these two. */
  readonly onTest: (name: string, event: TestEvent) => void;
  readonly onSpin: (what: string, stacks: readonly string[]) => void;
}

export interface Launcher {
  readonly time: RunTime;
  /** For the user root, if the run enables authentication. */
  readonly rootPassword: string;
  freePorts(count: number): Promise<number[]>;
  launch(options: LaunchOptions): Promise<Launched>;
}

type Members = Pick<RealCluster, "members" | "clientUrls">;

export const outputNameOf = (name: string): string => `${name.replace(" ", "-")}.out`;

export const localLauncher = (cluster: Members): Launcher => ({
  time: new RealTime(),
  rootPassword: randomUUID(),
  freePorts,
  launch: (options) => launchLocally(options, cluster),
});

export async function launchLocally(options: LaunchOptions, { members, clientUrls }: Members): Promise<Launched> {
  const { name, words, surroundings, transport, isSilent } = options;
  const { certificates, directory } = surroundings;
  const proxy = await openProxy({ transport, members, memberUrls: clientUrls, certificates, isSilent });
  const command = commandIn(words, { ...surroundings, urls: proxy.urls });
  return new Instance({
    ...options,
    words: command.words,
    env: { ...command.env, ...withoutTestCache() },
    outputFile: join(directory, outputNameOf(name)),
    onClose: proxy.close,
  });
}
