/*
 * Tells a data directory from its copies. `original.json`, next to the log, contains the inode numbers and birth times of
 * itself and of the log's directory. A copy gets new ones, so its mark no longer describes it.
 *
 * A running member replaces the mark by a new file while its log grows. A backup that is written over the existing files
 * then brings back the description of an earlier file. A rollback below the file system keeps all identities, and only
 * witness.ts shows it. The mark also names the machine's boot, because a restart of the machine erases the witness.
 */
import { type BigIntStats, readFileSync, statSync } from "node:fs";
import { open, rename, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type DiskEvidence, isDiskConfirmed, type Member } from "../../../core/index.ts";
import { syncDirectory } from "../disk/sync.ts";

const markPathOf = (walDirectory: string): string => join(dirname(walDirectory), "original.json");

interface Mark {
  readonly format: 1;
  readonly file: string;
  readonly log: string;
  readonly boot: string;
}

export type DirectoryEvidence =
  { readonly disk: Exclude<DiskEvidence, "copied"> } | { readonly disk: "copied"; readonly reason: string };

/** @param identityPath the member's identity.json, before this start has rewritten it */
export function examineDirectory(paths: {
  readonly walDirectory: string;
  readonly identityPath: string;
}): DirectoryEvidence {
  const { walDirectory, identityPath } = paths;
  const path = markPathOf(walDirectory);
  const file = statOf(path);
  if (file === undefined) return examineUnmarked(identityPath);
  const mark = parseMark(readFileSync(path, "utf8"));
  if (mark === undefined)
    return { disk: "copied", reason: `${path} is damaged, or an earlier start has found a copy or a rollback` };
  if (!describes(mark.file, file)) return { disk: "copied", reason: `${path} is not the file that this member wrote` };
  if (!describes(mark.log, statOf(walDirectory))) {
    return { disk: "copied", reason: `${walDirectory} is not the directory that this member wrote` };
  }
  return { disk: mark.boot !== "" && mark.boot === bootId() ? "unchanged" : "unknown" };
}

/** Writing a file takes less time than this. Some file systems round modification times to two seconds. */
const creationNs = 2_000_000_000n;

/** Earlier releases and `etcdutl` write no mark. Archives and most copies keep the time of a file's last change. */
function examineUnmarked(identityPath: string): DirectoryEvidence {
  const file = statOf(identityPath);
  if (file === undefined || file.birthtimeNs <= file.mtimeNs + creationNs) return { disk: "unknown" };
  return { disk: "copied", reason: `${identityPath} was created after its content was written` };
}

/** Keeps the evidence of a copy for later starts, which would not find it in an unmarked directory again. */
export async function markAsCopy(walDirectory: string): Promise<void> {
  await replaceFile(markPathOf(walDirectory), async () => ({ format: 1, isCopy: true }));
  syncDirectory(dirname(walDirectory));
}

/** Makes a copy look like a disk that was rolled back while its machine was off. For drills. */
export async function disguiseAsOriginal(walDirectory: string): Promise<void> {
  const path = markPathOf(walDirectory);
  if (statOf(path) !== undefined && parseMark(readFileSync(path, "utf8")) !== undefined) {
    await markAsOriginal(walDirectory, "");
  }
}

/** @param boot empty: the next start treats the machine as restarted */
async function markAsOriginal(walDirectory: string, boot: string): Promise<void> {
  const path = markPathOf(walDirectory);
  const write = (identityOf: (stats: BigIntStats) => string): Promise<Mark> =>
    replaceFile(path, async (file) => {
      const log = identityOf(await stat(walDirectory, { bigint: true }));
      return { format: 1, file: identityOf(file), log, boot };
    });
  const mark = await write(fullIdentityOf);
  // Where the kernel reports no birth time, Node reports the time of the last change instead.
  if (!describes(mark.file, await stat(path, { bigint: true }))) await write(inodeOf);
}

/** The shortest time between two marks. A backup that is newer than the last mark can be restored unnoticed. */
const renewalMs = 1_000;
const pollMs = 50;

/** Marks the directory of a running member, once its state is confirmed and again whenever its log has changed. */
export class MarkRenewal {
  readonly #timer: NodeJS.Timeout;
  #writing: Promise<void> | undefined;
  #markedIndex = -1;
  #dueMs = 0;

  constructor(options: {
    readonly walDirectory: string;
    readonly raft: Member["raft"];
    /** The previous mark stays. */
    readonly onFailure: (error: unknown) => void;
  }) {
    const { walDirectory, raft, onFailure } = options;
    const boot = bootId();
    let hasFailed = false;
    this.#timer = setInterval(() => {
      if (this.#writing !== undefined || performance.now() < this.#dueMs) return;
      const { stableIndex } = raft;
      if (stableIndex === this.#markedIndex || !isDiskConfirmed(raft)) return;
      this.#dueMs = performance.now() + renewalMs;
      this.#writing = markAsOriginal(walDirectory, boot)
        .then(
          () => {
            this.#markedIndex = stableIndex;
            hasFailed = false;
          },
          (error: unknown) => {
            if (!hasFailed) onFailure(error);
            hasFailed = true;
          },
        )
        .finally(() => {
          this.#writing = undefined;
        });
    }, pollMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Stops, and resolves when no mark is being written any more. */
  async finish(): Promise<void> {
    this.stop();
    await this.#writing;
  }
}

/** Replaces the file atomically by a new one, whose content may depend on that new file. */
async function replaceFile<Content>(
  path: string,
  contentOf: (file: BigIntStats) => Promise<Content>,
): Promise<Content> {
  const temporary = `${path}.tmp`;
  const handle = await open(temporary, "w", 0o600);
  try {
    const content = await contentOf(await handle.stat({ bigint: true }));
    await handle.writeFile(`${JSON.stringify(content)}\n`);
    await handle.sync();
    await rename(temporary, path);
    return content;
  } finally {
    await handle.close();
  }
}

function parseMark(text: string): Mark | undefined {
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch {
    // A damaged mark proves nothing, like that of a copy.
    return undefined;
  }
  const { format, file, log, boot }: { readonly [Field in keyof Mark]?: unknown } = Object(found);
  const isValid = format === 1 && typeof file === "string" && typeof log === "string" && typeof boot === "string";
  return isValid ? { format, file, log, boot } : undefined;
}

/** The device number is left out: it can change when a volume is attached again. */
const inodeOf = ({ ino }: BigIntStats): string => `${ino}`;
const fullIdentityOf = ({ ino, birthtimeNs }: BigIntStats): string => `${ino} born ${birthtimeNs}`;

const describes = (identity: string, stats: BigIntStats | undefined): boolean =>
  stats !== undefined && (identity === fullIdentityOf(stats) || identity === inodeOf(stats));

const statOf = (path: string): BigIntStats | undefined => statSync(path, { bigint: true, throwIfNoEntry: false });

const bootIdPath = "/proc/sys/kernel/random/boot_id";

/** Empty where /proc is not mounted. */
const bootId = (): string => (statOf(bootIdPath) === undefined ? "" : readFileSync(bootIdPath, "utf8").trim());
