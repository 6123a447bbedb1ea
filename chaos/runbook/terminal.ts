/*
 * Connects the command that a user types to the background process that holds a run. They talk through a unix socket
 * in the directory of the run, which only its owner can enter. The command sends one request, and receives text and an
 * exit code. A command that ends its side of the connection earlier interrupts the run.
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { printLines } from "../../reports/host/print.ts";

export type TerminalRequest = "continue" | "skip" | "stop";
type Message = { readonly stream: "stdout" | "stderr"; readonly text: string } | { readonly exitCode: number };

export const socketIn = (directory: string): string => join(directory, "control");

/**
 * Sends the request and prints the output of the run.
 *
 * @returns the exit code; undefined if the background process ended without one
 */
export async function attach(
  directory: string,
  request: TerminalRequest,
  signal: AbortSignal,
): Promise<number | undefined> {
  const socket = connect(socketIn(directory));
  await once(socket, "connect");
  socket.write(request);
  if (signal.aborted) socket.end();
  signal.addEventListener("abort", () => socket.end());
  for await (const line of createInterface({ input: socket })) {
    const message: Message = JSON.parse(line);
    if ("exitCode" in message) {
      socket.destroy();
      return message.exitCode;
    }
    // JSON keeps the names of its fields, which the mask of words could change.
    if (message.text.startsWith("{")) process[message.stream].write(message.text);
    else printLines(process[message.stream], [message.text.replace(/\n$/, "")]);
  }
  return undefined;
}

/** The side of the background process. It serves one command at a time. */
export class Terminal {
  readonly #server: Server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket));
  readonly #onInterrupt: () => void;
  #attached: Socket | undefined;
  #onRequest: ((request: TerminalRequest) => void) | undefined;

  constructor(onInterrupt: () => void) {
    this.#onInterrupt = onInterrupt;
  }

  async listen(directory: string): Promise<void> {
    await once(this.#server.listen(socketIn(directory)), "listening");
  }

  /** Waits for the next command. Returns "stop" if none comes in time, or the signal is aborted. */
  next(timeoutMs: number, signal: AbortSignal): Promise<TerminalRequest> {
    return new Promise((resolve) => {
      const stop = (): void => this.#onRequest?.("stop");
      const timer = setTimeout(stop, signal.aborted ? 0 : timeoutMs);
      signal.addEventListener("abort", stop);
      this.#onRequest = (request) => {
        clearTimeout(timer);
        signal.removeEventListener("abort", stop);
        this.#onRequest = undefined;
        resolve(request);
      };
    });
  }

  print(stream: "stdout" | "stderr", lines: readonly string[]): void {
    this.#attached?.write(lineOf({ stream, text: `${lines.join("\n")}\n` }));
  }

  /** Ends the attached command. */
  exit(exitCode: number): void {
    this.#attached?.end(lineOf({ exitCode }));
    this.#attached = undefined;
  }

  close(): void {
    this.#server.close();
  }

  #accept(socket: Socket): void {
    const leave = (): void => {
      if (this.#attached === socket) this.#onInterrupt();
      else socket.destroy();
    };
    socket.on("end", leave).on("error", leave);
    socket.once("data", (bytes) => {
      if (this.#onRequest === undefined) {
        const text = "faultline: another command is running this runbook; wait for it, or press Ctrl-C there\n";
        socket.end(lineOf({ stream: "stderr", text }) + lineOf({ exitCode: 2 }));
        return;
      }
      const request = bytes.toString();
      this.#attached = socket;
      this.#onRequest(request === "skip" || request === "stop" ? request : "continue");
    });
  }
}

const lineOf = (message: Message): string => `${JSON.stringify(message)}\n`;
