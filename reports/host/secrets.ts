/*
 * The secrets of this command, and their one mask. Each reader of a user's input tells its secrets to this file.
 *
 * The mask applies at three borders: to the result of a run, to the logs of real processes, and to the
 * terminal. A text that Faultline or a shell reads again, such as the target of a plan, gets a variable in place of ***.
 */
import { existsSync } from "node:fs";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import { shellWord } from "../../core/text.ts";
import { targetSetting } from "../../scenarios/secrets/command-values.ts";
import { lengthBeforeSecret, type Mask, maskOf, maskOfValues, withMask } from "../../scenarios/secrets/mask.ts";
import {
  isDistinct,
  isPasswordName,
  type NamedValue,
  plainLengthMin,
  secretsOfGiven,
  secretsOfShell,
} from "../../scenarios/secrets/secrets.ts";
import { UsageError } from "./exit-code.ts";

const prefix = "FAULTLINE_SECRET_";
const reference = /\$\{(FAULTLINE_SECRET_\w+)\??\}/g;

/** All bundles of a thread share them, and a new thread gets a copy. */
export interface Secrets {
  /** What the mask hides. If a value has several names, the last one counts. */
  readonly hidden: readonly NamedValue[];
  /** The variables FAULTLINE_SECRET_* of the environment, and those that this command has chosen. */
  readonly variables: { readonly [name: string]: string };
}

const key = "faultline secrets";

export function knownSecrets(): Secrets {
  return (getEnvironmentData(key) as Secrets | undefined) ?? beginSecrets();
}

/** Forgets those of an earlier command. @param secrets of another thread. Default: those of the environment */
export function beginSecrets(secrets: Secrets = secretsOfEnvironment()): Secrets {
  setEnvironmentData(key, secrets);
  return secrets;
}

function secretsOfEnvironment(): Secrets {
  const all = Object.entries(process.env).map(([name, value = ""]) => [name, value] as const);
  const own = all.filter(([name, value]) => name.startsWith(prefix) && value !== "");
  const declared = own.filter(([, value]) => isDistinct(value) || value.length >= plainLengthMin);
  return { hidden: [...secretsOfShell(all).filter(isNoPath), ...declared], variables: Object.fromEntries(own) };
}

/** A variable such as ETCDCTL_KEY only says where a secret is, and the commands in a report need their paths. */
const isNoPath = ([, value]: NamedValue): boolean => !existsSync(value) && !process.cwd().includes(value);

/** From now on, the mask hides these values. */
export function hideSecrets(secrets: readonly NamedValue[]): void {
  const known = knownSecrets();
  const added = secrets.filter(([name, value]) => !known.hidden.some((it) => it[0] === name && it[1] === value));
  if (added.length > 0) beginSecrets({ ...known, hidden: [...known.hidden, ...added] });
}

/** The same for the secrets among these values, which a user has typed. A shell or `run` fills in `$NAME` and `{name}`. */
export const hideSecretsAmong = (given: readonly NamedValue[]): void =>
  hideSecrets(secretsOfGiven(given).filter((it) => isNoPath(it) && !/\$\{|^\$\w+$|^\{.*\}$/.test(it[1])));

const masks = new WeakMap<
  Secrets["hidden"],
  { readonly whole: Mask; readonly values: Mask; readonly distinct: Mask }
>();

function presentMasks() {
  const { hidden } = knownSecrets();
  return masks.getOrInsertComputed(hidden, () => {
    const values = hidden.map(([, value]) => value);
    return { whole: maskOf(values), values: maskOfValues(values), distinct: maskOfValues(values.filter(isDistinct)) };
  });
}

/** Returns the same function until there is a further secret. */
export const presentMask = (): Mask => presentMasks().whole;

/** Returns a text or a result without secrets. @param names texts that stay, see `withMask` */
export const masked = <Value>(value: Value, names: readonly string[] = []): Value =>
  withMask(value, presentMask(), names);

/** Hides each secret, also one that is a plain word, and leaves headers alone. */
export const maskedValues = (text: string): string => presentMasks().values(text);

/**
 * Returns how many of these bytes of a log the mask can take without dividing a secret.
 *
 * @param isFull they fill their buffer. The result is then at least 1, and ends with a whole line if possible
 */
export function maskableLengthOf(bytes: Buffer, isFull: boolean): number {
  const values = knownSecrets().hidden.map(([, value]) => value);
  const length = (isFull && bytes.lastIndexOf("\n") + 1) || lengthBeforeSecret(bytes.toString("latin1"), values);
  return length || (isFull ? bytes.length : 0);
}

/** Removes the secrets from an error that the library throws, and from its causes. A test runner prints them all. */
export function maskError<Thrown>(error: Thrown): Thrown {
  const seen = new Set<Error>();
  for (let each: unknown = error; each instanceof Error && !seen.has(each); each = each.cause) {
    seen.add(each);
    for (const field of ["message", "stack"]) Reflect.set(each, field, masked(Reflect.get(each, field)));
  }
  return error;
}

/** Prints a line on standard error. The library needs it, because it must not replace the streams of its user. */
export const printMasked = (line: string): void => void process.stderr.write(`${masked(line)}\n`);

/** Hides the secrets in all that this process prints from now on. It leaves headers alone, so that JSON stays valid. */
export function maskTerminal(): void {
  // A plain word can also be the name of a field in JSON.
  for (const [stream, kind] of [
    [process.stdout, "distinct"],
    [process.stderr, "values"],
  ] as const) {
    const { write } = stream;
    stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
      const mask = presentMasks()[kind];
      const shown =
        typeof chunk === "string" ? mask(chunk) : Buffer.from(mask(Buffer.from(chunk).toString("latin1")), "latin1");
      return Reflect.apply(write, stream, [shown, ...rest]);
    };
  }
}

