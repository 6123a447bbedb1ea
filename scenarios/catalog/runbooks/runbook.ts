/*
 * The format of a runbook: shell commands with their expected answers, as a pure function of the machines. page.ts
 * renders the steps for an operator, and chaos/runbook runs the same steps on local members.
 */
import type { Operation } from "../../history/history.ts";
import type { Machine, Program, Site } from "./site.ts";

export interface Runbook {
  /** Kebab case. */
  readonly name: string;
  /** One line that begins with a verb. */
  readonly purpose: string;
  /** The role of each machine that the steps use for a cluster of that size, in the order of the site's machines. */
  readonly roles: (size: number) => readonly string[];
  /** The smallest cluster for which the steps work. Absent: one member. */
  readonly sizeMin?: number;
  /** Whether the cluster must, or must not, use TLS at the start. Absent: both work. */
  readonly tls?: boolean;
  /** The program that the members run at the start. Absent: the user selects it. */
  readonly program?: Program;
  /** Why a stock etcd cannot follow the runbook. Absent: it can. */
  readonly ownMembersWhy?: string;
  /** Faultline must answer every request that a client sends during the steps. */
  readonly failsNoRequest?: true;
  readonly steps: (site: Site) => readonly Step[];
}

export interface Step {
  /** An instruction, without a full stop. */
  readonly title: string;
  /** The reason for the step, or a warning. */
  readonly note?: string;
  /** Absent: the operator's workstation. */
  readonly on?: Machine;
  /** Lines for bash. Absent: the title is the whole instruction. */
  readonly command?: string;
  /** Lines that the output must contain, in any order. "…" stands for any text. */
  readonly answer?: readonly string[];
  /** The command must fail. Absent: it must succeed. */
  readonly fails?: true;
  /** The command is repeated until it gives the answer. */
  readonly repeats?: true;
  /** The shell variable that receives the output, which must not be empty. */
  readonly saves?: string;
  /** The change that the command makes to the keys. The checks of a run must know every write. */
  readonly writes?: (variables: Variables) => Operation;
  /** Replaces the command in a run, which has no systemd, no firewall and only one machine. */
  readonly local?: LocalAction;
  /** The step creates or verifies the situation in a run. The page leaves it out. */
  readonly isRehearsal?: true;
}

export type Variables = { readonly [name: string]: string };

export type LocalAction =
  | { readonly type: "start"; readonly member: string; readonly launch: Launch }
  | { readonly type: "stop" | "kill" | "pause" | "resume" | "isolate" | "heal"; readonly member: string }
  | { readonly type: "copy"; readonly from: string; readonly to: string }
  | { readonly type: "startLoad" | "stopLoad" };

/** The source of a member's command line. */
export type Launch =
  { readonly type: "command"; readonly line: string } | { readonly type: "unit" | "manifest"; readonly file: string };

/** The result of a command. `output` contains standard output and standard error. */
export interface Answer {
  /** undefined: the command did not end within its time limit. */
  readonly exitCode: number | undefined;
  readonly stdout: string;
  readonly output: string;
}

/** Whether the answer is the expected one. One line of the output satisfies only one expected line. */
export function isExpected(step: Step, { exitCode, stdout, output }: Answer): boolean {
  if (exitCode === undefined || (exitCode !== 0) !== (step.fails === true)) return false;
  if (step.saves !== undefined && stdout.trim() === "") return false;
  const lines = output.split("\n").map((line) => line.trim());
  return (step.answer ?? []).every((expected) => {
    const pattern = new RegExp(`^${RegExp.escape(expected).replaceAll("…", ".*")}$`);
    const position = lines.findIndex((line) => pattern.test(line));
    if (position >= 0) lines.splice(position, 1);
    return position >= 0;
  });
}

/** The command as an operator types it. */
export const typedCommand = ({ command, saves }: Step): string | undefined =>
  saves === undefined ? command : `${saves}=$(${command})`;

/** Marks steps that only a run makes. */
export const rehearsal = (...steps: readonly Step[]): Step[] => steps.map((step) => ({ ...step, isRehearsal: true }));

/** Default time limit of one step in a run. */
export const stepSDefault = 60;
