/*
 * Runs the simulator that the page carries. It runs in a worker, so that a long run, or a bug that loops for ever, does
 * not block the page.
 */
import type { MemberSnapshot } from "../../../../scenarios/history/trace.ts";
import type {
  ReplayedRun,
  ReplayOrder,
  SimulatorReply,
  SimulatorRequest,
} from "../../../../scenarios/verdict/replay-messages.ts";
import { unpack } from "../unpack.ts";

export class Simulator {
  readonly #packed: string;
  #address: Promise<string> | undefined;
  #worker: Worker | undefined;
  /** Receivers of the replies that are due, oldest first. */
  #waiting: ((reply: SimulatorReply) => void)[] = [];

  /** @param packed the simulator's script */
  constructor(packed: string) {
    this.#packed = packed;
  }

  /** Abandons earlier requests: their promises never settle. @throws Error if the plan is not valid */
  async run(order: ReplayOrder): Promise<ReplayedRun> {
    this.#address ??= unpack(this.#packed)
      .arrayBuffer()
      .then((script) => URL.createObjectURL(new Blob([script], { type: "text/javascript" })));
    const address = await this.#address;
    if (this.#worker === undefined || this.#waiting.length > 0) this.#start(address);
    const reply = await this.#ask({ type: "run", order });
    if (reply.type === "run") return reply.run;
    throw errorOf(reply);
  }

  /** The members of the last run. */
  async snapshotsAt(position: number): Promise<readonly MemberSnapshot[]> {
    const reply = await this.#ask({ type: "snapshots", position });
    if (reply.type === "snapshots") return reply.members;
    throw errorOf(reply);
  }

  #start(address: string): void {
    this.#worker?.terminate();
    const waiting: ((reply: SimulatorReply) => void)[] = [];
    this.#waiting = waiting;
    this.#worker = new Worker(address);
    this.#worker.addEventListener("message", ({ data }: MessageEvent<SimulatorReply>) => waiting.shift()?.(data));
    this.#worker.addEventListener("error", ({ message = "this browser does not start the simulator" }) => {
      for (const receive of waiting.splice(0)) receive({ type: "error", message });
    });
  }

  #ask(request: SimulatorRequest): Promise<SimulatorReply> {
    this.#worker?.postMessage(request);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

const errorOf = (reply: SimulatorReply): Error =>
  new Error(reply.type === "error" ? reply.message : "the simulator answers another request");
