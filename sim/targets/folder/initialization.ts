/*
 * Caches the files that the line of a service creates before it starts its server, as `initdb` does.
 *
 * The files after `first_` cannot stand for a running server, because its memory may have more: a key in Redis, or a
 * changed setting. So the cache ends before the server begins. The line runs alone twice, first on an empty disk and then
 * on the files of that attempt. Those files are used only if the server begins in the same state both times.
 */

import { isDeepStrictEqual } from "node:util";
import type { TreeImage } from "../../../scenarios/disk/tree-image.ts";
import { largeBudgets, simulatedBudgets, termsOfFolder } from "../../../scenarios/plan/budget-limits.ts";
import { commandsIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { Budgets } from "../../../scenarios/run/budget/budgets.ts";
import { type Service, type TestFolder, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { sharedTreesOf } from "../../../scenarios/targets/folder/shared-trees.ts";
import { machineWithData } from "../../linux/alone.ts";
import { usedAs } from "../../linux/files/host-files.ts";
import type { Machine } from "../../machine/machine.ts";
import { SimRandom } from "../../machine/random.ts";
import { type Derived, Remembered } from "../store/cached-work.ts";
import { setUpMachine } from "../store/first-start.ts";
import { commandOf, type Shell } from "./commands.ts";
import { Hosts } from "./container/hosts.ts";
import { costlyCalls, LoneStart } from "./lone-start.ts";
import { setUpRoot } from "./root.ts";

/** The work that the first start of a service can skip. */
export interface Initialization {
  readonly disk: TreeImage;
  readonly durationMs: number;
  /** Its output. */
  readonly lines: readonly string[];
  /** The files and listings of shared folders that it has read. */
  readonly sharedReads: readonly string[];
}

/** By the names of the services. A value is undefined if files cannot stand for that work, or would save little. */
export type Initializations = ReadonlyMap<string, Derived<Initialization | undefined>>;

/** A run waits for a health check, so the user has no reason to raise `startMs` for a long initialization. */
const checkedStartMs = 120_000;

/** A run starts from these files also if the cache was empty, so the cache changes no digest. */
export function initializationsOf(
  plan: Plan,
  folder: TestFolder & { readonly buildFiles: readonly string[] },
  shell: Shell,
  onStart?: (service: string) => void,
): Initializations {
  const { budgets, startMs, buildFiles } = folder;
  const { wallMs, fileOrder, setupMs = startMs } = commandsIn(plan);
  const common = [
    [...(shell.variables ?? [])],
    shell.project?.root,
    new Hosts(folder).layout,
    folder.sharesLocalhost,
    budgets,
    startMs,
    setupMs,
  ];
  // Only a run knows the time at which a line with `after` begins, and its files may contain that time.
  const services = folder.services.filter(({ isTask, after }) => !isTask && !after);
  const trees = sharedTreesOf(folder);
  // The commands begin later, so only the mounts of containers count.
  const sharedUses = trees.flatMap(({ uses }) =>
    uses.length > 1 && uses.some((it) => !it.mount.isReadOnly) ? uses : [],
  );
  return new Map(
    services.map((service) => {
      const sharedPaths = sharedUses.flatMap((it) => (it.service === service.name ? it.mount.path : []));
      const seesProject = service.container?.mounts.some(({ type }) => type === "bind") ?? true;
      const times = [wallMs, seesProject && fileOrder];
      const inputs = [service, sharedPaths, common, times, plan.hazards, plan.fileSystem, buildFiles];
      const derived = new Remembered<Initialization | undefined>("initialization", inputs).recallOr(() => {
        onStart?.(service.name);
        const sources = [...usedAs("read", buildFiles)];
        const value = initialize((disk) => {
          const machine = machineOf(service, folder, plan);
          setUpRoot(machine, service.container, shell);
          if (disk !== undefined) machine.disk.restore(disk);
          const random = new SimRandom(disk === undefined ? 0 : 1).fork(service.name);
          const start = new LoneStart(machine, commandOf(service, shell), {
            random,
            limitMs: Math.max(setupMs, service.container?.healthCheck ? checkedStartMs : 0),
            sharedPaths,
            stayMs: startMs,
          });
          sources.push(...start.sources);
          return start;
        });
        return { value, sources };
      });
      return [service.name, derived];
    }),
  );
}

function initialize(startOn: (disk?: TreeImage) => LoneStart): Initialization | undefined {
  const cold = startOn().server;
  if (cold === undefined || cold.calls < costlyCalls) return undefined;
  // A line may append to a configuration file at each start. Only the earlier files then lead to the same state.
  for (const disk of new Set([cold.disk, cold.diskAfterWork ?? cold.disk])) {
    const warm = startOn(disk).server;
    if (warm === undefined || cold.calls - warm.calls < costlyCalls) return undefined;
    if (!isDeepStrictEqual(warm.state(), cold.state())) continue;
    const lines = cold.lines.filter((line) => !warm.lines.includes(line));
    return { disk, lines, sharedReads: cold.sharedReads, durationMs: Math.max(0, cold.atMs - warm.atMs) };
  }
  return undefined;
}

function machineOf({ name }: Service, folder: TestFolder, plan: Plan): Machine {
  const hosts = new Hosts(folder);
  const lone = machineWithData({ name, ip: hosts.ipOf(name) }, plan);
  for (const other of hosts.all) if (other.name !== name) lone.network.addHost(other.name, other.ip);
  hosts.describeIn(lone.network);
  const budgets = new Budgets({ defaults: simulatedBudgets, large: largeBudgets, nowMs: () => lone.timeline.nowMs });
  budgets.terms = termsOfFolder(testMachine, folder.budgets);
  const machine = { ...lone, meter: budgets.meterOf(name) };
  setUpMachine(machine, [], commandsIn(plan).wallMs);
  machine.disk.countIn(machine.meter, "disk");
  machine.meter.noteStart();
  return machine;
}
