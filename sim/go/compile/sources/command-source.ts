/*
 * The source of a command that a store file names: a folder, or a package with a version. Needs no Go.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { BuildError } from "../go/build-error.ts";
import { localFingerprintOf } from "./local-modules.ts";

export interface GoCommand {
  /** Of the program, in the store file. */
  readonly name: string;
  /** A folder such as `./cmd/kv`, or a package with a version such as `example.org/kv/cmd/kv@v1.2.3`. */
  readonly written: string;
  /** The folder of the store file. */
  readonly base: string;
}

export interface PublishedPackage {
  readonly path: string;
  readonly version: string;
}

export type CommandSource = {
  /** Equal for equal code. */
  readonly fingerprint: string;
} & ({ readonly type: "folder"; readonly folder: string } | ({ readonly type: "published" } & PublishedPackage));

const example = "a folder such as ./cmd/kv, or a package with its version such as example.org/kv/cmd/kv@v1.2.3";

/** @throws BuildError */
export function commandSourceOf({ written, base }: Omit<GoCommand, "name">): CommandSource {
  const [, path, version = ""] = /^(\w[\w-]*\.[^@\s]*[^@\s/])@(.*)$/s.exec(written) ?? [];
  if (path !== undefined) {
    if (/^(?:v\d+\.\d+\.\d+(?:[-+][\w.+-]+)?|[\da-f]{7,40})$/.test(version))
      return { type: "published", path, version, fingerprint: written };
    const remedy = /^\d+\.\d+\.\d/.test(version) ? `write @v${version}` : "give a release such as @v1.2.3, or a commit";
    throw new BuildError(`the Go package ${written} has no exact version, which a replay needs; ${remedy}`);
  }
  const folder = resolve(base, written);
  if (written === "" || !existsSync(folder) || !statSync(folder).isDirectory()) {
    const problem = existsSync(folder) ? "is no folder" : "does not exist";
    throw new BuildError(`the Go package "${written}" ${problem} (${folder}); give ${example}`);
  }
  if (!readdirSync(folder).some((name) => name.endsWith(".go")))
    throw new BuildError(`the Go package ${written} has no Go files (${folder}); give the folder of the package main`);
  return { type: "folder", folder, fingerprint: localFingerprintOf(folder) };
}
