/*
 * The thread that watches a thread with a `CpuLimit`. It interrupts that thread only if its work may have reached a limit.
 */

export interface WatchedThread {
  readonly threadId: number;
  /** The inspector's id of the context that has the function `mustStop`. */
  readonly contextId: number;
  /** Has its CPU time. Without it, the real time is the upper bound. */
  readonly statFile: string | undefined;
  /** Rises at the start and at the end of work, so it is odd during work. */
  readonly count: Int32Array;
  readonly cpuMsMax: Int32Array;
  readonly realMsMax: Int32Array;
  /** 1 from the moment at which `mustStop` agrees until the termination has ended. */
  readonly isStopping: Int32Array;
}

/**
 * The thread runs the text of this function, so it must use nothing else of this file. Its helpers are methods, because
 * esbuild wraps each other named function in a call.
 */
export function watchThread(watched: WatchedThread): void {
  const { readFileSync, writeSync } = process.getBuiltinModule("node:fs");
  const { Session } = process.getBuiltinModule("node:inspector");
  type Post = (method: string, params?: object) => Promise<{ readonly result?: { readonly value?: unknown } }>;
  const { threadId, contextId, statFile, isStopping } = watched;
  const tickMs = 500;
  const thread = {
    cpuMs(): number | undefined {
      if (statFile === undefined) return undefined;
      // proc_pid_stat(5): utime and stime, in hundredths of a second.
      const text = readFileSync(statFile, "utf8");
      const fields = text.slice(text.lastIndexOf(")")).split(" ");
      return 10 * (Number(fields[12]) + Number(fields[13]));
    },

    /** A session reaches only the main thread, which passes messages on to workers. */
    reach(session: InstanceType<typeof Session>): Promise<Post> {
      if (threadId === 0) {
        return Promise.resolve((method, params) => {
          return new Promise((resolve) => session.post(method, params, (_error, result) => resolve(result ?? {})));
        });
      }
      return new Promise((resolve) => {
        session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
          if (!workerInfo.title.startsWith(`[worker ${threadId}]`)) return;
          resolve((method, params) => {
            return new Promise((answer) => {
              session.once("NodeWorker.receivedMessageFromWorker", (reply) => {
                answer(JSON.parse(reply.params.message).result ?? {});
              });
              const message = JSON.stringify({ id: 1, method, params });
              session.post("NodeWorker.sendMessageToWorker", { sessionId, message });
            });
          });
        });
        session.post("NodeWorker.enable", { waitForDebuggerOnStart: false });
      });
    },

    async stopIfItMust(count: number, realMs: number): Promise<void> {
      const session = new Session();
      session.connectToMainThread();
      const post = await thread.reach(session);
      const { result } = await post("Runtime.evaluate", { expression: `mustStop(${count}, ${realMs})`, contextId });
      if (result?.value === true) await post("Runtime.terminateExecution");
      session.disconnect();
      Atomics.store(isStopping, 0, 0);
      Atomics.notify(isStopping, 0);
    },
  };

  let work = { count: 0, realMs: 0, beganCpuMs: 0 };
  let isAsking = false;
  // It counts ticks instead of reading a clock, so that a stop of the process counts as one tick.
  setInterval(async () => {
    const count = Atomics.load(watched.count, 0);
    if (count % 2 === 0) return;
    if (count !== work.count) {
      work = { count, realMs: 0, beganCpuMs: thread.cpuMs() ?? 0 };
      return;
    }
    work.realMs += tickMs;
    const { realMs, beganCpuMs } = work;
    const [cpuMsMax, realMsMax] = [Atomics.load(watched.cpuMsMax, 0), Atomics.load(watched.realMsMax, 0)];
    if (Math.floor((realMs - realMsMax) / tickMs) === 10) {
      const cause = "it probably waits in a system call, such as a synchronous read of a pipe";
      writeSync(
        2,
        `faultline: a step of the simulation has not ended in ${realMs / 1_000} s, and cannot be stopped; ${cause}\n`,
      );
    }
    if (isAsking || ((thread.cpuMs() ?? realMs) - beganCpuMs < cpuMsMax && realMs < realMsMax)) return;
    isAsking = true;
    await thread.stopIfItMust(count, realMs);
    isAsking = false;
  }, tickMs);
}
