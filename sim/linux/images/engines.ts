/*
 * Asks Docker or Podman for an image that they already have. Neither `image inspect` nor `save` builds or pulls.
 */

import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { lastWords } from "../../../core/text.ts";
import { catalogOf } from "./archive/catalog.ts";
import { openMembers, type Workplace, wholeFile } from "./archive/members.ts";
import { runnableOf } from "./choice.ts";
import { isCached, keepFact, keptFact, useImage } from "./image-cache.ts";
import { Allowance } from "./limits.ts";
import { BadImage, within } from "./problem.ts";
import { unpack } from "./unpack.ts";

/** Why an installed tool gave no image. */
export interface Refusal {
  readonly tool: string;
  readonly reason: string;
}

class NotInstalled extends Error {}

const inspectSecondsMax = 20;
const saveSecondsMax = 1_800;
const measureEveryMs = 100;

/** Returns the digest of the unpacked image, or else the answer of each installed tool. */
export async function imageFromEngine(name: string, workplace: Workplace): Promise<string | readonly Refusal[]> {
  const refusals: Refusal[] = [];
  for (const tool of ["docker", "podman"]) {
    try {
      return await imageFrom(tool, name, workplace);
    } catch (error) {
      if (error instanceof BadImage) refusals.push({ tool, reason: error.message });
      else if (!(error instanceof NotInstalled)) throw error;
    }
  }
  return refusals;
}

async function imageFrom(tool: string, name: string, workplace: Workplace): Promise<string> {
  const answer = await run(
    tool,
    ["image", "inspect", "--format", "{{.Id}}", name],
    inspectSecondsMax,
    workplace.signal,
  );
  const [id, hex] = /^(?:sha256:)?([\da-f]{64})$/m.exec(answer) ?? [];
  if (id === undefined) throw new BadImage("`image inspect` has printed no id");
  const { platform } = workplace;
  // Two processors can share a cache, and each takes another image of an index.
  const key = `${id} ${platform.name}`;
  // With containerd's store, the id is the digest of an index instead of the configuration.
  const cached = (): string | undefined => {
    const digest = keptFact<string>(key) ?? [`sha256:${hex}`].find((it) => useImage(it)?.platform === platform.name);
    return digest !== undefined && isCached(digest) ? digest : undefined;
  };
  const known = cached() ?? (await workplace.scratch().then(cached));
  if (known !== undefined) return known;

  workplace.onNote(`asking ${tool} to save the image ${name}`);
  const folder = mkdtempSync(join(await workplace.scratch(), "save-"));
  const path = join(folder, "image.tar");
  // A build can move the name to another image at any time, so the id is saved.
  await whileBounded(folder, workplace.signal, (signal) => run(tool, ["save", "-o", path, id], saveSecondsMax, signal));
  return within("the saved archive", async () => {
    const members = await openMembers(path, workplace);
    const images = catalogOf(members).map((image) => ({ ...image, path: name }));
    if (images.length === 0) throw new BadImage("it has no image");
    const { manifest } = runnableOf(images, platform);
    await unpack(name, manifest, members, workplace);
    await rm(folder, { recursive: true });
    return keepFact(key, manifest.digest);
  });
}

/** Stops the writer at a limit. It measures the whole folder, because Docker writes to a temporary name first. */
async function whileBounded(
  folder: string,
  signal: AbortSignal,
  write: (signal: AbortSignal) => Promise<unknown>,
): Promise<void> {
  const limit = new AbortController();
  const measuring = setInterval(() => {
    try {
      const allowance = new Allowance("it");
      for (const name of readdirSync(folder)) allowance.addBytes(wholeFile(join(folder, name))?.sizeBytes ?? 0);
      allowance.reserve(1);
    } catch (error) {
      limit.abort(error);
    }
  }, measureEveryMs);
  await write(AbortSignal.any([signal, limit.signal])).finally(() => clearInterval(measuring));
}

function run(tool: string, words: readonly string[], secondsMax: number, signal: AbortSignal): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(tool, words, { signal, timeout: secondsMax * 1000, killSignal: "SIGKILL" }, (error, stdout, stderr) => {
      if (signal.aborted) reject(signal.reason);
      else if (error === null) resolve(stdout);
      // A folder of PATH that the user may not enter gives EACCES.
      else if (error.code === "ENOENT" || error.code === "EACCES") reject(new NotInstalled());
      else if (error.killed) reject(new BadImage(`it has not answered within ${secondsMax} seconds`));
      else {
        const text = (stderr.trim() || error.message.trim()).replace(/.*\n(?=Error)/s, "").replaceAll(/\s+/g, " ");
        reject(new BadImage(text.length > 300 ? `…${lastWords(text, 300)}` : text));
      }
    }).stdin?.end();
  });
}
