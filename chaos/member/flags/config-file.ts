/*
 * Reads etcd's configuration file (YAML or JSON) and returns flags as on the command line. Keys are flag names, except
 * for a few sections. An unknown key causes a warning; a value of the wrong type is an error that names key and line.
 */

import { createRequire } from "node:module";
import type * as Yaml from "yaml";
import { unreachable } from "../../../core/index.ts";
import type { DecodedText } from "../../../core/wire/text-file.ts";
import { readText } from "../../client/text-file.ts";
import { nestingProblem } from "../../client/yaml-limits.ts";
import { durationMs } from "./durations.ts";
import { refuse } from "./flag-error.ts";
import { formProblem, type Given, goneWarning } from "./flag-sources.ts";
import { type FlagName, flagTable, formerFlags, goneFlags, isFlagName } from "./flag-table.ts";

/** Loaded on demand: the module is large, and most members have no configuration file. */
const yaml = (): typeof Yaml => createRequire(import.meta.url)("yaml");

export interface FileRead {
  readonly given: Given;
  readonly warnings: readonly string[];
  /** The keys that are unknown or in the wrong place. Each also has a warning. */
  readonly ignored: readonly IgnoredKey[];
}

interface IgnoredKey {
  /** The file and the line. */
  readonly place: string;
  readonly key: string;
  readonly why: string;
}

/** @throws FlagError that names the file, the line and the key */
export function readConfigFile(path: string): FileRead {
  let decoded: DecodedText;
  try {
    decoded = readText(path);
  } catch (error) {
    const missing = (error as NodeJS.ErrnoException).code === "ENOENT";
    return refuse(`open ${path}: ${missing ? "no such file or directory" : (error as Error).message}`);
  }
  return decoded.ok ? configOf(decoded.text, path) : refuse(decoded.error);
}

/**
 * Like `readConfigFile`, for a text.
 *
 * @param path for messages
 */
export function configOf(text: string, path: string): FileRead {
  const tooDeep = nestingProblem(yaml(), { path, text });
  if (tooDeep !== undefined) refuse(tooDeep);
  const lines = new (yaml().LineCounter)();
  const document = yaml().parseDocument(text, { lineCounter: lines, prettyErrors: false });
  const [broken] = document.errors;
  if (broken !== undefined) refuse(`${path}:${lines.linePos(broken.pos[0]).line}: ${broken.message}`);
  const reader = new FileReader(path, lines);
  const { contents } = document;
  if (yaml().isMap(contents)) reader.readTop(contents);
  else if (!(contents === null || (yaml().isScalar(contents) && contents.value === null))) {
    refuse(`${path}:1: a configuration file must be a map`);
  }
  return reader;
}

/** Sections of the file, with the flag for each key. */
const sections: { readonly [section: string]: { readonly [key: string]: FlagName | "no effect" } } = {
  "client-transport-security": {
    "cert-file": "cert-file",
    "key-file": "key-file",
    "client-cert-file": "client-cert-file",
    "client-key-file": "client-key-file",
    "client-cert-auth": "client-cert-auth",
    "trusted-ca-file": "trusted-ca-file",
    // The name in release 3.3.
    "ca-file": "trusted-ca-file",
    "auto-tls": "auto-tls",
    "allowed-hostname": "client-cert-allowed-hostname",
    // Client addresses are never compared with certificates, so this has no effect.
    "skip-client-san-verification": "no effect",
  },
  "peer-transport-security": {
    "cert-file": "peer-cert-file",
    "key-file": "peer-key-file",
    "client-cert-file": "peer-client-cert-file",
    "client-key-file": "peer-client-key-file",
    "client-cert-auth": "peer-client-cert-auth",
    "trusted-ca-file": "peer-trusted-ca-file",
    "ca-file": "peer-trusted-ca-file",
    "auto-tls": "peer-auto-tls",
    "allowed-cn": "peer-cert-allowed-cn",
    "allowed-hostname": "peer-cert-allowed-hostname",
    "skip-client-san-verification": "peer-skip-client-san-verification",
  },
  "socket-options": { "reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address" },
  "discovery-config": Object.fromEntries(
    Object.keys(flagTable)
      .filter(isFlagName)
      .filter((name) => name.startsWith("discovery-"))
      .map((name) => [name.slice("discovery-".length), name]),
  ),
};

/** Flags that are only allowed inside their section. */
const sectionOf: ReadonlyMap<string, string> = new Map(
  Object.entries(sections)
    .filter(([section]) => section !== "discovery-config")
    .flatMap(([section, keys]) => Object.values(keys).map((flag): [string, string] => [flag, section])),
);

/** Flags that are lists in the file too. All others are one string with commas. */
const listedFlags: readonly string[] = [
  "log-outputs",
  "cipher-suites",
  "client-cert-allowed-hostname",
  "peer-cert-allowed-cn",
  "peer-cert-allowed-hostname",
];

class FileReader implements FileRead {
  readonly given: Given = new Map();
  readonly warnings: string[] = [];
  readonly ignored: IgnoredKey[] = [];
  readonly #path: string;
  readonly #lines: Yaml.LineCounter;

