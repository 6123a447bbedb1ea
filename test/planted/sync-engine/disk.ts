// A replica's files: one snapshot, and numbered logs with what came after it.
import { type FileHandle, mkdir, open, readdir, readFile, rename, unlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { crc32 } from "node:zlib";

const SNAPSHOT = "snapshot";
const COMPACT_AFTER_LINES = 40;

function encode(value: unknown): string {
  const json = JSON.stringify(value);
  return `${crc32(json).toString(16).padStart(8, "0")} ${json}\n`;
}

function isIntact(line: string): boolean {
  return line.length > 9 && Number.parseInt(line.slice(0, 8), 16) === crc32(line.slice(9));
}

/** Each line is synced before the next is written, so only the end of a file can be torn. */
async function readLines<T>(path: string): Promise<T[]> {
  const lines = (await readFile(path, "utf8")).split("\n");
  const end = lines.findLastIndex(isIntact) + 1;
  return lines.slice(0, end).map((line, index) => {
    if (!isIntact(line)) throw new Error(`${path}: line ${index + 1} is damaged`);
    return JSON.parse(line.slice(9));
  });
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

function logNumbers(names: string[]): number[] {
  return names
    .filter((name) => /^log-\d+$/.test(name))
    .map((name) => Number(name.slice(4)))
    .sort((a, b) => a - b);
}

export class Disk<State, Entry> {
  private readonly directory: string;
  /** The number of the log that the next line goes to. */
  private generation = 0;
  private lines = 0;
  private log: { generation: number; file: FileHandle } | undefined;
  private compaction: Promise<void> | undefined;
  /** After a failed append, the content of the log is unknown until a snapshot replaces it. */
  private suspect = false;

  constructor(directory: string) {
    this.directory = resolve(directory);
  }

  /** What this returns may be only in the page cache: take a checkpoint before using it. */
  async load(): Promise<{ state: State | undefined; entries: Entry[] }> {
    await mkdir(this.directory, { recursive: true });
    await syncDirectory(dirname(this.directory));
    const names = await readdir(this.directory);
    let state: State | undefined;
    if (names.includes(SNAPSHOT)) {
      const path = join(this.directory, SNAPSHOT);
      const [snapshot] = await readLines<{ firstLog: number; state: State }>(path);
      if (!snapshot) throw new Error(`${path} is damaged`);
      state = snapshot.state;
      this.generation = snapshot.firstLog;
    }
    const entries: Entry[] = [];
    for (const number of logNumbers(names)) {
      if (number < this.generation) continue;
      entries.push(...(await readLines<Entry[]>(this.logPath(number))).flat());
      this.generation = number;
    }
    return { state, entries };
  }

  /** Makes the entries durable, all or none. One call at a time. */
  async append(entries: Entry[], current: () => State): Promise<void> {
    if (this.suspect) {
      await this.compaction;
      await this.checkpoint(current());
    }
    this.suspect = true;
    const file = await this.openLog();
    await file.appendFile(encode(entries));
    await file.datasync();
    this.suspect = false;
    this.lines++;
  }

  /** Call between appends. The snapshot is written in the background while appends go on. */
  compactIfDue(current: () => State): void {
    if (this.lines < COMPACT_AFTER_LINES || this.compaction) return;
    this.compaction = this.checkpoint(current())
      .catch((error) => console.error(`compaction failed: ${error}`))
      .finally(() => {
        this.compaction = undefined;
      });
  }

  /** Replaces the snapshot and all logs so far with `state`. */
  async checkpoint(state: State): Promise<void> {
    const firstLog = this.generation + 1;
    this.generation = firstLog;
    this.lines = 0;
    await this.writeSnapshot(encode({ firstLog, state }));
    for (const number of logNumbers(await readdir(this.directory))) {
      if (number < firstLog) await unlink(this.logPath(number));
    }
  }

  private async writeSnapshot(text: string): Promise<void> {
    const temporary = join(this.directory, `${SNAPSHOT}.tmp`);
    const file = await open(temporary, "w");
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, join(this.directory, SNAPSHOT));
    await syncDirectory(this.directory);
  }

  private async openLog(): Promise<FileHandle> {
    const { generation, log } = this;
    if (log?.generation === generation) return log.file;
    this.log = undefined;
    await log?.file.close();
    const file = await open(this.logPath(generation), "a");
    this.log = { generation, file };
    await syncDirectory(this.directory);
    return file;
  }

  private logPath(number: number): string {
    return join(this.directory, `log-${number}`);
  }
}
