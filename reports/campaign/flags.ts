/*
 * The flags that several commands have. Each is defined here once, so that it has the same meaning and takes the same
 * values in all of them. A command adds a note with its default, or with what the flag does there in particular.
 */
import { existsSync } from "node:fs";
import { Option } from "commander";
import { repeated, wholeNumber } from "../host/command.ts";
import { UsageError } from "../host/exit-code.ts";
import { marginText } from "../host/time-limit.ts";
import { parseSeeds, type SeedRange } from "./seeds.ts";

export { defaultOut } from "../host/paths.ts";

/** Defines the terms that the options of `sim` and `drill` use. */
export const termsHelp = `
Terms:
  A store file is a TypeScript file that says how to start and call your server; faultline init kv.ts writes one.
  A plan lists the calls and faults of one run. Shrinking removes those that a failure does not need.
  A failure signature is the text that groups similar failures. --verbose shows it after the label "cause".
`;

/** The meaning of `--file-system`, without its default. */
export const fileSystemHelp =
  "what survives a power loss: what ext4 keeps, or only what POSIX promises, which reveals more missing syncs";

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
    meaning: "use several seeds; give a range such as 100..199, or a number of seeds from --seed (or 1) on",
    parse: rangeOf,
  },
  "--search-s": {
    value: "n",
    meaning: `search for failures for n seconds, starting at --seed, or 0 for no search; the whole command, without compiling, takes at most ${marginText} longer`,
    parse: wholeNumber({ min: 0, max: 1_000_000 }),
  },
  "--search-runs": {
    value: "n",
    meaning: "search for failures in this many runs, starting at --seed; the runs are the same on every machine",
    parse: wholeNumber({ min: 1, max: 1_000_000_000 }),
  },
  "--keep-going": { meaning: "continue after a failure, and explain one run for each failure signature" },
  "--no-keep-going": { meaning: "end at the first failure that is not accepted" },
  "--from": {
    value: "file",
    meaning: "run the scenario that this .ts or .js file exports; may be repeated",
    parse: repeated,
  },
  "--jobs": { value: "n", meaning: "number of runs at the same time", parse: wholeNumber({ min: 1, max: 1_024 }) },
  "--shard": {
    value: "i/n",
    meaning: "run only the seeds of shard i of n (default: from the variables of the CI runner)",
  },
  "--known": { value: "dir", meaning: "directory of failures that must be repaired, each with its smallest plan" },
  "--excuse": {
    value: "dir",
    meaning: "directory of failure signatures that do not fail the command, each with its smallest plan",
  },
  "--accepted": {
    value: "dir",
    meaning:
      "directory of failure signatures that do not fail the command; it is only read, so a new signature fails every attempt until you accept it",
    conflicts: "excuse",
  },
  "--shrink-s": {
    value: "n",
    meaning: "seconds for shrinking failed runs, or 0 to turn shrinking off",
    parse: wholeNumber({ min: 0, max: 86_400 }),
  },
  "--shrink-runs": {
    value: "n",
    meaning: "shrink each failure in at most this many runs, which gives the same result on every machine",
    parse: wholeNumber({ min: 0, max: 1_000_000_000 }),
  },
  "--no-shrink": { meaning: "explain failed runs without shrinking them", conflicts: ["shrinkS", "shrinkRuns"] },
  "--build": {
    value: "which",
    meaning:
      '"current" uses the store file and the Go code as they are now (default); "recorded" takes those of the original run from the cache',
    conflicts: "target",
    parse: buildOf,
  },
  "--verify": { meaning: "test determinism: run each plan twice, and fail at the first event that differs" },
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
  "--verbose": { meaning: "also print the full account: each check, call, fault, signature and gap" },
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
  { name: "faultline", pattern: /^faultline$/, help: "faultline" },
  {
    name: "member",
    pattern: /^faultline-native$/,
    help: "faultline-native (Faultline's whole member, not only its core)",
    elsewhere: "On real processes, that member is --target faultline",
  },
  {
    name: "binary",
    pattern: /^etcd$/,
    help: "etcd (the binary in FAULTLINE_ETCD, else the first one in PATH)",
    elsewhere: "An installed etcd runs in faultline sim and drill",
  },
  {
    name: "build",
    pattern: /^etcd@/,
    help: "etcd@RELEASE (a stock etcd such as etcd@3.7.5, etcd@3.5.17,3.6.0 or etcd@PATH of a checkout)",
    elsewhere: "Only the program faultline compiles etcd, as in faultline etcd --members 3",
  },
  {
    name: "command",
    pattern: /^command:/,
    help: "command:TEMPLATE (another server)",
    elsewhere: "Only faultline drill starts other servers",
  },
  {
    name: "nodes",
    pattern: /^nodes:/,
    help: "nodes:FILE (your own nodes)",
    elsewhere: "Only faultline drill works on your own nodes",
  },
  {
    name: "store",
    pattern:
      /^(?:nats(?:@[^:]*)?|zookeeper|consul|redis|redis-sentinel|postgres|(?:(?!:\w+=).)+?\.[cm]?[jt]s)(?::\D.*)?$/,
    help: "zookeeper, consul, redis, redis-sentinel, postgres, nats@RELEASE, FILE.ts (the server of a store file)",
    elsewhere: "Only faultline sim and drill test other stores",
  },
  {
    name: "folder",
    pattern: { test: (text: string) => /^[^:]*\/|\.ya?ml$/.test(text) || existsSync(text.replace(/:\D.*/s, "")) },
    help: "./FOLDER (your own test commands, with an optional Procfile or, in the simulator, a compose file)",
    elsewhere: "Only faultline sim and drill run a folder of test commands",
  },
  { name: "endpoints", pattern: /^/, help: "host:port,host:port (a running cluster)" },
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

/** `--target`. It refuses the other forms, and names the command that takes them. */
export function targetFlag(accepted: readonly TargetForm[], note?: string): Option {
  const helps = targetForms.filter(({ name }) => accepted.includes(name)).map(({ help }) => help);
  const forms = `${helps.slice(0, -1).join(", ")} or ${helps.at(-1)}`;
  return new Option("--target <target>", withNote(`the server to run: ${forms}`, note)).argParser((text) => {
    const form = formOf(text);
    if (form === undefined || accepted.includes(form.name)) return text;
    const elsewhere = "elsewhere" in form ? `. ${form.elsewhere}` : "";
    throw new UsageError(`--target ${text}: this command takes ${forms}${elsewhere}`);
  });
}
