/*
 * One kube-apiserver on the loopback address, and two ways to call it: kubectl and plain HTTPS.
 */
import { spawnSync } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as pause } from "node:timers/promises";
import { freePorts } from "../../../../chaos/cluster/link/free-ports.ts";
import { Supervisor } from "../../../../chaos/cluster/process/supervisor.ts";
import type { Programs } from "./programs.ts";

/** The fields of objects and lists that the test reads. */
export interface ApiObject {
  readonly metadata: { readonly name?: string; readonly resourceVersion?: string; readonly continue?: string };
  readonly items?: readonly ApiObject[];
}

export interface ApiEvent {
  readonly type: string;
  readonly object: ApiObject;
}

const name = "kube-apiserver";
/** Only ends a run that hangs. */
export const limitMs = 300_000;

export class ApiServer {
  readonly #programs: Programs;
  readonly #supervisor = new Supervisor();
  readonly #directory = this.#supervisor.temporaryDirectory("faultline-kubernetes-");
  readonly #logFile = join(this.#directory, "log");
  /** The server creates it, together with the certificate of its authority. */
  readonly #certificate = join(this.#directory, "apiserver.crt");
  readonly #token = randomUUID();
  #url = "";
  #isClosed = false;

  constructor(programs: Programs) {
    this.#programs = programs;
  }

  /** Writes the server's files, and returns the words that start it. */
  async command(storeUrls: string): Promise<readonly string[]> {
    const [port] = await freePorts(1);
    this.#url = `https://127.0.0.1:${port}`;
    const [keyFile, tokenFile] = [join(this.#directory, "accounts.key"), join(this.#directory, "tokens.csv")];
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    writeFileSync(keyFile, privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(tokenFile, `${this.#token},admin,1,system:masters\n`);
    return [
      this.#programs.apiServer,
      `--etcd-servers=${storeUrls}`,
      ...["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", `--secure-port=${port}`],
      ...[`--cert-dir=${this.#directory}`, `--token-auth-file=${tokenFile}`, "--authorization-mode=RBAC"],
      ...[`--service-account-key-file=${keyFile}`, `--service-account-signing-key-file=${keyFile}`],
      ...[`--service-account-issuer=${this.#url}`, "--service-cluster-ip-range=10.0.0.0/24"],
      // The reconciler refuses a loopback address.
      "--endpoint-reconciler-type=none",
      "--watch-cache-sizes=configmaps#0",
    ];
  }

  /** Resolves when the server is ready. */
  async start(storeUrls: readonly string[]): Promise<void> {
    const [command = "", ...args] = await this.command(storeUrls.join(","));
    await this.#supervisor.start({ name, command, args, env: {}, logFile: this.#logFile });
    let state = "";
    for (const endMs = performance.now() + limitMs; performance.now() < endMs; await pause(500)) {
      state = await this.#send("GET", "/readyz").then(text, String);
      if (state === "ok") return;
      if (this.#supervisor.stateOf(name) === "down") break;
    }
    throw new Error(`${name} did not become ready: ${state}\n${readFileSync(this.#logFile, "utf8").slice(-3_000)}`);
  }

  kubectlCommand(args: readonly string[]): readonly string[] {
    const credentials = [`--token=${this.#token}`, `--certificate-authority=${this.#certificate}`];
    return [this.#programs.kubectl, `--server=${this.#url}`, ...credentials, "--kubeconfig=/dev/null", ...args];
  }

  /** Returns the exit code and everything that kubectl printed. */
  kubectl(args: readonly string[], input = ""): { readonly status: number | null; readonly output: string } {
    const [command = "", ...words] = this.kubectlCommand(args);
    const { status, stdout, stderr, error } = spawnSync(command, words, {
      env: { HOME: this.#directory },
      input,
      encoding: "utf8",
      timeout: limitMs,
    });
    if (error !== undefined) throw error;
    return { status, output: stdout + stderr };
  }

  async call(
    method: string,
    path: string,
    body?: object,
  ): Promise<{ readonly status: number | undefined; readonly body: ApiObject }> {
    const response = await this.#send(method, path, body);
    return { status: response.statusCode, body: JSON.parse(await text(response)) };
  }

  /**
   * Returns a list that receives the events of a collection from now on. A store without a leader may end the watch.
   * Like an informer, it then continues after its last event.
   */
  async watch(path: string): Promise<readonly ApiEvent[]> {
    const list = (await this.call("GET", path)).body;
    const events: ApiEvent[] = [];
    const follow = async (): Promise<void> => {
      for (; ; await pause(200)) {
        const { resourceVersion } = (events.at(-1)?.object ?? list).metadata;
        const response = await this.#send("GET", `${path}?watch=true&resourceVersion=${resourceVersion}`);
        for await (const line of createInterface(response)) {
          const event: ApiEvent = JSON.parse(line);
          if (response.statusCode === 200 && event.type !== "ERROR") events.push(event);
        }
      }
    };
    follow().catch((error: unknown) => {
      if (!this.#isClosed) throw error;
    });
    return events;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#supervisor.close();
  }

  #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const headers = { authorization: `Bearer ${this.#token}`, "content-type": "application/json" };
      request(this.#url + path, { method, headers, ca: readFileSync(this.#certificate) }, resolve)
        .on("error", reject)
        .end(JSON.stringify(body));
    });
  }
}
