/*
 * A user's session. Each step must have its expected status; its answer goes into a transcript for the comparison.
 */
import assert from "node:assert/strict";
import { waitUntil } from "../../../kit/wait-until.ts";
import type { ApiObject, ApiServer } from "./api-server.ts";

const varying = new Set(["uid", "resourceVersion", "creationTimestamp", "time", "continue"]);

function comparable(value: unknown): string {
  return JSON.stringify(value, (field, inner: unknown) => {
    if (varying.has(field)) return "…";
    // Kubernetes orders these by their times in seconds, so the order depends on whether two writes share a second.
    return field === "managedFields" && Array.isArray(inner) ? inner.map(comparable).sort() : inner;
  });
}

export async function runSession(server: ApiServer): Promise<string[]> {
  assert.equal((await server.call("POST", "/api/v1/namespaces", { metadata: { name: "session" } })).status, 201);
  return [...(await sessionOf(server, "ConfigMap")), ...(await sessionOf(server, "Secret"))];
}

async function sessionOf(server: ApiServer, kind: string): Promise<string[]> {
  const resource = `${kind.toLowerCase()}s`;
  const path = `/api/v1/namespaces/session/${resource}`;
  const transcript: string[] = [];
  const objectOf = (name: string, value: string) => ({
    apiVersion: "v1",
    kind,
    metadata: { name },
    data: { value: btoa(value) },
  });
  const call = async (expected: number, method: string, suffix: string, sent?: object): Promise<ApiObject> => {
    const { status, body } = await server.call(method, path + suffix, sent);
    assert.equal(status, expected, `${method} ${path}${suffix}: ${JSON.stringify(body)}`);
    transcript.push(`${method} ${comparable(body)}`);
    return body;
  };
  const kubectl = (expected: number, typed: string, input?: object): void => {
    const { status, output } = server.kubectl(["--namespace=session", ...typed.split(" ")], JSON.stringify(input));
    assert.equal(status, expected, `kubectl ${typed}: ${output}`);
    transcript.push(`kubectl ${typed}: ${output}`);
  };

  const events = await server.watch(path);
  for (let number = 10; number < 35; number++) await call(201, "POST", "", objectOf(`o${number}`, "created"));
  await call(409, "POST", "", objectOf("o10", "again"));

  // Later pages show the revision of the first one.
  let page = await call(200, "GET", "?limit=10");
  await call(200, "DELETE", "/o34");
  while (page.metadata.continue !== undefined)
    page = await call(200, "GET", `?limit=10&continue=${page.metadata.continue}`);
  assert.equal(page.items?.at(-1)?.metadata.name, "o34");
  kubectl(0, `get ${resource} --chunk-size=7 --output=name`);

  const old = await call(200, "GET", "/o11");
  kubectl(0, `patch ${resource} o11 --type=merge --patch={"metadata":{"labels":{"patched":"yes"}}}`);
  await call(409, "PUT", "/o11", old);
  await call(200, "GET", "?labelSelector=patched");

  kubectl(0, "apply --server-side --filename=-", objectOf("applied", "first"));
  kubectl(1, "apply --server-side --field-manager=other --filename=-", objectOf("applied", "conflict"));
  kubectl(0, "apply --server-side --filename=-", objectOf("applied", "second"));

  kubectl(0, `delete ${resource} applied`);
  await call(404, "GET", "/applied");
  await call(200, "DELETE", "");
  assert.deepEqual((await call(200, "GET", "")).items, []);

  // 26 objects are added and deleted, and two are modified.
  await waitUntil(() => events.length >= 54, `all events of ${resource}`);
  return [...transcript, ...events.map(comparable)];
}
