/*
 * The flags that several commands have. Each is defined here once, so that it has the same meaning and takes the same
 * values in all of them. A command adds a note with its default, or with what the flag does there in particular. The
 * short help shows a meaning up to its first semicolon.
 */
import { existsSync } from "node:fs";
import { Option } from "commander";
import { repeated, wholeNumber } from "../host/command.ts";
import { UsageError } from "../host/exit-code.ts";
import { marginText } from "../host/time-limit.ts";
import { parseSeeds, type SeedRange } from "./seeds.ts";

export { defaultOut } from "../host/paths.ts";

/** Defines the terms that the options of `sim` and `drill` use. */
export const termsHelp = [
  ["store file", "a TypeScript file that says how to start and call your server; faultline init kv.ts writes one"],
  ["plan", "the calls and faults of one run"],
  ["shrinking", "removes the calls and faults that a failure does not need"],
  ["failure signature", "the text that groups similar failures; --verbose always shows it"],
] as const;

/** The meaning of `--file-system`, without its default. */
export const fileSystemHelp =
  "what survives a power loss, ext4 or posix; posix keeps only what POSIX promises, which reveals more missing syncs";

interface SharedFlag {
  /** The name of its value in the help. Absent: it takes none. */
  readonly value?: string;
  readonly meaning: string;
  /** The fields of the flags that must not be given too. */
  readonly conflicts?: string | string[];
  /** Commander passes the result for the previous occurrence too. Absent: the value stays a text. */
  parse?(text: string, earlier: unknown): unknown;
}

const rows = {
  "--seed": {
    value: "n",
    meaning: "the seed from which a run is generated",
    parse: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
  },
  "--seeds": {
    value: "count|range",
    meaning: "use several seeds, such as 100 or 100..199; a count begins at --seed, or at 1",
    parse: rangeOf,
  },
  "--search-s": {
    value: "n",
    meaning: `search for failures for n seconds; it starts at --seed, and 0 turns it off; the whole command, without compiling, takes at most ${marginText} longer`,
    parse: wholeNumber({ min: 0, max: 1_000_000 }),
  },
  "--search-runs": {
    value: "n",
    meaning: "search for failures in n runs; they start at --seed, and are the same on every machine",
    parse: wholeNumber({ min: 1, max: 1_000_000_000 }),
  },
  "--keep-going": { meaning: "continue after a failure; one run of each failure signature is explained" },
  "--no-keep-going": { meaning: "end at the first failure that is not accepted" },
  "--from": {
    value: "file",
    meaning: "run the scenario that this .ts or .js file exports; may be repeated",
    parse: repeated,
  },
  "--jobs": { value: "n", meaning: "number of runs at the same time", parse: wholeNumber({ min: 1, max: 1_024 }) },
  "--shard": {
    value: "i/n",
    meaning:
      "run shard i of n, for faultline merge; without this option, the variables of the CI runner choose the shard",
  },
  "--known": { value: "dir", meaning: "keep failures here until they are repaired; each has its smallest plan" },
  "--excuse": {
    value: "dir",
    meaning: "let the failures in this directory pass; each has its smallest plan",
  },
  "--accepted": {
    value: "dir",
    meaning:
      "let the failures in this directory pass; it is only read, so a new failure signature fails every attempt until you accept it",
    conflicts: "excuse",
  },
  "--shrink-s": {
    value: "n",
    meaning: "seconds for shrinking failed runs; 0 turns shrinking off",
    parse: wholeNumber({ min: 0, max: 86_400 }),
  },
  "--shrink-runs": {
    value: "n",
    meaning: "shrink each failure in at most n runs; the result is then the same on every machine",
    parse: wholeNumber({ min: 0, max: 1_000_000_000 }),
  },
  "--no-shrink": {
    meaning: "explain a failure without looking for a smaller run",
    conflicts: ["shrinkS", "shrinkRuns"],
  },
  "--build": {
    value: "which",
    meaning:
      'run the "current" or the "recorded" code; the first uses the store file and the Go code as they are now, and the second takes those of the original run from the cache (default: current)',
    conflicts: "target",
    parse: buildOf,
  },
  "--verify": { meaning: "test determinism by making each run twice; the first event that differs is a failure" },
  "--without-invariants": {
    meaning: "check only what clients observe and whether members crash, not the members' internal state",
  },
  "--tls": { meaning: "use TLS on every port, with new certificates" },
  "--member-flag": {
    value: "flag",
    meaning: "give each member of etcd or Faultline this flag, as --member-flag=--name=value; may be repeated",
    parse: repeated,
  },
  "--out": { value: "dir", meaning: "directory for reports" },
  "--verbose": {
    meaning: "also print each check, call and fault; this includes failure signatures, and all that is untested",
  },
  "--json": { meaning: "print JSON to standard output" },
} satisfies { readonly [flag: string]: SharedFlag };

export const sharedFlags: { readonly [Name in keyof typeof rows]: SharedFlag } = rows;

/** @param note follows the meaning in the help */
export function flag(name: keyof typeof rows, note?: string): Option {
  const { value, meaning, parse, conflicts = [] } = sharedFlags[name];
  const option = new Option(value === undefined ? name : `${name} <${value}>`, withNote(meaning, note));
  option.conflicts(conflicts);
  return parse === undefined ? option : option.argParser(parse);
}

