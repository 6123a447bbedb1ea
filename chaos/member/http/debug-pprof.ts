/*
 * Serves CPU and memory profiles below /debug/pprof/, with the paths of etcd. The formats are V8's, for the developer
 * tools of a browser. Profiles that only Go has are refused by name.
 */

import type { ServerResponse } from "node:http";
import { Session } from "node:inspector/promises";
import { messageOf } from "../../../core/text.ts";
import { shownArguments } from "../log/redaction.ts";

const prefix = "/debug/pprof";
/** Maximum duration of a profile. */
const secondsMax = 300;

const index = `profiles of this process in V8's formats (open them in the developer tools of a browser)

profile   CPU time; ?seconds=30; .cpuprofile
heap      sampled allocations that are still in use; ?seconds=5; .heapprofile
allocs    same as heap
cmdline   the command line; arguments are separated by NUL
`;
const ofGoAlone = ["goroutine", "threadcreate", "block", "mutex", "symbol", "trace"];

export class Profiles {
  #busy = false;

  /** @returns false if the path is not below /debug/pprof */
  serve(url: URL, response: ServerResponse): boolean {
    if (url.pathname !== prefix && !url.pathname.startsWith(`${prefix}/`)) return false;
    const name = url.pathname.slice(prefix.length + 1);
    const text = (status: number, body: string): void => {
      response.writeHead(status, { "content-type": "text/plain; charset=utf-8" });
      response.end(body);
    };
    if (name === "") text(200, index);
    else if (name === "cmdline") text(200, shownArguments(process.argv).join("\0"));
    else if (ofGoAlone.includes(name)) {
      text(501, `${name}: this profile exists only in Go programs; available are profile, heap and cmdline\n`);
    } else if (name === "profile" || name === "heap" || name === "allocs") {
      const seconds = Number(url.searchParams.get("seconds") ?? (name === "profile" ? 30 : 5));
      if (!(seconds > 0 && seconds <= secondsMax)) {
        text(400, `seconds: give a number above 0 and up to ${secondsMax}\n`);
      } else if (this.#busy) text(500, "Could not enable profiling: another profile is being taken\n");
      else {
        this.#take(name === "profile" ? cpu : heap, seconds * 1_000, response).catch((error: unknown) => {
          if (!response.headersSent) response.writeHead(500, { "content-type": "text/plain; charset=utf-8" });
          response.end(`Could not enable profiling: ${messageOf(error)}\n`);
        });
      }
    } else text(404, "Unknown profile\n");
    return true;
  }

  async #take(kind: Kind, durationMs: number, response: ServerResponse): Promise<void> {
    this.#busy = true;
    const session = new Session();
    try {
      session.connect();
      await kind.start(session);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, durationMs);
        response.once("close", () => {
          clearTimeout(timer);
          resolve();
        });
      });
      const profile = await kind.stop(session);
      response.writeHead(200, {
        "content-type": "application/json",
        "content-disposition": `attachment; filename="${kind.fileName}"`,
      });
      response.end(JSON.stringify(profile));
    } finally {
      session.disconnect();
      this.#busy = false;
    }
  }
}

interface Kind {
  readonly fileName: string;
  start(session: Session): Promise<void>;
  stop(session: Session): Promise<unknown>;
}

const cpu: Kind = {
  fileName: "etcd.cpuprofile",
  async start(session) {
    await session.post("Profiler.enable");
    await session.post("Profiler.start");
  },
  async stop(session) {
    return (await session.post("Profiler.stop")).profile;
  },
};

const heap: Kind = {
  fileName: "etcd.heapprofile",
  async start(session) {
    await session.post("HeapProfiler.startSampling");
  },
  async stop(session) {
    return (await session.post("HeapProfiler.stopSampling")).profile;
  },
};
