/*
 * The faults that end, pause or stall the process of a node, and their repairs.
 */
import { oneOfTexts, trueOrFalse, wholeNumber } from "../../shape.ts";
import { failpointName, milliseconds, naming, site } from "./fault-fields.ts";
import { row, target } from "./row.ts";

const failpointAction = oneOfTexts(["panic", "sleep"]);
const stalledPlaces = oneOfTexts(["waiting"]);

export const processFaults = {
  /** SIGKILL. With powerLoss, unsynced data may be lost, torn or replaced by zeros. With `tears`, it is torn if possible. */
  kill: row({
    meaning: "A node is killed (SIGKILL). In a power loss, it can also lose the data that it has not synced.",
    fields: { target, powerLoss: trueOrFalse },
    optional: { tears: trueOrFalse },
    phrase: ({ members, powerLoss }) => `${members} ${powerLoss ? "loses power" : "is killed"}`,
    needs: "processes",
    alsoNeeds: ({ powerLoss }) => (powerLoss ? ["powerLoss"] : []),
    repair: "restart",
    mayStop: true,
    traits: { kind: "kill", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: false },
    variant: { kind: "powerLoss", when: ({ powerLoss }) => powerLoss === true },
  }),
  killAll: row({
    meaning: "All nodes are killed, or lose power, at the same time.",
    fields: { powerLoss: trueOrFalse },
    phrase: ({ powerLoss }) => `all members ${powerLoss ? "lose power" : "are killed"}`,
    needs: "processes",
    alsoNeeds: ({ powerLoss }) => (powerLoss ? ["powerLoss"] : []),
    repair: "restart",
    mayStop: true,
    traits: { kind: "kill", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
    variant: { kind: "powerLoss", when: ({ powerLoss }) => powerLoss === true },
  }),
  /** A drill kills a member that takes longer than two seconds. The simulator kills it at once. */
  terminate: row({
    meaning: "A node is asked to shut down (SIGTERM), and is killed if it takes too long.",
    fields: { target },
    optional: { withinMs: milliseconds },
    phrase: ({ members }) => `${members} is shut down`,
    needs: "processes",
    repair: "restart",
    mayStop: true,
    traits: { kind: "shutDown", stores: true, effect: "stop", blame: "period", isDelay: false, starts: true },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A drill fails if the member reports an error, or is late; etcd gets more time. The simulated core refuses it. */
  shutDown: row({
    meaning: "A node is asked to shut down (SIGTERM), and must end within a time limit and without an error.",
    fields: { target, withinMs: milliseconds },
    phrase: ({ members }) => `${members} is shut down`,
    needs: "processes",
    repair: "restart",
    mayStop: true,
    traits: { kind: "shutDown", stores: true, effect: "stop", blame: "period", isDelay: false, starts: true },
    harm: { node: "down", disk: "none", clock: false, mayStallLeader: true },
  }),
  restart: row({
    meaning: "Nodes that are down restart from their disks.",
    fields: { target: naming("target or all") },
    phrase: ({ members, are }) => `${members} ${are} started again`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: false },
  }),
  pause: row({
    meaning: "A node stops running until it is resumed (SIGSTOP).",
    fields: { target },
    phrase: ({ members }) => `${members} is paused`,
    needs: "processes",
    repair: "resume",
    traits: { kind: "pause", stores: true, effect: "stop", blame: "period", isDelay: false, starts: false },
    harm: { node: "paused", disk: "none", clock: false, mayStallLeader: true },
  }),
  resume: row({
    meaning: "A paused node continues (SIGCONT).",
    fields: { target: naming("target or all") },
    phrase: ({ members }) => `the pause of ${members} ends`,
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: true },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated stores and stock etcd have it. A history has one event for each site at which a goroutine has stalled. */
  stall: row({
    meaning: "A node's goroutines sleep before some locks, sends and selects, or its threads before some system calls.",
    fields: {
      target: naming("target or all"),
      firstSite: site,
      lastSite: site,
      /** A goroutine sleeps between half of this time and all of it. */
      byMs: wholeNumber({ min: 1, max: 60_000 }),
      /** The mean time after which the same site stalls again. */
      restMs: milliseconds,
      /** The time after which the fault ends by itself. */
      forMs: milliseconds,
      /** A site that a goroutine passes during the first `watchMs` of the fault never stalls. So only rare steps stall. */
      watchMs: milliseconds,
      /** The share of the sites that stall. Each site decides once. */
      percent: wholeNumber({ min: 1, max: 100 }),
    },
    optional: {
      /**
       * "waiting": only those that wait for work sleep, once at each site. They wake between `byMs` and `byMs + forMs`
       * after the fault has begun. `restMs` and `watchMs` have no effect, and `percent` falls after the first eight sites.
       */
      where: stalledPlaces,
    },
    phrase: ({ members, detail, isOfThread }) =>
      `a ${isOfThread ? "thread" : "goroutine"} of ${members} stalls for ${detail}`,
    needs: "goroutines",
    traits: { kind: "stall", stores: true, effect: "made", blame: "none", isDelay: true, starts: false },
    harm: { node: "stalled", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** It acts once, and a member that panics restarts after `forMs`. The simulator skips it. */
  failpoint: row({
    meaning: "A member panics or sleeps at a failpoint. This needs an etcd that was built with gofail.",
    /** If several failpoints match `point`, the drill picks one at random. */
    fields: { target, point: failpointName, action: failpointAction, forMs: milliseconds },
    phrase: ({ members, detail }) => `${members} gets a failpoint (${detail})`,
    needs: "failpoints",
    mayStop: true,
    traits: { kind: "failpoint", stores: false, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
};
