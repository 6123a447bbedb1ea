/*
 * Tells systemd when the member serves clients, as etcd does, and answers its watchdog. A unit with `Type=notify`, as
 * etcd's own, is stopped without this message.
 * Source: sd_notify(3), sd_watchdog_enabled(3); etcd's server/etcdmain/main.go, notifySystemd.
 */
import { messageOf } from "../../core/text.ts";
import { type Libc, loadLibc } from "./libc.ts";
import type { Log } from "./log/log.ts";

export interface ServiceManager {
  /** The member serves clients. */
  ready(): void;
  /** The member shuts down. */
  stopping(): void;
}

/** Time between two attempts while the queue of systemd's socket is full. */
const retryMs = 100;

/** @param environment of this process, in which systemd names its socket. Without one, nothing is sent */
export async function openServiceManager(
  environment: { readonly [name: string]: string | undefined },
  log: Log,
): Promise<ServiceManager> {
  const socket = environment["NOTIFY_SOCKET"] ?? "";
  if (socket === "") return { ready() {}, stopping() {} };
  const fail = (error: unknown): void =>
    log.error("failed to notify systemd for readiness", {
      socket,
      error: messageOf(error),
    });
  let libc: Libc;
  try {
    if (!/^[@/]/.test(socket)) throw new Error("NOTIFY_SOCKET must be an absolute path or start with @");
    libc = await loadLibc();
  } catch (error) {
    fail(error);
    return { ready() {}, stopping() {} };
  }
  const send = (text: string, done: () => void = () => {}): void => {
    try {
      libc.sendDatagram(socket, text);
      done();
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === "EAGAIN") {
        setTimeout(() => send(text, done), retryMs).unref();
      } else fail(error);
    }
  };
  let watchdog: NodeJS.Timeout | undefined;
  return {
    ready() {
      log.info("notifying init daemon");
      send("READY=1", () => log.info("successfully notified init daemon"));
      const intervalMs = watchdogMs(environment);
      clearInterval(watchdog);
      // The timer does not run while the event loop is blocked, which is what the watchdog must detect.
      if (intervalMs !== undefined) watchdog = setInterval(() => send("WATCHDOG=1"), intervalMs / 2).unref();
    },
    stopping: () => send("STOPPING=1"),
  };
}

/** @returns the time after which systemd ends a silent process; undefined: it does not watch this process */
function watchdogMs(environment: { readonly [name: string]: string | undefined }): number | undefined {
  const pid = environment["WATCHDOG_PID"];
  const timeoutMs = Number(environment["WATCHDOG_USEC"]) / 1_000;
  return timeoutMs > 0 && (pid === undefined || Number(pid) === process.pid) ? timeoutMs : undefined;
}
