/*
 * Programs with one bug each, which `simulate` must find and explain.
 */
import { clockLock } from "./clock-lock.ts";
import { halfTransfer } from "./half-transfer.ts";
import { listThenWatch } from "./list-then-watch.ts";
import { lostJob } from "./lost-job.ts";
import { missedEvent } from "./missed-event.ts";
import { pausedWorker } from "./paused-worker.ts";
import { staleRegistration } from "./stale-registration.ts";

export const examples = {
  pausedWorker,
  lostJob,
  missedEvent,
  halfTransfer,
  clockLock,
  listThenWatch,
  staleRegistration,
};