/** For a command line without a search. @throws UsageError if it says when a search ends */
export function refuseKeepGoing({ keepGoing }: { readonly keepGoing?: boolean }): void {
  if (keepGoing === undefined) return;
  throw new UsageError(`--${keepGoing ? "" : "no-"}keep-going applies to a search: add --search-s, or leave it out`);
}

/** Turns `--no-shrink` into `--shrink-s 0`. */
export const applyNoShrink = <Flags extends { readonly shrink?: boolean; readonly shrinkS?: number }>(
  flags: Flags,
): Flags => (flags.shrink === false ? { ...flags, shrinkS: 0 } : flags);

const withNote = (text: string, note: string | undefined): string =>
  note === undefined ? text : `${text}${note.startsWith("(") ? "" : ";"} ${note}`;

function buildOf(text: string): string {
  if (text !== "current" && text !== "recorded") throw new UsageError(`--build ${text}: give current or recorded`);
  return text;
}

function rangeOf(text: string): SeedRange {
  const range = parseSeeds(text);
  if (range === undefined) throw new UsageError(`--seeds ${text}: give a count like 2000 or a range like 100..199`);
  return range;
}

/** The forms of `--target`. A text has the first form whose pattern it matches. */
const targetForms = [
  { name: "faultline", pattern: /^faultline$/, help: [["faultline", "Faultline's own etcd-compatible store"]] },
  {
    name: "member",
    pattern: /^faultline-native$/,
    help: [["faultline-native", "the whole member of that store, not only its core"]],
    elsewhere: "On real processes, that member is --target faultline",
  },
  {
    name: "binary",
    pattern: /^etcd$/,
    help: [["etcd", "the etcd in FAULTLINE_ETCD, or else the first one in PATH"]],
    elsewhere: "An installed etcd runs in faultline sim and drill",
  },
  {
    name: "build",
    pattern: /^etcd@/,
    help: [
      [
        "etcd@RELEASE",
        "a stock etcd, such as etcd@3.7.5; etcd@3.5.17,3.6.0 names two releases, and etcd@PATH a checkout",
      ],
    ],
    elsewhere: "Only the program faultline compiles etcd, as in faultline etcd --members 3",
  },
  {
    name: "command",
    pattern: /^command:/,
    help: [["command:TEMPLATE", "another server, with the command that starts it"]],
    elsewhere: "Only faultline drill starts other servers",
  },
  {
    name: "nodes",
    pattern: /^nodes:/,
    help: [["nodes:FILE", "your own nodes; faultline init --nodes writes such a file"]],
    elsewhere: "Only faultline drill works on your own nodes",
  },
  {
    name: "store",
    pattern:
      /^(?:nats(?:@[^:]*)?|zookeeper|consul|redis|redis-sentinel|postgres|(?:(?!:\w+=).)+?\.[cm]?[jt]s)(?::\D.*)?$/,
    help: [
      ["NAME", "zookeeper, consul, redis, redis-sentinel, postgres or nats@RELEASE"],
      ["FILE.ts", "your server (faultline init kv.ts writes such a store file)"],
    ],
    elsewhere: "Only faultline sim and drill test other stores",
  },
  {
    name: "folder",
    pattern: { test: (text: string) => /^[^:]*\/|\.ya?ml$/.test(text) || existsSync(text.replace(/:\D.*/s, "")) },
    help: [
      [
        "./FOLDER",
        "your test commands, and the services that they use; a Procfile starts those, or in the simulator also a compose file",
      ],
    ],
    elsewhere: "Only faultline sim and drill run a folder of test commands",
  },
  { name: "endpoints", pattern: /^/, help: [["HOST:PORT,…", "a running cluster"]] },
] as const;

type TargetForm = (typeof targetForms)[number]["name"];

/** Whether the target names releases or checkouts of etcd, which Faultline compiles. */
export const namesEtcdBuild = (text: string): boolean => formOf(text)?.name === "build";

/** Whether the target is meant as a folder of test commands. */
export const namesFolder = (text: string): boolean => formOf(text)?.name === "folder";

const formOf = (text: string) => targetForms.find(({ pattern }) => pattern.test(text));

/** What the simulator runs, what every starter of local processes runs, and what a drill runs. */
export const simulatedTargets: readonly TargetForm[] = ["faultline", "member", "binary", "build", "store", "folder"];
export const localTargets: readonly TargetForm[] = ["faultline", "binary", "build"];
export const drilledTargets: readonly TargetForm[] = [
  ...localTargets,
  "command",
  "nodes",
  "store",
  "folder",
  "endpoints",
];

/** The forms of `--target` with their meanings, for a section of the help. */
export const targetsHelp = (accepted: readonly TargetForm[]): (readonly [string, string])[] =>
  targetForms.filter(({ name }) => accepted.includes(name)).flatMap<readonly [string, string]>(({ help }) => help);

/** `--target`. It refuses the other forms, and names the command that takes them. */
export function targetFlag(accepted: readonly TargetForm[], note?: string): Option {
  const terms = targetsHelp(accepted).map(([term, meaning]) =>
    term === "NAME" ? meaning.replace(" or ", ", ") : term,
  );
  const forms = `${terms.slice(0, -1).join(", ")} or ${terms.at(-1)}`;
  return new Option("--target <target>", withNote(`the target to run; give ${forms}`, note)).argParser((text) => {
    const form = formOf(text);
    if (form === undefined || accepted.includes(form.name)) return text;
    const elsewhere = "elsewhere" in form ? `. ${form.elsewhere}` : "";
    throw new UsageError(`--target ${text}: this command takes ${forms}${elsewhere}`);
  });
}
