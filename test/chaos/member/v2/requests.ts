/*
 * Sends requests of API v2, written as one line: method, path below /v2, and an optional body.
 */
import { vi } from "vitest";
import { run } from "../../../../chaos/ctl/etcdctl.ts";
import { printedBy } from "../../../kit/printed.ts";
import type { RealCluster } from "../../../kit/real-members.ts";

export const urlOf = (cluster: RealCluster, position = 0): string =>
  `http://127.0.0.1:${cluster.clientPorts[position]}`;

/** Resolves when the headers have arrived. @param login name:password */
export function send(url: string, line: string, login?: string): Promise<Response> {
  const [method = "", path = "", body] = line.split(" ");
  const headers = {
    "content-type": body?.startsWith("{") === true ? "application/json" : "application/x-www-form-urlencoded",
    ...(login === undefined ? {} : { authorization: `Basic ${btoa(login)}` }),
  };
  return fetch(`${url}/v2${path}`, { method, headers, body: body ?? null });
}

export interface NodeJson {
  readonly key: string;
  readonly value?: string;
  readonly modifiedIndex: number;
  readonly nodes?: readonly NodeJson[];
}

/** Returns the status and the fields of the answer. */
export async function ask(url: string, line: string, login?: string): Promise<{ status: number; node: NodeJson }> {
  const response = await send(url, line, login);
  return { status: response.status, ...JSON.parse((await response.text()) || "{}") };
}

/** Writes until the next index is 11, so that the answers of two servers have the same indexes. */
export async function alignIndex(url: string): Promise<void> {
  while ((await ask(url, "PUT /keys/_align value=1")).node.modifiedIndex < 10);
}

/** Makes a call of API v3 through the JSON gateway. @throws if it fails */
export async function callV3(url: string, path: string, request: object = {}, token?: string): Promise<string> {
  const headers = token === undefined ? {} : { authorization: token };
  const response = await fetch(`${url}/v3/${path}`, { method: "POST", headers, body: JSON.stringify(request) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${text}`);
  return text;
}

/** Runs our etcdctl in this process with ETCDCTL_API=2. */
export function ctlV2(...args: readonly string[]): ReturnType<typeof printedBy> {
  vi.stubEnv("ETCDCTL_API", "2");
  for (const limit of ["DIAL", "COMMAND"]) vi.stubEnv(`ETCDCTL_${limit}_TIMEOUT`, "120s");
  return printedBy(() => run(args)).finally(() => vi.unstubAllEnvs());
}
