/*
 * What a member needs from the system's C library: messages to systemd, and the lock of its data directory.
 */
import { closeSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import koffi from "koffi";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { tryLock } from "../../../chaos/member/bootstrap/lock.ts";
import { type Log, silentLog } from "../../../chaos/member/log/log.ts";
import { openServiceManager } from "../../../chaos/member/service-manager.ts";
import { RealMember } from "../../kit/real-members.ts";
import { waitUntil } from "../../kit/wait-until.ts";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-systemd-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const libc = koffi.load(null);
const socket = libc.func("int socket(int, int, int)");
const bind = libc.func("int bind(int, const uint8_t *, uint32_t)");
const recv = libc.func("intptr_t recv(int, uint8_t *, size_t, int)");

/** Binds a datagram socket, as systemd does. `read` returns the next message, if any. */
function receiver(path: string): { read(): string | undefined; close(): void } {
  const handle: number = socket(1, 2, 0);
  const name = path.startsWith("@") ? `\0${path.slice(1)}` : `${path}\0`;
  const address = Buffer.concat([Buffer.from([1, 0]), Buffer.from(name)]);
  expect(bind(handle, address, address.length)).toBe(0);
  return {
    read() {
      const bytes = Buffer.alloc(100);
      const length = Number(recv(handle, bytes, bytes.length, 0x40));
      return length < 0 ? undefined : bytes.toString("utf8", 0, length);
    },
    close: () => closeSync(handle),
  };
}

describe("systemd", () => {
  test("gets a message when a member serves clients, and when it stops", async () => {
    const path = join(directory, "notify");
    const systemd = receiver(path);
    const [client, peer] = await freePorts(2);
    const member = new RealMember({
      name: "m",
      logFile: join(directory, "m.log"),
      environment: { NOTIFY_SOCKET: path },
      args: [
        ...["--name", "m", "--data-dir", join(directory, "m")],
        ...["--listen-client-urls", `http://127.0.0.1:${client}`],
        ...["--advertise-client-urls", `http://127.0.0.1:${client}`],
        ...["--listen-peer-urls", `http://127.0.0.1:${peer}`],
        ...["--initial-advertise-peer-urls", `http://127.0.0.1:${peer}`],
        ...["--initial-cluster", `m=http://127.0.0.1:${peer}`],
      ],
    });
    try {
      member.start();
      await member.logged("successfully notified init daemon");
      expect(systemd.read()).toBe("READY=1");
      expect(member.log).toContain("serving client traffic");
      await member.end("SIGTERM");
      expect(systemd.read()).toBe("STOPPING=1");
    } finally {
      await member.close();
      systemd.close();
    }
  });

  test.each(["path", "abstract"])("gets messages on a socket with a name of kind %s", async (kind) => {
    const path = kind === "path" ? join(directory, "plain") : `@faultline-${process.pid}`;
    const systemd = receiver(path);
    try {
      const manager = await openServiceManager({ NOTIFY_SOCKET: path, WATCHDOG_USEC: "20000" }, silentLog);
      expect(systemd.read()).toBeUndefined();
      manager.ready();
      expect(systemd.read()).toBe("READY=1");
      let next: string | undefined;
      const isWatched = (): boolean => {
        next ??= systemd.read();
        return next !== undefined;
      };
      await waitUntil(isWatched, "a message for the watchdog");
      expect(next).toBe("WATCHDOG=1");
    } finally {
      systemd.close();
    }
  });

  test("that does not listen causes an error in the log only", async () => {
    const errors: unknown[] = [];
    const log: Log = { ...silentLog, error: (_message, fields) => void errors.push(fields?.["error"]) };
    (await openServiceManager({ NOTIFY_SOCKET: join(directory, "nobody") }, log)).ready();
    (await openServiceManager({ NOTIFY_SOCKET: "vsock:2:1234" }, log)).ready();
    expect(errors).toEqual(["ENOENT: sendto failed", expect.stringContaining("must be an absolute path")]);
  });
});

test("a directory has one lock, which can be taken again after its release", async () => {
  const lock = await tryLock(directory);
  expect(lock).toBeDefined();
  expect(await tryLock(directory)).toBeUndefined();
  lock?.release();
  const next = await tryLock(directory);
  expect(next).toBeDefined();
  next?.release();
});
