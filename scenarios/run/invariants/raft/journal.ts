/*
 * Puts the changes of the nodes' states into words, and selects those that explain a broken rule.
 */

import type { StateChange } from "../../../check/verdict.ts";
import type { Entry, LogChange } from "./followed-log.ts";
import type { Shown } from "./shown.ts";

/** What a broken rule is about. */
export interface Topic {
  readonly nodes: readonly string[];
  /** The story has the votes of the election in this term, or only those of `nodes` if `isOfVoter` is set. */
  readonly election?: number;
  readonly isOfVoter?: true;
  /** It has the leaders of these terms. */
  readonly terms?: readonly (number | undefined)[];
  /** It has all that happened to the entries at these indexes. */
  readonly indexes?: readonly number[];
  /** It has what the state machines have applied, and how each was last rebuilt. */
  readonly isOfStateMachine?: true;
}

type Subject =
  | { readonly about: "vote" | "leader"; readonly term: number }
  | { readonly about: "entries" | "snapshot" | "commit" | "apply"; readonly from: number; readonly to: number }
  | { readonly about: "start" | "voters" };

type Line = StateChange & Subject;

const stepsMax = 12;
const subjects = { "has stored": "entries", commits: "commit", applies: "apply" } as const;

/** One for each run. */
export class Journal {
  readonly #lines: Line[] = [];
  readonly #nowMs: () => number;
  readonly #nameOf: (id: string) => string;

  constructor(nowMs: () => number, nameOf: (id: string) => string) {
    this.#nowMs = nowMs;
    this.#nameOf = nameOf;
  }

  noteRestart(node: string, { term, vote, lastIndex }: Shown): void {
    const voted = vote === undefined ? "no vote" : `a vote for ${this.#nameOf(vote)}`;
    const log = lastIndex === 0 ? "no entry" : `entries up to ${lastIndex}`;
    this.#add(node, `is back in term ${term}, with ${voted} and ${log}`, { about: "start" });
  }

  /** For two states of one incarnation. */
  noteElection(node: string, before: Shown | undefined, now: Shown): void {
    const { id, term, vote, stored } = now;
    const isNewTerm = term !== (before?.term ?? 0);
    if (isNewTerm || vote !== before?.vote) {
      const withoutVote = isNewTerm ? "enters" : "clears its vote in";
      const act =
        vote === undefined ? withoutVote : vote === id ? "campaigns in" : `votes for ${this.#nameOf(vote)} in`;
      this.#add(node, `${act} term ${term}`, { about: "vote", term });
    }
    if (stored && before?.stored && (stored.term !== before.stored.term || stored.vote !== before.stored.vote)) {
      const what = `${stored.vote === undefined ? "" : "its vote in "}term ${stored.term}`;
      this.#add(node, `has stored ${what}`, { about: "vote", term: stored.term });
    }
    if (now.isLeader && (isNewTerm || !before?.isLeader))
      this.#add(node, `becomes the leader of term ${term}`, { about: "leader", term });
  }

  noteVoters(node: string, { configuration }: Shown): void {
    const halves = configuration?.halves.map((half) => half.map(this.#nameOf).join(", ")) ?? [];
    this.#add(node, `has the voters ${halves.join(", jointly with ") || "none"}`, { about: "voters" });
  }

  noteLog(node: string, { removed, added, installed }: LogChange): void {
    this.#addEntries(node, "removes", removed);
    if (installed !== undefined)
      this.#add(node, "installs a snapshot", { about: "snapshot", from: 1, to: added[0]?.index ?? installed });
    this.#addEntries(node, "appends", added);
  }

  /** For the entries after `from`, up to `to`. */
  noteProgress(node: string, verb: keyof typeof subjects, from: number, to: number): void {
    const about = subjects[verb];
    if (to > from) this.#add(node, `${verb} ${rangeText(from + 1, to)}`, { about, from: from + 1, to });
  }

  /** In the order in which they happened. */
  storyOf({ nodes, election, isOfVoter, terms = [], indexes = [], isOfStateMachine }: Topic): StateChange[] {
    const tells = (line: Line): boolean => {
      const isNamed = nodes.includes(line.node);
      if (line.about === "vote") return line.term === election && (isNamed || !isOfVoter);
      if (line.about === "leader") return line.term === election || terms.includes(line.term);
      if (!("from" in line) || (line.about === "apply") !== (isOfStateMachine ?? false)) return false;
      return (isNamed || line.about === "entries") && indexes.some((index) => line.from <= index && index <= line.to);
    };
    const first = this.#lines.findIndex(tells);
    const settings = nodes.flatMap((node) => [
      this.#lines.findLast((it, at) => it.node === node && it.about === "start" && (isOfStateMachine || at > first)),
      isOfStateMachine && this.#lines.findLast((it) => it.node === node && it.about === "snapshot"),
      this.#lines.findLast((it) => it.node === node && it.about === "voters"),
    ]);
    const told = this.#lines.filter((line) => tells(line) || settings.includes(line));
    const kept = told.length > stepsMax ? told.toSpliced(stepsMax >> 1, told.length - stepsMax) : told;
    return kept.map(({ node, atMs, text }) => ({ node, atMs, text }));
  }

  #addEntries(node: string, verb: string, entries: readonly Entry[]): void {
    const [first, last] = [entries[0], entries.at(-1)];
    if (first === undefined || last === undefined) return;
    const terms = first.term === last.term ? `term ${last.term}` : `terms ${first.term} to ${last.term}`;
    const text = `${verb} ${rangeText(first.index, last.index)}${first.term === undefined ? "" : ` of ${terms}`}`;
    this.#add(node, text, { about: "entries", from: first.index, to: last.index });
  }

  #add(node: string, text: string, subject: Subject): void {
    this.#lines.push({ node, atMs: this.#nowMs(), text, ...subject });
  }
}

const rangeText = (from: number, to: number): string => (from === to ? `entry ${to}` : `entries ${from} to ${to}`);
