/*
 * Writes commands that a user can paste into a new shell, in the same directory.
 */

import { basename, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { shellWord } from "../../core/text.ts";
import type { Variables } from "../../scenarios/history/tested.ts";
import { shellWordWithoutSecrets } from "./secrets.ts";

/** Every shell has these, with values that fit its own machine. */
const ofEveryShell = ["PATH", "HOME", "PWD", "USER", "TMPDIR", "SHELL"];
/** Reports are published, so they never hold the values of these. */
const secretName = /PASS|SECRET|TOKEN|KEY|CREDENTIAL|AUTH|_PWD?$|^ETCDCTL_USER$/i;
/** A password inside a value: `postgres://app:pw@db`, `app:pw@tcp(db)/kine`, `host=db password=pw`. */
const secretValue = /:.*@|(?:pass\w*|pwd|secret|token|key)\s*[=:]/is;

/**
 * The command that runs Faultline with these arguments. It also sets the variables that an argument mentions, as in
 * `command:$SERVER`, because a shell of Faultline expands them later.
 */
export function faultlineLine(args: readonly string[], environment: Variables = {}): string {
  const words = [...(needsNpx() ? ["npx"] : []), "faultline", ...args];
  return `${assignments({ ...mentionedVariables(args), ...environment })}${words.map(shellWordWithoutSecrets).join(" ")}`;
}

/** The plan in a command of {@link faultlineLine}, as one word of `shellWord`. */
const planWord = /(?<=faultline (?:replay|drill --plan) )(?:'[^']*'|\\'|[^\s'])+/;

/** A repeat command for a run directory that was moved to this path, and has kept its name. */
export const withRunDirectory = (line: string, directory: string): string =>
  line.replace(planWord, (word) => {
    const parts = word.replace(/'([^']*)'|\\(')/g, "$1$2").split(sep);
    const position = parts.lastIndexOf(basename(directory));
    return position < 0 ? word : shellWord(join(directory, ...parts.slice(position + 1)));
  });

/** The flags that select how the simulator checks a run. */
export const flagsOfMode = ({
  verify,
  invariants,
}: {
  readonly verify: boolean;
  readonly invariants: boolean;
}): string[] => [...(verify ? ["--verify"] : []), ...(invariants ? [] : ["--without-invariants"])];

/** `NAME=value ` for each variable. The shell takes a secret from its own environment, or says that it is missing. */
export const assignments = (variables: Variables = {}): string =>
  Object.entries(variables)
    .map(([name, value]) => `${name}=${isSecret(name, value) ? `"\${${name}?}"` : shellWordWithoutSecrets(value)} `)
    .join("");

const isSecret = (name: string, value: string): boolean => secretName.test(name) || secretValue.test(value);

function mentionedVariables(args: readonly string[]): Variables {
  const names = args.flatMap((word) => word.match(/(?<=\$\{?)[A-Za-z_]\w*/g) ?? []);
  return Object.fromEntries(
    names.flatMap((name) => {
      const value = process.env[name];
      return value === undefined || ofEveryShell.includes(name) ? [] : [[name, value]];
    }),
  );
}

/** A package that npx fetched, or that belongs to the current project, is not in the PATH of a new shell. */
function needsNpx(): boolean {
  if (/^["']?faultline["']?$/.test(process.env["npm_lifecycle_script"] ?? "")) return true;
  const [project, inside] = fileURLToPath(import.meta.url).split(`${sep}node_modules${sep}`);
  return inside !== undefined && `${process.cwd()}${sep}`.startsWith(`${project}${sep}`);
}
