/*
 * The result of a run, as both worlds return it and reports read it.
 */

import type { Trigger } from "../check/triggers.ts";
import type { BrokenRule, CheckResult, VerdictWord } from "../check/verdict.ts";
import type { FaultImpact } from "../history/fault-impact.ts";
import type { FaultCounts, Latency } from "../history/figures.ts";
import type { HistoryEvent } from "../history/history.ts";
import type { Tested } from "../history/tested.ts";
import type { TraceEvent } from "../history/trace.ts";
import type { PlannedFault } from "../plan/faults/faults.ts";
import type { Baseline, HashedFile, Plan } from "../plan/plan.ts";
import type { SituationCounts } from "../plan/situations.ts";
import type { SmallScopeName } from "../plan/step-plan.ts";
import type { ExcusedFailure } from "./excused-failures.ts";
import type { Traits } from "./signature/traits.ts";
import type { Tally } from "./tally.ts";
import type { UnmetNeed } from "./unmet-need.ts";
import type { Skipped, Untested } from "./untested.ts";

/** One finished run: its plan, its history, and the verdict of each check. */
export interface RunResult<Kind = Plan> {
  /** Absent: a whole cluster. The run of a small scope has no history, and its operations are its steps. */
  readonly scope?: SmallScopeName;
  readonly scenario: string;
  readonly seed: number;
  readonly world: "sim" | "real";
  readonly target: string;
  /** Absent in old files, and for Faultline's simulated member. Read it with `testedOf`. */
  readonly tested?: Tested;
  /** Absent: a drill's links went through a proxy. */
  readonly network?: "netns";
  readonly plan: Kind;
  readonly history: readonly HistoryEvent[];
  readonly checks: readonly CheckResult[];
  readonly verdict: VerdictWord;
  /** All that the run did not test. Absent in old files. */
  readonly untested?: readonly Untested[];
  /** Of a failed run of a core: one fault for each message that a fault has hit. */
  readonly messageHits?: readonly PlannedFault[];
  /** Set if a run with `inProcess` is unknown because a node has needed more than this process offers. */
  readonly unmetNeed?: UnmetNeed;
  /** The number of errors that were no violations, by their excuse. */
  readonly excused?: { readonly [what: string]: number };
  /** The failed tests of a suite among them. */
  readonly excusedFailures?: readonly ExcusedFailure[];
  /** What it has tried. Absent in old files. Read it with `tallyOfRun`. */
  readonly tally?: Tally | undefined;
  /** Hash of all events of a simulated run: 16 hex digits, or 8 in a small scope. */
  readonly digest?: string;
  /** For the plan file. See `RecordedRun`. */
  readonly projectFiles?: readonly HashedFile[];
  /** The snapshots that the nodes of a simulated store have begun, for shrinking. Only a violated run has them. */
  readonly snapshots?: readonly Snapshot[] | undefined;
  readonly events?: number;
  readonly simulatedMs?: number;
  readonly wallMs: number;
  /** Number of calls made by clients. */
  readonly operations: number;
  /** The command that repeats the run. Absent: its scenario and seed generate the same plan again. */
  readonly repeat?: string;
  /** The release that made a stored run. Absent: this one. */
  readonly tool?: string;
  /** The command that runs the plan.json of a drill again. */
  readonly repeatPlan?: string;
  /** The name of the known failure whose plan this run used. Absent: the plan was not taken from `--known`. */
  readonly known?: string;
  /** The schedules that a kept plan has had, with its own. A failed run is the last of them. Absent: only its own. */
  readonly schedules?: number;
  /** A kept plan shows no failure, but it was recorded on the simulated machine with this label, not on the present one. */
  readonly recordedOnMachine?: number;
  /** For a program's run that no seed generates: "calm run", or for example "situation members-down". */
  readonly origin?: string;
  /** A guided search has changed the plan of the seed. */
  readonly varied?: true;
  /** The documented limit of core at which the run of a small scope ended early. Nothing was checked after it. */
  readonly limit?: string;
  /** At that limit the cluster only made no progress. Absent: the run may have lost a write or a vote there. */
  readonly blocked?: true;
  /** Why the machine was too busy to decide all checks of a drill. Absent: it was not, or all were decided. */
  readonly tooBusy?: string;
  /** The random plan of a built-in scenario has tested too little of the core. A run of any scenario can stand in for it. */
  readonly isSample?: true;
  /** Only in the summary of a search's run: its findings. */
  readonly causes?: readonly RunCause[];
  /** The situations that a drill, or a run of a simulated etcd, met. */
  readonly situations?: SituationCounts;
  /** Only in a summary, or beside a history that was left out. */
  readonly faultCounts?: FaultCounts;
  /** Longest time without an acknowledged write; drills only. */
  readonly unavailableMs?: number;
  /** One for each fault that a drill has made under its own load. */
  readonly impacts?: readonly FaultImpact[];
  /** On an operator's nodes: time 0 of the history by the clock of the drill's machine, in ISO 8601. Absent in old files. */
  readonly startedAt?: string;
  /** How a drill has left an operator's cluster. */
  readonly cluster?: ClusterState;
  /** The Go tests of a program. Absent: it has printed or reported none. */
  readonly tests?: readonly TestResult[];
  /** The steps that explain a failure, if the history cannot tell them: those of a program or of a small scope. */
  readonly story?: readonly StoryStep[];
  /** For the run of a shrunk plan: its number of parts, and that of the original plan. */
  readonly shrinking?: {
    readonly parts: number;
    readonly partsBefore: number;
    /** The command that goes on, if a limit has ended the shrinking. */
    readonly continuation?: string;
    /** Set if the shrunk run shows the bug with another cause, such as one with fewer faults. */
    readonly cause?: {
      readonly before: string;
      readonly after: string;
      /** Both have the same rule, and the same error and place if they have any. */
      readonly isSameRule?: true;
    };
    /** The traits of the shrunk run's cause, or of its origin there. Absent: those of the run before shrinking. */
    readonly traits?: Traits;
  };
  /** The event at which a member of a simulated cluster broke a rule. The history ends before it. */
  readonly lastStep?: StoryStep;
  /** Messages and states of the members, for the diagram of a simulated run. Only the run that a page draws has them. */
  readonly trace?: readonly TraceEvent[];
  /** The blocked goroutines of the simulated Go servers that stopped answering. Only the run that a page draws has them. */
  readonly goroutines?: string;
  /** For a simulated store that has missed a time limit. Only a replay and the run that a page draws have it. */
  readonly overrun?: Overrun;
  /** What the trial of a store has learned. Absent: nothing. */
  readonly baseline?: Baseline;
  /** The last lines that a simulated store file has printed. */
  readonly printed?: readonly string[];
  /** The logs of simulated nodes, in a run without a `trace`. */
  readonly logLines?: readonly TraceEvent[] | undefined;
  /** The directory with the logs of real members, while the run has no directory of its own. */
  readonly memberLogs?: string;
}