  constructor(path: string, lines: Yaml.LineCounter) {
    this.#path = path;
    this.#lines = lines;
  }

  readTop(map: Yaml.YAMLMap): void {
    for (const pair of map.items) {
      const key = keyOf(pair);
      const section = sections[key];
      const place = this.#placeOf(pair);
      const name = formerFlags[key] ?? key;
      if (section !== undefined) this.#readSection(key, section, pair);
      else if (sectionOf.has(name)) {
        this.#ignore({ place, key, why: `it belongs to section ${sectionOf.get(name)}` });
      } else if (Object.hasOwn(goneFlags, key)) {
        if (!isNull(pair.value)) this.warnings.push(`${place}: ${goneWarning(key, scalarText(pair.value))}`);
      } else if (!isFlagName(name) || name === "config-file") {
        this.#ignore({ place, key, why: "unknown key" });
      } else this.#take(name, key, pair);
    }
  }

  #readSection(section: string, keys: { readonly [key: string]: FlagName | "no effect" }, pair: Yaml.Pair): void {
    if (isNull(pair.value)) return;
    if (!yaml().isMap(pair.value)) {
      refuse(`${this.#placeOf(pair)}: "${section}" must be a map, not ${described(pair.value)}`);
      return;
    }
    for (const inner of pair.value.items) {
      const key = keyOf(inner);
      const name = Object.hasOwn(keys, key) ? keys[key] : undefined;
      if (name === undefined) {
        this.#ignore({ place: this.#placeOf(inner), key: `${section}.${key}`, why: "unknown key" });
      } else if (name !== "no effect") this.#take(name, `${section}.${key}`, inner);
    }
  }

  #ignore(ignored: IgnoredKey): void {
    this.ignored.push(ignored);
    this.warnings.push(`${ignored.place}: "${ignored.key}" is ignored: ${ignored.why}`);
  }

  #take(name: FlagName, key: string, pair: Yaml.Pair): void {
    if (isNull(pair.value)) return;
    const text = this.#textOf(name, pair);
    const wrong = (what: string): never => refuse(`${this.#placeOf(pair)}: "${key}" ${what}`);
    if (typeof text !== "string") wrong(text.problem);
    else {
      if (this.given.has(name)) wrong(`is given twice: it is another name of --${name}`);
      const isState = name === "initial-cluster-state";
      if (isState && text !== "new" && text !== "existing") wrong(`is wrong: unexpected clusterState "${text}"`);
      const problem = formProblem(name, text);
      if (problem !== undefined) wrong(`has the value "${text}": ${problem}`);
      this.given.set(name, text);
    }
  }

  /** Converts a value to the form of the command line. */
  #textOf(name: FlagName, { value: node }: Yaml.Pair): string | { readonly problem: string } {
    const value: unknown = yaml().isScalar(node) ? node.value : undefined;
    const must = (what: string): { readonly problem: string } => ({
      problem: `must be ${what}, not ${described(node)}`,
    });
    switch (flagTable[name].kind) {
      case "switch":
        return typeof value === "boolean" ? String(value) : must("true or false");
      case "whole":
        return Number.isSafeInteger(value) ? String(value) : must("an integer");
      case "duration":
        // Nanoseconds; etcd accepts nothing else here.
        if (Number.isSafeInteger(value)) return `${value}ns`;
        return typeof value === "string" && durationMs(value) !== undefined
          ? value
          : must("an integer number of nanoseconds or a duration such as 10s");
      case "list":
        if (yaml().isSeq(node) && listedFlags.includes(name)) {
          const items = node.items.map((item) => (yaml().isScalar(item) ? item.value : undefined));
          return items.every((item) => typeof item === "string") ? items.join(",") : must("a list of strings");
        }
        return typeof value === "string" ? value : must("one string with comma-separated items");
      case "text":
        return typeof value === "string" ? value : must("a string (use quotes)");
      default:
        return unreachable(flagTable[name].kind);
    }
  }

  #placeOf({ key }: Yaml.Pair): string {
    const range = yaml().isScalar(key) ? key.range : undefined;
    return `${this.#path}:${range === undefined || range === null ? 1 : this.#lines.linePos(range[0]).line}`;
  }
}

/** A boolean `off` of YAML 1.1 may be written without quotes. */
const scalarText = (node: unknown): string => {
  const value: unknown = yaml().isScalar(node) ? node.value : undefined;
  return value === false ? "off" : String(value);
};
const keyOf = ({ key }: Yaml.Pair): string => (yaml().isScalar(key) ? String(key.value) : "");
const isNull = (node: unknown): boolean => node === null || (yaml().isScalar(node) && node.value === null);

function described(node: unknown): string {
  if (yaml().isSeq(node)) return "a list";
  if (yaml().isMap(node)) return "a map";
  const value: unknown = yaml().isScalar(node) ? node.value : node;
  return typeof value === "string" ? `the string "${value}"` : `${typeof value} ${String(value)}`;
}
