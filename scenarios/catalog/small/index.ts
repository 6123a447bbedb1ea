/*
 * All small scenarios.
 */
import { noBudgets, type SmallScenario } from "./small-scenario.ts";

/** Each scenario names only the fields in which it differs from these. */
const usual = {
  members: 3,
  config: { preVote: false, checkQuorum: false },
  slowDisks: false,
  asksOthers: false,
  links: "ordered",
  start: "led",
} as const satisfies Partial<SmallScenario>;

/** Sorted by name. */
export const smallScenarios: readonly SmallScenario[] = [
  // Writes on slow disks with a crash in between. If a member acknowledged an entry before it was durable, the majority
  // that acknowledged the entry might no longer hold it.
  {
    ...usual,
    name: "acknowledged-and-crashed",
    why: "An acknowledged write survives a crash that loses everything not yet on a disk.",
    slowDisks: true,
    budgets: { ...noBudgets, timeouts: 1, crashes: 1, writes: 1 },
  },
  // The default settings of a member: pre-vote, check-quorum, and a start that asks the other members whether this one
  // lost state.
  {
    ...usual,
    name: "as-configured",
    why: "With the default settings, a change of leaders loses nothing.",
    config: {},
    asksOthers: true,
    budgets: { ...noBudgets, timeouts: 2, crashes: 1, writes: 1 },
  },
  // A network that reorders messages and delivers some of them twice, while the leader changes.
  {
    ...usual,
    name: "copies-in-any-order",
    why: "Messages that arrive twice or out of order have the same effect as messages that arrive once and in order.",
    links: "any",
    budgets: { ...noBudgets, timeouts: 1, writes: 1, copies: 1 },
  },
  // A leader answers reads while another one is elected, and accepts writes, without its knowledge. A confirmation of
  // leadership for one read must not serve for a later read.
  {
    ...usual,
    name: "deposed-reader",
    why: "A deposed leader that does not know of its successor answers no read with stale data.",
    budgets: { ...noBudgets, timeouts: 1, writes: 1, reads: 2 },
  },
  // Figure 8 of the Raft paper with three members: leaders change, and one returns with an entry of an earlier term
  // that no other member holds. Appends carry one entry each, so that the old entry can be on a majority without the
  // new one.
  {
    ...usual,
    name: "earlier-terms",
    why: "An entry of an earlier term is not committed just because a majority holds it: a later leader may lack it.",
    config: { preVote: false, checkQuorum: false, appendBytesMax: 0 },
    start: "blank",
    budgets: { ...noBudgets, timeouts: 4 },
  },
  // A member that acknowledged a write restarts with an empty disk. It learns of the loss by asking the others. Until
  // it has recovered it must not vote, or it could help to elect a leader that lacks the write.
  {
    ...usual,
    name: "emptied-disk",
    why: "A member whose disk was emptied does not help to elect a leader that lacks what the member acknowledged.",
    asksOthers: true,
    start: "told",
    budgets: { ...noBudgets, timeouts: 1, wipes: 1, writes: 1 },
  },
  // Transfers leadership during a write, with pre-vote and check-quorum as in the default settings.
  {
    ...usual,
    name: "handover",
    why: "After a leadership transfer the new leader holds everything that the old one acknowledged.",
    config: {},
    budgets: { ...noBudgets, timeouts: 1, writes: 1, transfers: 1 },
  },
  // A new leader holds the entries that its predecessor acknowledged, but does not know yet that they are committed.
  {
    ...usual,
    name: "new-leader-reads",
    why: "A new leader answers no read before it knows which entries its predecessors committed.",
    budgets: { ...noBudgets, timeouts: 1, writes: 1, reads: 1 },
  },
  // A deposed leader has a long uncommitted tail that no other member holds. The committed log is shorter.
  {
    ...usual,
    name: "rival-tails",
    why: "A longer log with older terms does not win an election against the log that a majority has committed.",
    start: "blank",
    budgets: { ...noBudgets, timeouts: 3, writes: 1 },
  },
  // Elections on slow disks with crashes in between. A member that sent a vote before it was durable could vote twice
  // in a term.
  {
    ...usual,
    name: "votes-and-crashes",
    why: "A term has at most one leader, even if a crash loses data between a vote and its reply.",
    slowDisks: true,
    start: "blank",
    budgets: { ...noBudgets, timeouts: 2, crashes: 1 },
  },
];

/** Returns undefined if the name is unknown. */
export const smallScenarioNamed = (name: string): SmallScenario | undefined =>
  smallScenarios.find((known) => known.name === name);
