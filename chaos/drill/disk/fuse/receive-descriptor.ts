/*
 * Receives an open file from another program over a unix socket (SCM_RIGHTS in unix(7)). Node has no call for this, so
 * it uses the C library. The constants and structures are those of Linux.
 */
import { closeSync } from "node:fs";
import { ToolError } from "../../machine/tools.ts";

const familyUnix = 1;
const streamClosedOnExec = 1 | 0o2000000;
const withoutWaitClosedOnExec = 0x40 | 0x40000000;

/**
 * @param send runs the program with the other end of the socket, and waits for its end
 * @throws ToolError when it sent no descriptor
 */
export async function receiveDescriptor(send: (socket: number) => Promise<void>): Promise<number> {
  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  const socketPair = library.func("int socketpair(int, int, int, int *)");
  const part = koffi.struct({ base: "void *", length: "size_t" });
  const message = koffi.struct({
    name: "void *",
    nameLength: "uint32_t",
    parts: koffi.pointer(part),
    partCount: "size_t",
    control: "void *",
    controlLength: "size_t",
    flags: "int",
  });
  const receive = library.func("recvmsg", "intptr_t", ["int", koffi.pointer(message), "int"]);
  const sockets = new Int32Array(2);
  if (socketPair(familyUnix, streamClosedOnExec, 0, sockets) !== 0)
    throw new ToolError(`socketpair failed with errno ${koffi.errno()}`);
  const [ours = 0, theirs = 0] = sockets;
  try {
    await send(theirs);
    const control = Buffer.alloc(64);
    const parts = { base: Buffer.alloc(1), length: 1 };
    const fields = { name: null, nameLength: 0, parts, partCount: 1, control, controlLength: control.length, flags: 0 };
    if (receive(ours, fields, withoutWaitClosedOnExec) <= 0) throw new ToolError("the program sent no descriptor");
    // The descriptor follows a length and two integers.
    return control.readInt32LE(koffi.sizeof("size_t") + 8);
  } finally {
    for (const socket of sockets) closeSync(socket);
  }
}
