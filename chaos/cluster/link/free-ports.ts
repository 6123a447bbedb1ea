/*
 * Finds free ports for local members. Ports that the kernel assigns (port 0) are in the range that it also
 * uses for outgoing connections. While a member is down, any connection could take its port, and the member could not
 * listen again. So this module uses ports below that range.
 */
import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Below 32,768, where Linux's default range begins (`ip_local_port_range`), and above the ports of most services. */
let range = { from: 10_000, to: 30_000 };
/** The other ports below 32,768, where the ephemeral ports of Linux start. */
const reserve = { from: 30_000, to: 32_768 } as const;

let cursor = randomInt(range.from, range.to);

/**
 * Continues in one of `parts` parts of the reserve, which no other process of Faultline uses. A port is still free until its
 * member has started, so processes that start many clusters side by side should each use another part.
 */
export function usePartOfPorts({ part, parts }: { readonly part: number; readonly parts: number }): void {
  const size = Math.floor((reserve.to - reserve.from) / parts);
  const from = reserve.from + (part % parts) * size;
  range = { from, to: from + size };
  cursor = randomInt(range.from, range.to);
}

/** Goes round the range, so that two clusters that start at the same time in this process never get the same port. */
function nextPorts(count: number): number {
  const first = cursor + count > range.to ? range.from : cursor;
  cursor = first + count;
  return first;
}

const attemptsMax = 3;

/** Repeats a start that failed because another program took a free port before the member could bind it. */
export async function retryTakenPorts<Result>(start: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await start();
    } catch (error) {
      const isPortTaken = error instanceof Error && /address already in use/i.test(error.message);
      if (!isPortTaken || attempt === attemptsMax) throw error;
    }
  }
}

/** Returns that many different ports of 127.0.0.1 on which no process listens. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = nextPorts(1);
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

/** Returns the first of two consecutive free ports. */
export async function freePortPair(): Promise<number> {
  for (;;) {
    const port = nextPorts(2);
    if ((await isFree(port)) && (await isFree(port + 1))) return port;
  }
}

function isFree(port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
