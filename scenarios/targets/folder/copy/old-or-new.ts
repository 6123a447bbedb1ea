/*
 * The two rules for a copy that has no check of its own: each file is old or new, and exit code 0 means the right
 * result. docs/crash-and-test.md has their exceptions.
 */

import { counted, shellWord } from "../../../../core/text.ts";
import type { Violation } from "../../../check/verdict.ts";
import { pageBytes } from "../../../disk/pages.ts";
import { printable } from "../../../history/logs/identity.ts";
import { doubtOf, type Untested } from "../../../verdict/untested.ts";
import { type Changes, changedPaths, type Reference, type Version, type Versions } from "./reference.ts";

/** The files that one run compares. */
export interface Comparison {
  readonly old: Versions;
  readonly reference: Reference;
  /**
   * The result at another time and with other random numbers. Undefined: that run has failed or left a daemon, so any
   * file may vary.
   */
  readonly other?: Versions | undefined;
  readonly now: Versions;
  /** The contents that a rename has published after a disk error, if none of their writes has failed. */
  readonly publishedHashOf?: (path: string) => string | undefined;
  /** The path that a file has in the steps of a report. Default: its path in these lists. */
  readonly absolutePathOf?: (path: string) => string;
}

/** A file that breaks a rule. Its identity is its path, or a pattern such as *.js. */
export type Damage = Required<Pick<Violation, "rule" | "text" | "identity" | "files">> & Pick<Violation, "remedy">;

/** A difference that may or may not be damage. */
export interface Suspect {
  readonly damage: Damage;
  /** As in a doubt. */
  readonly reason: string;
  /** The time or a random number may explain it. */
  readonly varies: boolean;
}

/** What the rules say about one run. */
export interface Compared {
  readonly damages: readonly Damage[];
  readonly untested: readonly Untested[];
  /** Why the rules have nothing to compare. */
  readonly obstacle?: string | undefined;
  /** Absent beside proven damage. */
  readonly suspects?: readonly Suspect[];
  /** Why a file that is neither old nor new is no damage. */
  readonly excuse?: string;
}

/** The names of the two rules. */
export const fileRules = { damaged: "file-damaged", falseSuccess: "false-success" } as const;

/** More files than this with one extension share a signature, because one bug would have an entry for each. */
const namedFilesMax = 3;

const gapReasons = {
  database: "a database changes in place, so give --check a command that opens and verifies it",
  ignored: "it is ignored, or belongs to a cache or an installed package; --include compares it too",
  likelyCache: "its path suggests a cache, a log or a temporary file; if it is data, --include compares it too",
  varying:
    "its result depends on the time or on random numbers, so only a missing part proves damage after a disk error",
};

const suspectReasons = {
  errorPath:
    "the command has replaced this file safely, but leaves it alone without faults, so its right contents are not known",
  guess: "the output may have taken the place of this file, or this file may only be obsolete",
  varying: "the result varies from run to run, so these contents may be right too",
};

const optionalWrite =
  "the command exits with 0, but it may not need this file outside the project; give it to --include or to --ignore";

/** Each run knows only the files that it has touched. One that only another run has touched is still old in it. */
export function comparisonOf(runs: {
  readonly reference: Reference & Changes;
  readonly other: Changes | undefined;
  readonly now: Changes;
}): Comparison {
  const { reference, other, now } = runs;
  const old = new Map([...now.old, ...(other?.old ?? []), ...reference.old]);
  const filesOf = (run: Changes): Versions => {
    const untouched = [...old].filter(([path]) => !run.old.has(path));
    return new Map([...untouched.map(([path, it]) => [path, { ...it, extendsOld: true }] as const), ...run.files]);
  };
  return {
    old,
    reference: { ...reference, files: filesOf(reference) },
    other: other && filesOf(other),
    now: filesOf(now),
  };
}

