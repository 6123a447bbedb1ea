/*
 * A service can wait on a connection whose peer has lost power. A timeout is a correct way out, so the run waits for it.
 */

import { isExcepted } from "../except.ts";
import type { TestFolder } from "../folder.ts";

/** A connection that only `service` has kept. */
export interface HalfOpen {
  readonly service: string;
  readonly peer: string;
  /** That of the server. */
  readonly port: number;
  readonly isClient: boolean;
  readonly sinceMs: number;
  /** False once the service has closed it, or has learned of its end. */
  readonly isOpen: boolean;
}

/** They outlast timeouts of one minute, and of five. */
const [shortPatienceMs, longPatienceMs] = [75_000, 330_000];

/** The time within which the service must give it up. Many servers keep an idle connection for ever, without harm. */
export const patienceMsFor = ({ isClient, peer }: HalfOpen, folder: TestFolder): number =>
  Math.max(
    isClient && !isExcepted(folder, "longOutage", peer) ? longPatienceMs : shortPatienceMs,
    ...(folder.outageMs ?? []),
  );

/** The likely cause of a failure, with its remedy. */
export function halfOpenRemedyOf(all: readonly HalfOpen[]): string | undefined {
  const open = all.filter(({ isOpen }) => isOpen);
  const likely = open.find(({ isClient }) => isClient) ?? open[0];
  if (likely === undefined) return undefined;
  const { service, peer, port, isClient } = likely;
  const way = isClient ? `to ${peer}:${port}` : `from ${peer}`;
  return `${service} still has a half-open connection ${way}, whose other end is gone; if it waits there, give it a timeout or TCP keep-alive`;
}