/** An operator's cluster after a run and its last repairs. */
export interface ClusterState {
  readonly nodes: readonly {
    readonly name: string;
    readonly endpoint: string;
    readonly serves: boolean;
    /** For example "serves as the leader". */
    readonly state: string;
  }[];
  /** The shell commands that the operator must run, in order. */
  readonly commands: readonly string[];
  /** What else the drill has done or left, such as data that it has set aside. */
  readonly notes: readonly string[];
  /** The operator's own command, if it has run. `exitCode` is null if a signal has ended it. */
  readonly procedure?: { readonly command: string; readonly exitCode: number | null; readonly signal: string | null };
  /** Why the drill has stopped its faults, or has not repaired them. No further run may begin. */
  readonly problem?: string;
}

/** A real path that a native guest has used. After a mere lookup, only its type, its rights and its size matter. */
export interface Source {
  readonly path: string;
  readonly use: "read" | "listed" | "lookedUp";
}

/** What came after a missed limit. */
export interface Overrun {
  readonly rule: string;
  readonly limitMs: number;
  /** From the beginning of the limit to the success, or to the last attempt. */
  readonly waitedMs: number;
  readonly attempts: number;
  readonly hasRecovered: boolean;
  /** The longest call that has succeeded, if it took more than the limit of a call. */
  readonly slowCallMs?: number | undefined;
}

