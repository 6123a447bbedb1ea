/*
 * Calls the functions of a worker thread. The worker answers each call with one message, in order. An error in a function
 * ends the worker, and rejects that call and all later ones.
 */
import { on } from "node:events";
import { parentPort, Worker } from "node:worker_threads";
import { basicEnvironment, type ProgramName, programFile } from "./programs.ts";

type Functions = { readonly [name: string]: (...args: never[]) => unknown };

export class Thread<Api extends Functions> {
  readonly #worker: Worker;
  readonly #waiting: { resolve(answer: unknown): void; reject(error: Error): void }[] = [];
  #failure: Error | undefined;

  /** @param variables its environment */
  constructor(program: ProgramName, variables: NodeJS.ProcessEnv = {}) {
    const { NODE_OPTIONS = "" } = basicEnvironment();
    this.#worker = new Worker(programFile(program), { execArgv: [], env: { ...variables, NODE_OPTIONS } });
    this.#worker.on("message", (answer: unknown) => this.#waiting.shift()?.resolve(answer));
    this.#worker.on("error", (error: Error) => this.#fail(error));
    this.#worker.on("exit", () => this.#fail(new Error(`the thread ${program} is closed`)));
  }

  call<Name extends keyof Api>(name: Name, ...args: Parameters<Api[Name]>): Promise<Awaited<ReturnType<Api[Name]>>> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#worker.postMessage({ name, args });
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  /** Does not wait. If the call fails, the next one reports that error. */
  tell<Name extends keyof Api>(name: Name, ...args: Parameters<Api[Name]>): void {
    this.call(name, ...args).catch(() => undefined);
  }

  /** Sets whether the process must wait for the end of this thread. At first it must. */
  holdProcess(isHeld: boolean): void {
    if (isHeld) this.#worker.ref();
    else this.#worker.unref();
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure);
  }
}

/** The worker's side. */
export async function serve(api: Functions): Promise<void> {
  if (parentPort === null) return;
  for await (const [{ name, args }] of on(parentPort, "message")) {
    parentPort.postMessage(await api[name]?.(...(args as never[])));
  }
}
