/*
 * Reads etcd's configuration file (YAML or JSON) and returns flags as on the command line. Keys are flag names, except
 * for a few sections. A value of the wrong type is an error that names key and line. An unknown key causes a warning,
 * but an error in a section about TLS, where the member would serve with less protection than the file asks for.
 */

import { createRequire } from "node:module";
import type * as Yaml from "yaml";
import { messageOf } from "../../../core/text.ts";
import type { DecodedText } from "../../../core/wire/text-file.ts";
import { readText } from "../../client/text-file.ts";
import { nestingProblem } from "../../client/yaml-limits.ts";
import { described, flagTextOf } from "./config-values.ts";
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
  const lineCounter = new (yaml().LineCounter)();
  // With this schema, each scalar but null stays a text. config-values.ts reads it by the kind of its flag.
  const options = { schema: "failsafe", customTags: ["null" as const], merge: true, lineCounter, prettyErrors: false };
  const document = yaml().parseDocument(text, options);
  const placeAt = (offset: number): string => `${path}:${lineCounter.linePos(offset).line}`;
  // The library quotes the source after a colon, and takes a password that begins with `*` or `|` for syntax.
  const shown = (message: string): string => (text.includes("password") ? message.replace(/: .*/s, "") : message);
  const [broken] = document.errors;
  if (broken !== undefined) refuse(`${placeAt(broken.pos[0])}: ${shown(broken.message)}`);
  let content: unknown;
  try {
    content = document.toJS({ mapAsMap: true });
  } catch (error) {
    refuse(`${path}: ${shown(messageOf(error))}`);
  }
  const reader = new FileReader((keys) => placeAt(offsetOf(document.contents, keys) ?? 0));
  if (content instanceof Map) reader.readTop(content);
  else if (content !== null) refuse(`${path}:1: a configuration file must be a map`);
  return reader;
}

/** For messages: where the last of these nested keys stands. For one that an alias brings, the key around it. */
function offsetOf(node: unknown, [key, ...inner]: readonly string[]): number | undefined {
  const { isMap, isScalar } = yaml();
  for (const pair of isMap(node) ? node.items : []) {
    if (isScalar(pair.key) && pair.key.value === key) return offsetOf(pair.value, inner) ?? pair.key.range?.[0];
  }
  return undefined;
}

type Section = { readonly [key: string]: FlagName | "no effect" };

/** Sections of the file, with the flag for each key. */
const sections: { readonly [section: string]: Section } = {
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

const isAboutTls = (section: string): boolean => section !== "socket-options";

class FileReader implements FileRead {
  readonly given: Given = new Map();
  readonly warnings: string[] = [];
  readonly ignored: IgnoredKey[] = [];
  readonly #placeOf: (keys: readonly string[]) => string;

  constructor(placeOf: (keys: readonly string[]) => string) {
    this.#placeOf = placeOf;
  }

  readTop(map: ReadonlyMap<unknown, unknown>): void {
    for (const [written, value] of map) {
      const key = String(written);
      const section = Object.hasOwn(sections, key) ? sections[key] : undefined;
      const name = (Object.hasOwn(formerFlags, key) ? formerFlags[key] : undefined) ?? key;
      const home = sectionOf.get(name);
      if (section !== undefined) this.#readSection(key, section, value);
      else if (home !== undefined) {
        if (value !== null && isAboutTls(home)) {
          const inner = Object.entries(sections[home] ?? {}).find(([, flag]) => flag === name)?.[0];
          const renamed = inner === key ? "" : `, as "${inner}"`;
          this.#refuse([key], `has no effect here; move it into the section ${home}${renamed}`);
        }
        this.#ignore([key], `it belongs to section ${home}`);
      } else if (Object.hasOwn(goneFlags, key)) {
        // A tool that writes YAML 1.1 turns `proxy: off` into false.
        const text = value === "false" ? "off" : String(value);
        if (value !== null) this.warnings.push(`${this.#placeOf([key])}: ${goneWarning(key, text)}`);
      } else if (!isFlagName(name) || name === "config-file") this.#ignore([key], "unknown key");
      else this.#take(name, [key], value);
    }
  }

  #readSection(section: string, flags: Section, map: unknown): void {
    if (map === null) return;
    if (!(map instanceof Map)) this.#refuse([section], `must be a map, not ${described(map)}`);
    for (const [written, value] of map) {
      const key = String(written);
      const name = Object.hasOwn(flags, key) ? flags[key] : undefined;
      if (name === "no effect") continue;
      if (name !== undefined) this.#take(name, [section, key], value);
      else if (isAboutTls(section)) {
        this.#refuse([section, key], `is unknown; remove it, or use one of: ${Object.keys(flags).join(", ")}`);
      } else this.#ignore([section, key], "unknown key");
    }
  }

  #ignore(keys: readonly string[], why: string): void {
    const [place, key] = [this.#placeOf(keys), keys.join(".")];
    this.ignored.push({ place, key, why });
    this.warnings.push(`${place}: "${key}" is ignored: ${why}`);
  }

  #refuse(keys: readonly string[], what: string): never {
    return refuse(`${this.#placeOf(keys)}: "${keys.join(".")}" ${what}`);
  }

  #take(name: FlagName, keys: readonly string[], value: unknown): void {
    if (value === null) return;
    const text = flagTextOf(name, value);
    if (typeof text !== "string") this.#refuse(keys, text.problem);
    if (this.given.has(name)) this.#refuse(keys, `is given twice: it is another name of --${name}`);
    if (name === "initial-cluster-state" && text !== "new" && text !== "existing") {
      this.#refuse(keys, `is wrong: unexpected clusterState "${text}"`);
    }
    const problem = formProblem(name, text);
    if (problem !== undefined) this.#refuse(keys, `has the value "${text}": ${problem}`);
    this.given.set(name, text);
  }
}