export interface TestResult {
  /** A subtest has the name of its parent and a slash before its own. */
  readonly name: string;
  /** "unfinished": its process or its run ended first. */
  readonly outcome: "passed" | "failed" | "skipped" | "unfinished";
  /** The last messages of a test that has failed or skipped itself. */
  readonly output?: string;
}

/** A finding of a run. */
export interface RunCause {
  readonly cause: string;
  /** Its violation is at this position of that check. */
  readonly check: string;
  readonly position: number;
  /** Another cause of the run, whose damage it shows. See `toldCausesOf`. */
  readonly follows?: string | undefined;
  /** A campaign reports the new causes of one mechanism together. */
  readonly mechanism?: string | undefined;
  /** As in `Violation`. */
  readonly trigger?: Trigger | undefined;
  /** Absent: only its text and its mechanism tie it to other causes. */
  readonly traits?: Traits | undefined;
  /** Its directory below `--excuse`. Absent: the cause is new. */
  readonly known?: string | undefined;
}

/** One line of the explanation of a failure. */
export interface StoryStep {
  /** Absent in a small scope, which has no timeline. */
  readonly atMs?: number;
  /** In a small scope: the number of the plan's step, from 1. */
  readonly planStep?: number;
  /** "member": a member acts by itself, as in an election. "state": the state that it shows changes. "log": a line of its log. "send" and "arrive": a message, at the time of that event. "step": any other step of a small scope. */
  readonly kind:
    | "fault"
    | "call"
    | "watch"
    | "lease"
    | "event"
    | "member"
    | "state"
    | "log"
    | "send"
    | "arrive"
    | "step"
    | "error";
  readonly text: string;
  /** The member or the process of a program that acts by itself. */
  readonly actor?: string;
  /** The file that it changes or fails on. A rename or a link has its old path first. */
  readonly changes?: readonly string[];
  /** The container in which that actor runs, if it is a command of a folder. */
  readonly container?: string;
  /** The role and term of each member after the step. */
  readonly beliefs?: string;
  /** The step is part of the contradiction. */
  readonly isEvidence?: true;
  /** Of the evidence, this call got the wrong answer. */
  readonly isWrong?: true;
  /** It is far from the evidence, so only `--verbose` shows it. */
  readonly isDetail?: true;
  /** The call or watch of the history that the step describes. */
  readonly call?: number;
  readonly watch?: number;
  /** The run without faults lacks this message or log line. */
  readonly isExtra?: true;
  /** The message of the trace that it quotes. */
  readonly message?: number;
  /** The position in the trace of the log line that it quotes. */
  readonly logLine?: number;
  /** The position of its event among the history's events of the program. */
  readonly programEvent?: number;
}

/** The moment at which a node begins to write a file whose name suggests a snapshot. */
export interface Snapshot {
  readonly member: string;
  readonly atMs: number;
}

/** The events of a simulated run, as text. */
export interface Trace {
  /** A small scope has a part for its start, for each step and for its final checks. A cluster has one, without a title. */
  readonly parts: readonly { readonly title?: string; readonly events: readonly string[] }[];
  readonly broken?: BrokenRule | undefined;
}

/** Contents of `verdict.json` in a run directory. */
export interface RunSummary extends Omit<RunResult, "plan" | "history"> {
  readonly tool: string;
  /** Only for a drill. */
  readonly latency?: Latency;
  /** Only for a drill: a part of `untested`, in the form that earlier releases wrote. */
  readonly skipped?: readonly Skipped[];
  /** In the result of a shard: the directory of a drill, whose name its scenario and seed do not determine. */
  readonly directoryName?: string;
  /** A search ran the plan again, because the machine was too busy for this run. */
  readonly wasRepeated?: true;
}
