/*
 * Measures the stalls and the memory of one member. A stall is the CPU time that the member uses while one serializable
 * read of one key waits. The reads come from a process of their own, because the load would delay their answers.
 */
import { fork } from "node:child_process";
import { rangeOf } from "../../kit/requests.ts";
import { anonymousMb, BenchClient, cpuMs, pause, residentMb, root, type Server } from "../servers.ts";

/** The highest values. */
export interface Probed {
  stallMs: number;
  anonymousMb: number;
  residentMb: number;
}

type Order = Pick<Server, "pid" | "clientPort"> | "end";

export class Probe {
  readonly #child = fork(import.meta.filename, { cwd: root, stdio: ["ignore", "ignore", "inherit", "ipc"] });

  /** @throws if a read fails, because the stall is then unknown */
  async during<Result>({ pid, clientPort }: Server, body: () => Promise<Result>): Promise<[Probed, Result]> {
    await this.#ask({ pid, clientPort });
    const result = await body();
    return [await this.#ask("end"), result];
  }

  close(): void {
    this.#child.kill();
  }

  #ask(order: Order): Promise<Probed> {
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(new Error("the probe has failed"));
      this.#child.once("exit", fail).once("message", (probed: Probed) => {
        this.#child.off("exit", fail);
        resolve(probed);
      });
      this.#child.send(order, (error) => error !== null && fail());
    });
  }
}

const gapMs = 10;
const read = rangeOf("probe", undefined, { serializable: true });

/** Answers once when the reads begin, and once after `isEnded`. */
async function probe(server: Exclude<Order, "end">, isEnded: () => boolean): Promise<void> {
  const most: Probed = { stallMs: 0, anonymousMb: 0, residentMb: 0 };
  const client = new BenchClient(server.clientPort);
  await client.ask(read);
  process.send?.(most);
  while (!isEnded()) {
    const beforeMs = cpuMs(server);
    await client.ask(read, 300_000);
    most.stallMs = Math.max(most.stallMs, cpuMs(server) - beforeMs);
    most.anonymousMb = Math.max(most.anonymousMb, anonymousMb(server));
    most.residentMb = Math.max(most.residentMb, residentMb(server));
    await pause(gapMs);
  }
  client.close();
  process.send?.(most);
}

if (process.argv[1] === import.meta.filename) {
  let isEnded = false;
  process.on("disconnect", () => process.exit());
  process.on("message", (order: Order) => {
    isEnded = order === "end";
    // A failure ends this process with its message.
    if (order !== "end") void probe(order, () => isEnded);
  });
}
