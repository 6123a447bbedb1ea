/*
 * Chooses the files whose contents no report may quote. That does not depend on whether the rules compare them.
 */

import { readFileSync, statSync } from "node:fs";
import { basename } from "node:path";
import { isBelow } from "../../../../reports/host/paths.ts";
import { ContentsMask } from "../../../../scenarios/targets/folder/copy/contents-mask.ts";
import { type HostFiles, unlessRefused } from "../../../linux/files/host-files.ts";
import { isInstalled } from "../../../linux/files/project.ts";
import type { Scope } from "./scope.ts";

const bytesMax = 2 ** 20;
const privateName = /^\.env|\.(?:env|pem|key)$|^\.\w+rc(?:\.yml)?$/;
const ofSystem = /^\/(?:usr|lib\w*|s?bin)\//;
const sourceName = /\.(?:[cm]?js|py|rb|pm|php|lua)$/;

/** One for each thread. */
export class QuotedFiles {
  /** The present run opens its files through these. */
  hosts: readonly HostFiles[] = [];
  readonly #scope: Scope;
  readonly #seen = new Set<string>();
  readonly #mask = new ContentsMask();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Replaces each quotation by ***. */
  readonly mask = (text: string): string => {
    for (const { opened } of this.hosts) for (const path of opened) if (!this.#seen.has(path)) this.#add(path);
    return this.#mask.apply(text, (path) => this.hosts.some(({ opened }) => opened.has(path)));
  };

  #add(path: string): void {
    const scope = this.#scope;
    this.#seen.add(path);
    const isOutside = !isBelow(path, scope.project) || scope.isSetting(path);
    const isPrivate = isOutside || privateName.test(basename(path));
    // The accepted signatures of a folder of format 1 may quote its project.
    if (isInstalled(path) || (isOutside && ofSystem.test(path)) || (!isPrivate && scope.home === undefined)) return;
    const bytes = unlessRefused(() => (statSync(path).size > bytesMax ? undefined : readFileSync(path)));
    if (bytes === undefined || bytes.includes(0)) return;
    // A script names the files and the tools that its messages name too.
    const contents = bytes.toString();
    const isProgram = sourceName.test(path) || contents.startsWith("#!");
    this.#mask.add(path, contents, !isPrivate ? "data" : isProgram ? "program" : "private");
  }
}