/** @param claimsSuccess the command has exited with 0, and no power loss has followed */
export function compareFiles(comparison: Comparison, claimsSuccess: boolean): Compared {
  const { old, reference, other } = comparison;
  const exact = new Rules(comparison, "exact");
  const withNewMode = [...reference.files].flatMap(([path, { mode }]) => (mode === old.get(path)?.mode ? [] : path));
  const different = new Set([...changedPaths(old, reference.files), ...reference.successors.keys(), ...withNewMode]);
  // An empty file, such as a lock, has nothing to lose.
  const rewritten = [...(reference.rewritten ?? [])].filter((path) => old.get(path)?.sizeBytes !== 0);
  const changed = [...new Set([...different, ...rewritten])];
  const changedWith = (...kinds: Version["exemption"][]) =>
    changed.filter((it) => kinds.includes(exact.kindOf(it).exemption));
  const compared = changedWith(undefined);
  const results = compared.filter((path) => different.has(path));
  const untested = [
    ...gapOf(changedWith("database"), gapReasons.database),
    ...gapOf(changedWith("likelyCache"), gapReasons.likelyCache),
    ...gapOf([...changedWith("ignored"), ...changedWith("cache")], gapReasons.ignored),
    ...gapOf(other === undefined ? [] : results.filter((path) => exact.varies(path)), gapReasons.varying),
  ];
  const apply = (rules: Rules) => applyRules(rules, { comparison, compared, results, claimsSuccess });
  const differences = apply(exact);
  // Most runs meet the stricter standard, and so meet the other too.
  const isClean = differences.damages.length + differences.omitted.length === 0 && !differences.needsBackup;
  const { damages, omitted, needsBackup } = isClean ? differences : apply(new Rules(comparison, "proven"));
  const [gap] = untested;
  const proven = {
    damages: damages.map(({ damage }) => damage),
    untested,
    ...(needsBackup && { excuse: "only a backup has the contents of a file" }),
    ...(compared.length === 0 && { obstacle: gap ? `the command changes only ${gap.name}: ${gap.reason}` : noChange }),
  };
  if (damages.length > 0) return proven;
  if (differences.damages.length > 0) {
    const suspects = differences.damages.map(({ path, damage }): Suspect => {
      const kind = exact.suspicionOf(path);
      // A test without any compared file has no verdict.
      const mayIgnore = damage.identity === printable(path) && compared.some((it) => it !== path);
      const line = `${mayIgnore ? `add --ignore ${shellWord(path)} if this file does not matter, or ` : ""}${givesCheck}`;
      return { damage, reason: `${suspectReasons[kind]}; ${line}`, varies: kind === "varying" };
    });
    return { ...proven, suspects };
  }
  const doubts = omitted
    .slice(0, 1)
    .map((it) => doubtOf(`${printable(it)} is not new after a disk error`, optionalWrite));
  return { ...proven, untested: [...untested, ...doubts] };
}

const givesCheck = "give --check a command that verifies your data";

/** Which damage counts. "exact" adds guessed successors, and all other contents of a file that varies. */
type Standard = "proven" | "exact";

interface Case {
  readonly comparison: Comparison;
  /** The compared files that a run without faults changes. */
  readonly compared: readonly string[];
  /** Those of them that end with other contents. */
  readonly results: readonly string[];
  readonly claimsSuccess: boolean;
}

