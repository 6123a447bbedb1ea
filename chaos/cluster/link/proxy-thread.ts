/*
 * Runs the proxies of a cluster in a thread of their own. In the thread of a test they would stop whenever the test
 * blocks: `execSync("etcdctl put …")` or a breakpoint would cut all links.
 */
import { Worker } from "node:worker_threads";
import { compiledFile } from "../programs.ts";
import type { ProxyRequest } from "./proxy-worker.ts";

export class ProxyThread {
  readonly #worker = new Worker(compiledFile("bundles/proxy-worker.js"), { execArgv: [], env: {} });
  readonly #waiting: { resolve(answer: number | string): void; reject(error: Error): void }[] = [];
  #failure: Error | undefined;

  constructor() {
    this.#worker.on("message", (answer: number | string) => this.#waiting.shift()?.resolve(answer));
    this.#worker.on("error", (error: Error) => this.#fail(error));
    this.#worker.on("exit", () => this.#fail(new Error("the proxies of the cluster are closed")));
  }

  /** Resolves when the request has taken effect. */
  request(request: ProxyRequest): Promise<number | string> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#worker.postMessage(request);
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const { reject } of this.#waiting.splice(0)) reject(this.#failure);
  }
}
