/*
 * An operator's running cluster during one drill. `open` changes nothing and refuses a cluster that is not healthy.
 * `close` repairs the nodes, then deletes the drill's keys and leases.
 */
import { randomBytes } from "node:crypto";
import { refusals } from "../../../core/index.ts";
import { EtcdClient } from "../../client/client.ts";
import { memberListText } from "../../client/member-names.ts";
import { plainRange } from "../../client/plain-range.ts";
import { AdminClient, CallError, within } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { KeyScope } from "./key-scope.ts";
import { NodeControl } from "./node-control.ts";
import type { NodesFile } from "./nodes-file.ts";
import { findOtherWriter } from "./other-writers.ts";
import { ScopedClient } from "./scoped-client.ts";

const read = { ...plainRange, key: Buffer.from("/faultline-drill/"), countOnly: true };
const healthyWithinMs = 20_000;
const cleanWithinMs = 120_000;

export class Nodes {
  readonly file: NodesFile;
  readonly control: NodeControl;
  /** One for each node. The caller closes them. */
  readonly clients: readonly EtcdClient[];
  /** Set by `close`: why the checks cannot explain every revision. */
  otherWriter: string | undefined;
  readonly #admin: AdminClient;
  readonly #scope: KeyScope;

  /** @throws ClusterError */
  static async open(file: NodesFile, signal: AbortSignal): Promise<Nodes> {
    const admin = new AdminClient(file.credentials);
    try {
      await new NodeControl(file).checkLogins();
      const revision = await within({ timeoutMs: healthyWithinMs, signal }, (limit) =>
        checkCluster(file, admin, limit),
      );
      return new Nodes(file, admin, new KeyScope(randomBytes(8).readBigUInt64BE() >> 2n, revision));
    } catch (error) {
      admin.close();
      if (!(error instanceof CallError)) throw error;
      throw new ClusterError(
        `${error.message}; a drill begins only when every node serves; check endpoint, cacert, cert and key in ${file.path}`,
      );
    }
  }

  private constructor(file: NodesFile, admin: AdminClient, scope: KeyScope) {
    this.file = file;
    this.#admin = admin;
    this.#scope = scope;
    this.control = new NodeControl(file);
    this.clients = file.nodes.map(({ endpoint }) => new ScopedClient(admin.clientOptionsOf(endpoint), scope));
  }

  /** @throws ClusterError that says what is left to do */
  async close(): Promise<void> {
    try {
      await this.control.close();
      await within({ timeoutMs: cleanWithinMs }, (signal) => this.#clean(signal));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const problem =
        error instanceof CallError ? `a node does not serve after its repair: ${error.message}` : error.message;
      throw new ClusterError(`${problem}\nthen delete the drill's keys: etcdctl del --prefix ${this.#scope.prefix}`);
    } finally {
      this.#admin.close();
    }
  }

  async #clean(signal: AbortSignal): Promise<void> {
    await readEverywhere(this.file, this.#admin, signal);
    const retrying = { endpoints: this.file.nodes.map(({ endpoint }) => endpoint), signal };
    for (const leaseId of this.#scope.leases) {
      await this.#admin.call({ type: "leaseRevoke", leaseId }, retrying).catch((error: unknown) => {
        if (!(error instanceof CallError && error.reason === refusals.leaseNotFound.text)) throw error;
      });
    }
    const { header } = await this.#admin.call({ type: "deleteRange", ...this.#scope.keys, prevKv: false }, retrying);
    const client = new EtcdClient(this.#admin.clientOptionsOf(retrying.endpoints[0] ?? ""));
    this.otherWriter = await findOtherWriter(client, this.#scope, header.revision).finally(() => client.close());
  }
}

const readEverywhere = ({ nodes }: NodesFile, admin: AdminClient, signal: AbortSignal) =>
  Promise.all(nodes.map(async ({ endpoint }) => (await admin.call(read, { endpoints: [endpoint], signal })).header));

/** Checks that the nodes are exactly the voters of one cluster. @returns a revision that all of them have applied */
async function checkCluster(file: NodesFile, admin: AdminClient, signal: AbortSignal): Promise<number> {
  const headers = await readEverywhere(file, admin, signal);
  const endpoints = file.nodes.map(({ endpoint }) => endpoint);
  const { members, header } = await admin.call({ type: "memberList", linearizable: true }, { endpoints, signal });
  const voters = members.filter(({ isLearner }) => !isLearner);
  const ids = headers.filter(({ clusterId }) => clusterId === header.clusterId).map(({ memberId }) => memberId);
  if (voters.length !== headers.length || !voters.every(({ memberId }) => ids.includes(memberId))) {
    throw new ClusterError(
      `${file.path} must list each voter of one cluster once; the voters are ${memberListText(voters)}`,
    );
  }
  return Math.min(...headers.map(({ revision }) => revision));
}