/** Returns the variable that stands for a secret. */
function variableOf([name, value]: NamedValue): string {
  const known = knownSecrets();
  const [same] = Object.entries(known.variables).find(([, own]) => own === value) ?? [];
  if (same !== undefined) return same;
  const first = prefix + name.toUpperCase().replace(/\W/g, "_");
  let variable = first;
  for (let number = 2; variable in known.variables; number++) variable = `${first}_${number}`;
  beginSecrets({ ...known, variables: { ...known.variables, [variable]: value } });
  return variable;
}

/** Cuts a text into pieces, and passes those between the secrets to `plain`. */
function withVariables(text: string, plain: (piece: string) => string, named: (variable: string) => string): string {
  const [secret] = knownSecrets()
    .hidden.filter(([, value]) => text.includes(value))
    .toReversed()
    .toSorted((a, b) => b[1].length - a[1].length);
  if (secret === undefined) return plain(text);
  const pieces = text.split(secret[1]).map((piece) => piece && withVariables(piece, plain, named));
  return pieces.join(named(variableOf(secret)));
}

/** As `shellWord`, but the shell takes each secret from its environment, or says that it is missing. */
export const shellWordWithoutSecrets = (word: string): string =>
  withVariables(word, shellWord, (variable) => `"\${${variable}?}"`);

/** Returns `name=value` with a variable in place of each secret. {@link withSecretValues} reverses that. */
export function settingWithoutSecrets(name: string, value: string): string {
  const named = (variable: string): string => `\${${variable}}`;
  hideSecretsAmong([[name.replaceAll("-", "_"), value]]);
  const text = withVariables(value, String, named);
  // The mask leaves a short password alone, but here its place is known.
  const isPassword = isPasswordName(name) && !/^(?:|yes|no|true|false|on|off|none|\d)$|\$\{/i.test(text);
  return `${name}=${isPassword ? named(variableOf([name, value])) : text}`;
}

/** The same for each setting of a store file or a folder. Names of directories and plans are made from the result. */
export const targetWithoutSecrets = (target: string): string =>
  existsSync(target) ? target : target.replace(targetSetting, (_, name, value) => settingWithoutSecrets(name, value));

/** The variables FAULTLINE_SECRET_* that a text names, with their values. @throws UsageError */
export const secretsNamedIn = (text: string): NamedValue[] =>
  Array.from(text.matchAll(reference), ([, variable = ""]) => [variable, valueOfVariable(variable)]);

/** Fills in the variables FAULTLINE_SECRET_* in settings. @throws UsageError */
export const withSecretValues = (settings: readonly NamedValue[]): NamedValue[] =>
  settings.map(([name, value]) => [name, value.replace(reference, (_, variable) => valueOfVariable(variable))]);

function valueOfVariable(variable: string): string {
  const value = knownSecrets().variables[variable];
  if (value !== undefined) return value;
  throw new UsageError(
    `${variable} is not set; plans and generated folders store only the name of a secret, so run: export ${variable}=VALUE`,
  );
}
