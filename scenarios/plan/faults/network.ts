/*
 * The faults of links and of single connections, and their repair.
 */
import { oneOfTexts, trueOrFalse, wholeNumber } from "../../shape.ts";
import { bytesPerSecond, linkParameters, milliseconds, naming, several } from "./fault-fields.ts";
import { peerPartitionText } from "./fault-traits.ts";
import { anyClient } from "./messages.ts";
import { percentText, row, target } from "./row.ts";

const clientPort = wholeNumber({ min: 1, max: 65_535 });
const breakPoint = oneOfTexts(["handshake", "request", "reply", "rareMessage"]);

export const networkFaults = {
  /** Clients still reach the member. */
  isolate: row({
    meaning: "A node is partitioned from all other nodes. Clients still reach it.",
    fields: { target },
    phrase: ({ members }) => `${members} is cut off from the other members`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "partition", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  cutOneWay: row({
    meaning: "Messages from one node to another are lost. The opposite direction still works.",
    fields: { from: target, to: target },
    phrase: ({ names }) => `messages from ${names.join(" to ")} are lost`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "cutOneWay", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  partition: row({
    meaning: "The nodes are split into groups that cannot reach each other.",
    fields: { groups: several(several(target)) },
    phrase: ({ members, detail }) =>
      detail === peerPartitionText
        ? `${members} ${detail}`
        : `the members are partitioned${detail && ` into ${detail}`}`,
    needs: "cut",
    repair: "healNetwork",
    traits: { kind: "partition", stores: true, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Links from and to the member hold all messages, up to a bound, until they are healed. */
  clogLinks: row({
    meaning: "The links of a node hold all messages back, and deliver them at once when the network heals.",
    fields: { target },
    phrase: ({ members }) => `the links of ${members} hold all messages`,
    needs: "clog",
    repair: "healNetwork",
    traits: { kind: "clogLinks", stores: true, effect: "made", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  linkLaw: row({
    meaning: "Links delay, lose, repeat and reorder messages.",
    fields: { law: linkParameters },
    phrase: ({ law }) =>
      law === undefined
        ? "the delay and the loss of the links change"
        : `the links delay messages by up to ${law.maxDelayMs} ms and lose ${percentText(law.lossPpm)} of them`,
    isNeutral: ({ law }) => law.maxDelayMs + law.lossPpm + law.duplicatePpm + law.reorderPpm === 0,
    needs: "processes",
    alsoNeeds: ({ law }) => (law.lossPpm > 0 ? ["loss"] : law.maxDelayMs > 0 ? ["delay"] : []),
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "period", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** The delay and the limit apply to each link from and to the member. The simulator skips it. */
  slowLinks: row({
    meaning: "The links of a node have a long delay or a limited bandwidth.",
    fields: { target: naming("target or all"), delayMs: milliseconds, bytesPerSecond },
    phrase: ({ members }) => `the links of ${members} become slow`,
    isNeutral: (fault) => fault.delayMs === 0 && fault.bytesPerSecond === 0,
    needs: "slowLinks",
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "none", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated etcd members have it. */
  delayLink: row({
    meaning: "Messages from one node to another are delayed. The opposite direction keeps its speed.",
    fields: { from: target, to: target, delayMs: milliseconds },
    phrase: ({ names, delayMs }) =>
      `messages from ${names.join(" to ")} are delayed${delayMs === undefined ? "" : ` by ${delayMs} ms`}`,
    needs: "oneWayDelay",
    repair: "healNetwork",
    traits: { kind: "slowLinks", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only simulated stores and stock etcd have it. Each direction of a connection lags with the probability `percent`. */
  lagConnections: row({
    meaning:
      "Open connections between a node and its peers hold their data back until the network heals. New connections work.",
    fields: { target, percent: wholeNumber({ min: 1, max: 100 }) },
    phrase: ({ members, percent = 100 }) =>
      `${percent < 100 ? "some" : "all"} open connections of ${members} hold their data back, while new ones work`,
    needs: "oneWayDelay",
    repair: "healNetwork",
    traits: { kind: "lagConnections", stores: true, effect: "lag", blame: "period", isDelay: true, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** A firewall that loses its state does this. No repair ends it, so the members must reconnect. */
  silenceConnections: row({
    meaning:
      "The open connections between a node and its peers, or one of them, drop all further data. New connections work.",
    fields: { target },
    /** Only the connection at this position among the open ones, modulo their number. Only simulated stores have it. */
    optional: { connection: wholeNumber({ min: 0, max: 1_000_000 }) },
    phrase: ({ members, names }) =>
      names.length === 2
        ? `an open connection from ${names.join(" to ")} falls silent, while new ones work`
        : `the open connections of ${members} fall silent`,
    needs: "silence",
    traits: { kind: "silenceConnections", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** `from` has opened the connection. The fault waits for its message until all faults end. */
  breakConnection: row({
    meaning:
      "One connection breaks in its handshake, or at a request, a reply or a rare message. Both ends keep running.",
    fields: {
      from: naming("end of a message"),
      to: naming("member or all"),
      /** "handshake": a message of a new connection. A request comes from `from`, and a reply from `to`. */
      point: breakPoint,
    },
    optional: {
      /** So many such messages pass first. For a handshake, those of one connection count, in both directions. */
      skip: wholeNumber({ min: 0, max: 1_000_000 }),
      /** The share of the message that still arrives. Absent: nothing. */
      percent: wholeNumber({ min: 0, max: 100 }),
      /** Both ends read the end of the stream, as if a proxy had closed it. Absent: they get a reset. */
      isOrderly: trueOrFalse,
    },
    // The world describes the message that it has hit.
    phrase: ({ detail }) => detail,
    needs: "breaks",
    alsoNeeds: ({ from }) => (from === anyClient ? ["connections"] : []),
    traits: { kind: "lostReply", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** Only the points of a folder have this fault and the next, because they know the port. */
  dropReply: row({
    meaning: "The next reply on one connection is lost, and that connection is reset. Both nodes keep running.",
    fields: { from: target, to: target, clientPort },
    phrase: ({ names }) => `the reply from ${names.join(" to ")} is lost, and its connection is reset`,
    needs: "connections",
    repair: "healNetwork",
    traits: { kind: "lostReply", stores: false, effect: "cut", blame: "cut", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  delayRequest: row({
    meaning: "One connection holds its requests back until the network heals, so a retry can overtake them.",
    fields: { from: target, to: target, clientPort },
    phrase: ({ names }) => `the request from ${names.join(" to ")} is held back, while other connections work`,
    needs: "connections",
    repair: "healNetwork",
    traits: { kind: "lateRequest", stores: false, effect: "lag", blame: "period", isDelay: true, starts: false },
    harm: { node: "unreachable", disk: "none", clock: false, mayStallLeader: true },
  }),
  /** It waits up to `forMs` for the send with the number `count` to the target. The next fault waits meanwhile. */
  dropClient: row({
    meaning: "A client closes its connection just after it has sent a request, and does not read the answer.",
    fields: { target: naming("target or all"), count: wholeNumber({ min: 1, max: 1_000 }), forMs: milliseconds },
    phrase: ({ members }) => `a client of ${members} leaves during its call`,
    needs: "clients",
    traits: { kind: "dropClient", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
  healNetwork: row({
    meaning: "All links work again.",
    fields: {},
    phrase: () => "all links work again",
    needs: "processes",
    isRepair: true,
    traits: { kind: "none", stores: true, effect: "made", blame: "none", isDelay: false, starts: false },
    harm: { node: "none", disk: "none", clock: false, mayStallLeader: true },
  }),
};