function applyRules(rules: Rules, { comparison, compared, results, claimsSuccess }: Case) {
  const { old, now, absolutePathOf = (path) => path } = comparison;
  const broken = changedPaths(now, old).filter((path) => !rules.kindOf(path).exemption && rules.isBroken(path));
  const unsaved = broken.filter((path) => !rules.hasBackup(path));
  // No backup makes up for a mode.
  const exposed = [...old.keys()].filter((path) => !rules.kindOf(path).exemption && rules.isExposed(path));
  const lost = [...new Set([...unsaved, ...exposed])];
  // A loss makes the result wrong too, and is the same bug.
  const unfinished =
    claimsSuccess && lost.length === 0 ? results.filter((path) => !rules.isNew(path) || rules.isTooOpen(path)) : [];
  // Beside its work, a tool may keep notes in the home, such as the time of its last start, and rightly ignore their errors.
  const ranks = new Map(results.map((path) => [path, !rules.kindOf(path).isOutside ? 0 : old.has(path) ? 1 : 2]));
  const rankOfWork = [...ranks.values()].reduce((a, b) => Math.min(a, b), 2);
  const wrong = unfinished.filter((path) => ranks.get(path) === rankOfWork);
  const omitted = unfinished.filter((path) => ranks.get(path) !== rankOfWork);
  const groupOf = groupsAmong(
    lost.length > 0 ? [...(results.length > 0 ? results : compared).filter((path) => old.has(path)), ...lost] : results,
  );
  const damages = [
    ...lost.map((path) => ({ path, rule: fileRules.damaged, ...rules.lossOf(path, claimsSuccess) })),
    ...wrong.map((path) => ({
      path,
      rule: fileRules.falseSuccess,
      text: `the command exits with 0, but ${rules.sizesOf(path)}`,
      remedy: "exit with an error if a read or a write fails; if this file is only a log, give it to --ignore",
    })),
  ].map(({ path, ...found }) => {
    const damage = { ...found, files: [path, ...rules.successorsOf(path)].map(absolutePathOf) };
    const { pattern, count } = groupOf(path);
    if (count <= namedFilesMax) return { path, damage: { ...damage, identity: printable(path) } };
    const identity = printable(pattern);
    const text = `${damage.text}; it is one of ${count} changed files ${identity === "*" ? "without an extension" : identity}`;
    return { path, damage: { ...damage, identity, text } };
  });
  return { damages, omitted, needsBackup: unsaved.length < broken.length };
}

/**
 * The files that the verdict after a crash depends on. As long as no old contents have vanished, that is none of the new
 * files, so a search need not try their states. Undefined: any file can be a backup or an output.
 */
export function decisiveFiles({ old, reference, now }: Comparison): string[] | undefined {
  const paths = [...old].flatMap(([path, { exemption }]) => (exemption === undefined ? path : []));
  const isWhole = (path: string): boolean =>
    now.has(path) &&
    (reference.successors.has(path) ? [old] : [old, reference.files]).some(
      (files) => files.get(path)?.hash === now.get(path)?.hash,
    );
  return paths.every(isWhole) ? paths : undefined;
}

/** The reason of the verdict "unknown" for a command without any result. */
export const noChange =
  "the command changes no file; give it work, such as an unformatted file, or a flag such as --write or --yes";

function gapOf([first, ...others]: readonly string[], reason: string): Untested[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? "" : ` and ${counted(others.length, "other file")}`;
  return [{ kind: "file", name: `${printable(first)}${more}`, reason, isLasting: true }];
}

/** The identity that a file shares with many others of its kind, such as *.js. */
export const patternOf = (path: string): string =>
  /^(?:.*\/)?\.git\/\w+\/?/.exec(path)?.[0].concat("*") ?? `*${/(?<=[^/])\.[a-z]\w*$/i.exec(path)?.[0] ?? ""}`;

function groupsAmong(paths: readonly string[]): (path: string) => { pattern: string; count: number } {
  const counts = new Map<string, number>();
  for (const path of new Set(paths)) counts.set(patternOf(path), (counts.get(patternOf(path)) ?? 0) + 1);
  return (path) => ({ pattern: patternOf(path), count: counts.get(patternOf(path)) ?? 0 });
}

const bytesOf = ({ sizeBytes }: Version): string => counted(sizeBytes, "byte");
const modeOf = (version: Version | undefined): string => version?.mode?.toString(8).padStart(3, "0") ?? "no file";
/** The owner can change a mode at any time, so only the permissions of the group and of others count. */
const grantsMore = (mode = 0, allowed = 0o777): boolean => (mode & ~allowed & 0o077) !== 0;

const lastNameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
/** As a.txt.bak, a.txt~ and old/a.txt are named after a.txt. */
const isNamedAfter = (backup: string, path: string): boolean =>
  [lastNameOf(backup), lastNameOf(backup).replace(/~$|\.[^.]*$/, "")].includes(lastNameOf(path));

