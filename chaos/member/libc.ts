/*
 * Calls of the system's C library that Node does not offer: `flock` for the lock of the data directory, and datagrams on
 * unix sockets for systemd. Helper programs cannot replace them: minimal container images have none, and systemd accepts
 * messages only from the process that it started.
 */

import { constants } from "node:os";
import { messageOf } from "../../core/text.ts";

export interface Libc {
  /**
   * Locks an open file for this process and its descriptor, with the lock of flock(2).
   *
   * @returns false if another process holds the lock
   * @throws an error with the system's code if the file cannot be locked
   */
  lock(handle: number): boolean;
  /**
   * Sends one datagram to a unix socket, without waiting.
   *
   * @param path a name that starts with `@` is in the abstract namespace
   * @throws an error with the system's code
   */
  sendDatagram(path: string, text: string): void;
}

let loaded: Promise<Libc> | undefined;

/** @throws an error that names the missing package */
export function loadLibc(): Promise<Libc> {
  loaded ??= load();
  return loaded;
}

/** Constants of Linux. The locks have the same values on all systems. */
const lockExclusive = 2;
const lockNonblocking = 4;
const familyUnix = 1;
const typeDatagram = 2;
const typeCloseOnExec = 0o2000000;
const sendNonblocking = 0x40;
const sendNoSignal = 0x4000;

async function load(): Promise<Libc> {
  const { default: koffi } = await import("koffi").catch((error: unknown) => {
    const reason = messageOf(error);
    throw new Error(`the native library of the npm package koffi cannot be loaded: ${reason}; install Faultline again`);
  });
  const library = koffi.load(null);
  const flock = library.func("int flock(int, int)");
  const socket = library.func("int socket(int, int, int)");
  const sendto = library.func("intptr_t sendto(int, const uint8_t *, size_t, int, const uint8_t *, uint32_t)");
  /** Repeats an interrupted call, and turns a failure into an error. */
  const checked = (name: string, call: () => number): number => {
    for (;;) {
      const result = call();
      if (result !== -1) return result;
      const code = codeOf(koffi.errno());
      if (code !== "EINTR") throw Object.assign(new Error(`${code}: ${name} failed`), { code });
    }
  };
  let datagrams: number | undefined;
  return {
    lock(handle) {
      try {
        checked("flock", () => flock(handle, lockExclusive | lockNonblocking));
        return true;
      } catch (error) {
        if (error instanceof Error && "code" in error && error.code === "EAGAIN") return false;
        throw error;
      }
    },
    sendDatagram(path, text) {
      datagrams ??= checked("socket", () => socket(familyUnix, typeDatagram | typeCloseOnExec, 0));
      const from = datagrams;
      const bytes = Buffer.from(text);
      const address = addressOf(path);
      const flags = sendNonblocking | sendNoSignal;
      checked("sendto", () => Number(sendto(from, bytes, bytes.length, flags, address, address.length)));
    },
  };
}

/** Encodes a `sockaddr_un`. An abstract name starts with a zero byte and ends with the address. */
function addressOf(path: string): Buffer {
  const family = Buffer.from(new Uint16Array([familyUnix]).buffer);
  return Buffer.concat([family, Buffer.from(path.startsWith("@") ? `\0${path.slice(1)}` : `${path}\0`)]);
}

/** EWOULDBLOCK has the number of EAGAIN. */
const codeOf = (errno: number): string =>
  errno === constants.errno.EAGAIN
    ? "EAGAIN"
    : (Object.entries(constants.errno).find(([, number]) => number === errno)?.[0] ?? `errno ${errno}`);
