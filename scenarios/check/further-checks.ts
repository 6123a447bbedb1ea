/*
 * Describes, for `faultline list checks`, the results that have no row in run/checks/table.ts: those about the run
 * itself, and those of the core's simulator, etcd's API, runbooks, programs and recorded histories.
 */

/** "simulator": with Faultline's core. "server simulator": with a store file or a stock etcd. "etcd simulator": only with a stock etcd. */
export type Checker =
  "simulator" | "server simulator" | "etcd simulator" | "drill" | "runbook" | "program" | "check" | "report";

interface FurtherCheck {
  /** What holds if it passes, in one sentence. */
  readonly meaning: string;
  readonly addedBy: readonly Checker[];
}

/** The commands that make a check of the table too, apart from simulated servers and drills. */
export const otherCheckers: { readonly [name: string]: readonly Checker[] } = {
  "final-reads": ["simulator", "runbook", "check"],
  "members-stay-up": ["runbook"],
  assertions: ["program"],
};

export const furtherChecks: { readonly [name: string]: FurtherCheck } = {
  invariants: { meaning: "The internal state of the members satisfies Raft's invariants.", addedBy: ["simulator"] },
  crashes: {
    meaning: "No member crashes. With --without-invariants, this check replaces the check of invariants.",
    addedBy: ["simulator"],
  },
  rules: {
    meaning: "When only a part of a member is simulated (--scope), no step breaks a rule of that part.",
    addedBy: ["simulator"],
  },
  repeatable: {
    meaning: "With --verify, two runs of a plan agree in every event.",
    addedBy: ["simulator", "server simulator"],
  },
  faults: {
    meaning: "At least one planned fault had an observed effect, and nothing shows that the faults missed the server.",
    addedBy: ["simulator", "server simulator", "drill"],
  },
  evidence: {
    meaning: "The run could have broken at least one check, and no required check, test or file was left out.",
    addedBy: ["simulator", "server simulator", "drill", "program", "check"],
  },
  doubts: { meaning: "Faultline can explain all that it has observed.", addedBy: ["server simulator", "drill"] },
  budgets: {
    meaning: "No node exceeds a budget of events, output, files, memory or threads.",
    addedBy: ["server simulator", "drill"],
  },
  history: {
    meaning:
      "The calls that the commands of a folder append to /notes/history.jsonl keep the promise of their workload.",
    addedBy: ["server simulator", "drill"],
  },
  "result-types": {
    meaning: "Each function of a store file returns a value of its type and keeps its assertions, also under faults.",
    addedBy: ["server simulator", "drill"],
  },
  "run-complete": {
    meaning: "The run reached the end of its plan.",
    addedBy: ["simulator", "server simulator", "drill", "runbook"],
  },
  flags: { meaning: "The members had all flags that the user gave.", addedBy: ["etcd simulator", "drill"] },
  "faults-take-effect": {
    meaning: "The commands of a nodes file have their effects on the nodes.",
    addedBy: ["drill"],
  },
  "cluster-health": {
    meaning:
      "On your own nodes, each repair brings its node back, neither an untouched node nor the command steady fails, and etcd ends as well as it began.",
    addedBy: ["drill"],
  },
  procedure: {
    meaning:
      "On your own nodes, the command after -- succeeds, steady does not fail, and the cluster ends as well as it began. It keeps its quorum, unless keep-quorum is false.",
    addedBy: ["drill"],
  },
  situations: {
    meaning: "The run reached each situation that its scenario requires, such as a change of the leader.",
    addedBy: ["server simulator", "drill"],
  },
  learners: { meaning: "Every learner catches up after all faults have ended.", addedBy: ["drill"] },
  responses: {
    meaning: "Each response can be decoded, and none stops halfway while the client reads it.",
    addedBy: ["drill"],
  },
  exercises: {
    meaning: "Each exercise gets the right answers, and members agree on all replicated state.",
    addedBy: ["etcd simulator", "drill"],
  },
  "lock-service": {
    meaning: "etcd's Lock service grants a lock to one client at a time, and never to a revoked lease.",
    addedBy: ["drill"],
  },
  "election-service": { meaning: "etcd's Election service lets one candidate lead at a time.", addedBy: ["drill"] },
  steps: { meaning: "Each step of the runbook gives the expected answer.", addedBy: ["runbook"] },
  "no-failed-request": { meaning: "No request of a client fails during the runbook.", addedBy: ["runbook"] },
  program: { meaning: "The program under test does not fail.", addedBy: ["program"] },
  set: {
    meaning:
      "Reads of a set in a Jepsen history return all elements that are known to be in it, and none that was never added.",
    addedBy: ["check"],
  },
  counter: {
    meaning: "Each read of a counter in a Jepsen history lies between the lowest and the highest possible sum.",
    addedBy: ["check"],
  },
  bank: { meaning: "The accounts of a Jepsen history keep their total, and none is negative.", addedBy: ["check"] },
  files: { meaning: "The directory of the run is complete.", addedBy: ["report"] },
};