class Rules {
  readonly #files: Comparison;
  readonly #standard: Standard;
  /** The versions that the run has written or moved. */
  readonly #written: readonly (readonly [path: string, Version])[];

  constructor(files: Comparison, standard: Standard) {
    this.#standard = standard;
    this.#files = files;
    this.#written = [...files.now].filter(
      ([path, it]) => files.old.get(path)?.hash !== it.hash && it.exemption !== "cache",
    );
  }

  kindOf(path: string): Pick<Version, "exemption" | "isOutside"> {
    return this.#files.old.get(path) ?? this.#files.reference.files.get(path) ?? {};
  }

  varies(path: string): boolean {
    const { reference, other } = this.#files;
    return other === undefined || other.get(path)?.hash !== reference.files.get(path)?.hash;
  }

  isNew(path: string): boolean {
    const { old, reference, other, now } = this.#files;
    const [wanted, second, present] = [reference.files.get(path), other?.get(path), now.get(path)];
    if (present?.hash === wanted?.hash || (wanted?.isSealed && present?.isSealed)) return true;
    if (!this.varies(path) || this.#standard === "exact") return false;
    if (wanted === undefined) return true;
    const isComplete = (it: Version): boolean => !isCutOff(it, [wanted, second ?? wanted]);
    if (present !== undefined) return present.hash !== old.get(path)?.hash && isComplete(present);
    // If the name varies too, any unexpected file can be this one.
    return second === undefined && this.#written.some(([name, it]) => !reference.files.has(name) && isComplete(it));
  }

  /** Whether the file grants a permission that it lacks after a run without faults. */
  isTooOpen(path: string): boolean {
    const { reference, now } = this.#files;
    return grantsMore(now.get(path)?.mode, reference.files.get(path)?.mode);
  }

  /** Whether an existing file has contents, and grants a permission that it has neither before nor after the command. */
  isExposed(path: string): boolean {
    const { old, reference, now } = this.#files;
    const [before, present] = [old.get(path)?.mode, now.get(path)];
    if (before === undefined || !present?.sizeBytes) return false;
    return grantsMore(present.mode, before | (reference.files.get(path)?.mode ?? 0));
  }

  /** Whether only this run has replaced the file, and has done so safely. An empty file is a loss in any case. */
  isOfErrorPath(path: string): boolean {
    const { old, reference, now, publishedHashOf } = this.#files;
    if (reference.rewritten?.has(path) || !now.get(path)?.sizeBytes) return false;
    return old.get(path)?.hash === reference.files.get(path)?.hash && now.get(path)?.hash === publishedHashOf?.(path);
  }

  /** Why only the exact standard finds damage in this file. */
  suspicionOf(path: string): keyof typeof suspectReasons {
    if (this.isOfErrorPath(path)) return "errorPath";
    const successor = this.#incompleteSuccessorOf(path);
    return successor === undefined || this.varies(successor) ? "varying" : "guess";
  }

  /** The file must have existed, and must no longer be old. */
  isBroken(path: string): boolean {
    const { old, reference, now } = this.#files;
    const [before, wanted, present] = [old.get(path), reference.files.get(path), now.get(path)];
    if (before?.sizeBytes === 0 || (this.#standard !== "exact" && this.isOfErrorPath(path))) return false;
    if (this.#incompleteSuccessorOf(path) !== undefined) return true;
    if (wanted === undefined || (present === undefined && reference.successors.get(path)?.length)) return false;
    if (present === undefined) return true;
    const isGrowing = wanted.extendsOld === true && present.extendsOld === true;
    return !(isGrowing || this.isNew(path) || reference.interim.get(path)?.includes(present.hash));
  }

  lossOf(path: string, claimsSuccess: boolean): Pick<Damage, "text" | "remedy"> {
    const { old, reference, now } = this.#files;
    const successor = this.#incompleteSuccessorOf(path);
    const ending = claimsSuccess ? ", and the command exits with 0" : "";
    if (this.isExposed(path))
      return {
        text: `${this.sizesOf(path)}${ending}`,
        remedy: "give the temporary file its mode before you write to it, and before you rename it",
      };
    if (successor !== undefined)
      return {
        text: `${this.sizesOf(path)}, while ${this.sizesOf(successor)}${ending}`,
        remedy: "sync the output before you remove its input; if the removed file is only obsolete, give --check",
      };
    if (reference.published?.has(path) && now.has(path))
      return {
        text: `${this.sizesOf(path)}${ending}`,
        remedy:
          "write and sync the temporary file beside its target, and rename it only if each step has succeeded; if these contents are right too, give --check",
      };
    const isShorter = (now.get(path)?.sizeBytes ?? 0) < (old.get(path)?.sizeBytes ?? 0);
    const remedies = [
      "write a temporary file beside this one, sync it, and rename it over the old one",
      ...(isShorter
        ? []
        : ["if the program can repair this file, give --check a command that repairs and verifies it"]),
      ...(this.kindOf(path).isOutside ? ["if it is only a cache, give it to --ignore"] : []),
    ];
    return { text: `${this.sizesOf(path)}${ending}`, remedy: remedies.join("; ") };
  }

  /** For example "a.js has 0 bytes (old: 20 bytes, new: 24 bytes)". */
  sizesOf(path: string): string {
    const { old, reference, now } = this.#files;
    const [before, wanted, present] = [old.get(path), reference.files.get(path), now.get(path)];
    if (this.isExposed(path) || (this.isTooOpen(path) && this.isNew(path)))
      return `${printable(path)} has the mode ${modeOf(present)} (old: ${modeOf(before)}, new: ${modeOf(wanted)})`;
    const isWrong =
      present?.hash !== wanted?.hash && [before, wanted].some((it) => it?.sizeBytes === present?.sizeBytes);
    const contents = present?.hash === before?.hash ? " with the old contents" : isWrong ? " with wrong contents" : "";
    const state = present === undefined ? "is missing" : `has ${bytesOf(present)}${contents}`;
    return `${printable(path)} ${state} (old: ${before ? bytesOf(before) : "no file"}, new: ${wanted ? bytesOf(wanted) : "no file"})`;
  }

  hasBackup(path: string): boolean {
    const { old, reference, now } = this.#files;
    const hash = old.get(path)?.hash;
    const lasts = (name: string): boolean => !now.get(name)?.isVolatile || old.get(path)?.isVolatile === true;
    if (this.#written.some(([name, it]) => lasts(name) && reference.intermediates?.get(path)?.includes(it.hash)))
      return true;
    const hasOld = (files: Versions, name: string): boolean => files.get(name)?.hash === hash;
    // The backup of an earlier command can have the same contents already.
    const renewed = hasOld(reference.files, path)
      ? []
      : [...(reference.overwritten ?? [])].filter((name) => hasOld(reference.files, name));
    const isOfTwin = (backup: string): boolean =>
      !isNamedAfter(backup, path) &&
      [...old.keys()].some((twin) => hasOld(old, twin) && !hasOld(now, twin) && isNamedAfter(backup, twin));
    return [...this.#written.map(([name]) => name), ...renewed].some(
      (name) => lasts(name) && hasOld(now, name) && !isOfTwin(name),
    );
  }

  successorsOf(path: string): string[] {
    const all = this.#files.reference.successors.get(path) ?? [];
    return all.flatMap(({ output, isGuess }) => (isGuess && this.#standard === "proven" ? [] : output));
  }

  #incompleteSuccessorOf(path: string): string | undefined {
    return this.successorsOf(path).find((successor) => !this.isNew(successor));
  }
}

/** Compares a varying file with two runs without faults. A disk error leaves it empty, or ends it with a page or a part. */
function isCutOff(present: Version, [one, other]: readonly [Version, Version]): boolean {
  const lacksParts = one.separators === other.separators && (present.separators ?? 0) < (one.separators ?? 0);
  const isShort = present.sizeBytes < Math.min(one.sizeBytes, other.sizeBytes);
  return isShort && (lacksParts || present.sizeBytes % pageBytes === 0);
}
