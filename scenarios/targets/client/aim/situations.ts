/*
 * The situations at which faults aim. Each finds its target in what the program does at that moment. A calm run asks the
 * same question to learn which situations apply. A situation has at most three faults, and lasts until it is reached.
 */

import type { CountedKind } from "../../../plan/faults/kinds.ts";
import { accessesOf } from "../rules/key-ranges.ts";
import type { LeasedKey } from "../rules/leases.ts";
import { beforeNextWrite, leasedKeys, untilExpired } from "./lease-outages.ts";
import { awaitFault, type Opening, patienceMs, type Scene, successionMs } from "./scene.ts";
import { adviceOnQuietWatches, warningOfSilence, whileOtherKeyChanges, whileRangeChanges } from "./watch-outages.ts";

export interface Situation {
  readonly meaning: string;
  /** The kinds of faults that the user must have allowed. */
  readonly kinds: readonly CountedKind[];
  /** Why it does not apply if the calm run offers no target. */
  readonly lack: string;
  /** It needs something that goes on, and not only happens during the start of the program. */
  readonly needsRoutine?: true;
  /** It rarely finds a bug that the others miss, so it is made only for a verdict. */
  readonly isVariant?: true;
  readonly findOpening: (scene: Scene) => Opening | undefined;
  /** A weaker form, for a program whose calm run offers no target for the usual one. */
  readonly findFallback?: (scene: Scene) => Opening | undefined;
  /** Tells the user what is then not tested, and how to test it. */
  readonly adviceOf?: (scene: Scene) => string | undefined;
}

const writeCalls = ["txn", "put", "deleteRange"] as const;

/** In the order of their runs: rare targets come first, and variants last. */
export const situations = {
  "waiter-cut-off": {
    meaning:
      "an instance that waits for a lock or an election is partitioned from all members until its lease has expired",
    kinds: ["cutOff"],
    lack: "no instance waits in the queue of a lock or an election",
    findOpening(scene) {
      const [held] = leasedKeys(scene).waiting;
      return held && untilExpired(scene, held, [cutOff(held)]);
    },
  },
  "holder-cut-off": {
    meaning: "the holder of a lock or a leased key is partitioned from all members until its lease has expired",
    kinds: ["cutOff"],
    lack: "no instance holds a leased key",
    findOpening(scene) {
      const [held] = leasedKeys(scene).holding;
      return held && beforeNextWrite(scene, held, cutOff(held));
    },
  },
  "members-down": {
    meaning: "all members are down",
    kinds: ["kill"],
    lack: "the program makes no call",
    findOpening(scene) {
      if (scene.instances().length === 0) return undefined;
      const faults = [{ fault: { fault: "killAll", powerLoss: false } }] as const;
      return { faults, isReached: awaitFault(scene, "killAll"), waitMs: patienceMs, healsAt: after(scene.outageMs) };
    },
  },
  "watcher-away": {
    meaning: "a watcher is disconnected while the store is written and compacted",
    kinds: ["disconnect", "compact"],
    lack: "no instance keeps a watch while a key can be written",
    needsRoutine: true,
    findOpening: whileRangeChanges,
    findFallback: whileOtherKeyChanges,
    adviceOf: adviceOnQuietWatches,
  },
  "reply-lost": {
    meaning: "a write takes effect, but its reply is lost",
    kinds: ["lostReply"],
    lack: "no instance writes",
    isVariant: true,
    findOpening: loseReplies,
  },
  "holder-paused": {
    meaning: "the holder of a lock or a leased key is paused until its lease has expired",
    kinds: ["pauseProcess"],
    lack: "no process holds a leased key",
    isVariant: true,
    findOpening(scene) {
      const held = leasedKeys(scene).holding.find(({ instance }) => scene.isProcess(instance.name));
      return held && beforeNextWrite(scene, held, { fault: { fault: "pauseProcess", process: held.instance.name } });
    },
  },
  "cut-off-with-member": {
    meaning:
      "an instance and its member are partitioned from the other members, until its lease has expired if it has one",
    kinds: ["disconnect", "partition"],
    lack: "the cluster has fewer than three members",
    isVariant: true,
    findOpening(scene) {
      const [held] = leasedKeys(scene).holding;
      const instances = scene.instances();
      const instance = held?.instance ?? instances.find(({ watches }) => watches.length > 0) ?? instances[0];
      if (instance === undefined || scene.members.length < 3) return undefined;
      const { client, member } = instance.last;
      const faults = [
        { fault: { fault: "disconnect", client, except: member } },
        { fault: { fault: "isolate", target: member } },
      ] as const;
      const sinceMs = scene.nowMs();
      const warning = (): string | undefined => warningOfSilence(scene, instance, member, sinceMs);
      if (held !== undefined) return { ...untilExpired(scene, held, faults), warning };
      const isReached = awaitFault(scene, "isolate");
      return { faults, isReached, warning, waitMs: patienceMs, healsAt: after(scene.outageMs) };
    },
  },
} satisfies { readonly [name: string]: Situation };
export type SituationName = keyof typeof situations;

export const situationOf = (name: SituationName): Situation => situations[name];
export const isSituationName = (name: string): name is SituationName => Object.hasOwn(situations, name);
export const situationNames = Object.keys(situations).filter(isSituationName);

const cutOff = ({ write, instance }: LeasedKey) =>
  ({ fault: { fault: "cutOff", client: write.call.event.caller ?? instance.last.client } }) as const;
const after = (holdMs: number) => (reachedMs: number) => reachedMs + holdMs;

/** Loses the reply to a write that is on its way, and then the next reply to each other kind of write. */
function loseReplies(scene: Scene): Opening | undefined {
  const pending = scene
    .instances()
    .flatMap(({ calls }) => calls.slice(-1))
    .find(({ event, returned }) => !returned && accessesOf(event.operation).some(({ op }) => op !== "range"));
  const client = pending?.event.caller;
  if (client === undefined) return undefined;
  const faults = writeCalls.map(
    (call) => ({ fault: { fault: "loseReply", client }, when: { before: "reply", call, client } }) as const,
  );
  return { faults, isReached: awaitFault(scene, "loseReply"), waitMs: patienceMs, healsAt: after(successionMs) };
}
