/*
 * Loads a user's compiled package, and gives it the arguments and the variables that Go's own commands would.
 */
import { basename, join } from "node:path";
import { seedVariable } from "../../../scenarios/targets/client/program-failure.ts";
import type { BuiltPackage } from "../compile/build-package.ts";
import { argumentsFor } from "../compile/sources/go-package.ts";
import type { Invocation } from "../wasm/invocation.ts";
import { Program, useBaselineCompiler } from "../wasm/program.ts";

export type Variables = { readonly [name: string]: string | undefined };

/** Go's runtime reads these before the host saves the process. The first two make it collect garbage less often. */
const runtimeDefaults: Variables = { GOGC: "400", GOMEMLIMIT: "400MiB", GODEBUG: undefined, GOTRACEBACK: undefined };
/** They differ between a run and its repeat. */
const volatile = new RegExp(`^(?:${seedVariable}S?|_|SHLVL|OLDPWD|npm_.*|VITEST.*|JEST_.*)$`);

const loaded = new WeakMap<BuiltPackage, Program>();

export function programOf(built: BuiltPackage): Program {
  useBaselineCompiler();
  const settings = Object.entries(runtimeDefaults).flatMap(([name, usual]) => {
    const value = process.env[name] ?? usual;
    return value === undefined ? [] : [`${name}=${value}`];
  });
  const program = loaded.get(built) ?? new Program(built.bytes, settings);
  loaded.set(built, program);
  return program;
}

/** A program runs in the current directory, and tests in that of their package. */
export function invocationOf(
  built: BuiltPackage,
  { args, env, hostname }: { readonly args: readonly string[]; readonly env: Variables; readonly hostname: string },
): Omit<Invocation, "onTest"> {
  const { folder, isTest } = built;
  const own = { HOSTNAME: hostname, PWD: isTest ? folder : process.cwd() };
  const variables = Object.entries({ ...env, ...own }).flatMap(([name, value]) =>
    value === undefined || volatile.test(name) ? [] : [[name, value] as const],
  );
  const path = join(folder, `${basename(folder)}${isTest ? ".test" : ""}`);
  const words = [path, ...(isTest ? ["-test.paniconexit0"] : []), ...argumentsFor(built, args)];
  return { words, variables: new Map(variables) };
}
