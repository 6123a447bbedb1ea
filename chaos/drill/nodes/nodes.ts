/*
 * An operator's running cluster during one drill. `open` changes nothing and refuses a cluster that is not healthy.
 * `close` repairs the nodes, then deletes the drill's keys and leases.
 */
import { randomBytes } from "node:crypto";
import { refusals } from "../../../core/index.ts";
import type { EtcdClient } from "../../client/client.ts";
import { memberListText } from "../../client/member-names.ts";
import { plainRange } from "../../client/plain-range.ts";
import { AdminClient, CallError, needsToken, within } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import type { ClusterOptions } from "../cluster-options.ts";
import { KeyScope } from "./key-scope.ts";
import { LoggedInClient } from "./logged-in-client.ts";
import { checkLogins } from "./node-commands.ts";
import { NodeControl } from "./node-control.ts";
import type { NodesFile } from "./nodes-file.ts";
import { findOtherWrites, type OtherWrites } from "./other-writers.ts";
import { ScopedClient } from "./scoped-client.ts";

/** A linearizable read that touches no key of the operator. */
export const emptyRead = { ...plainRange, key: Buffer.from("/faultline-drill/"), countOnly: true };
const healthyWithinMs = 20_000;
const cleanWithinMs = 120_000;

export class Nodes {
  readonly file: NodesFile;
  readonly control: NodeControl;
  /** One for each node. The caller closes them. */
  readonly clients: readonly EtcdClient[];
  /** Set by `close`: why the checks cannot explain every revision. */
  otherWrites: OtherWrites | undefined;
  /** A sentence for each fault whose command succeeded without an effect. */
  readonly faultsWithoutEffect: string[] = [];
  readonly #admin: AdminClient;
  readonly #scope: KeyScope;

  /** @throws ClusterError */
  static async open(
    file: NodesFile,
    { signal, directory }: Pick<ClusterOptions, "signal" | "directory">,
  ): Promise<Nodes> {
    const admin = new AdminClient(file.credentials);
    try {
      await checkLogins(file);
      const revision = await within({ timeoutMs: healthyWithinMs, signal }, (limit) =>
        checkCluster(file, admin, limit),
      );
      const scope = new KeyScope(randomBytes(8).readBigUInt64BE() >> 2n, revision);
      return new Nodes(file, admin, scope, new NodeControl(file, directory));
    } catch (error) {
      admin.close();
      if (!(error instanceof CallError)) throw error;
      const isAboutUser = needsToken.test(error.reason) || error.reason === refusals.authFailed.text;
      const remedy = isAboutUser
        ? "the cluster requires a user with the role root; set user and password"
        : "a drill begins only when every node serves; check endpoint, cacert, cert and key";
      throw new ClusterError(`${error.message}; ${remedy} in ${file.path}`);
    }
  }

  private constructor(file: NodesFile, admin: AdminClient, scope: KeyScope, control: NodeControl) {
    this.file = file;
    this.#admin = admin;
    this.#scope = scope;
    this.control = control;
    this.clients = file.nodes.map(
      ({ endpoint }) => new ScopedClient(admin.clientOptionsOf(endpoint), scope, file.credentials.user),
    );
  }

  /** @throws ClusterError that says what is left to do */
  async close(): Promise<void> {
    try {
      await this.control.close();
      await within({ timeoutMs: cleanWithinMs }, (signal) => this.#clean(signal));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      const repairs = [...this.control.lastRepairs.values()].map(({ node, text }) => `; ${node.name} got ${text}`);
      const problem =
        error instanceof CallError
          ? `a node does not serve after its repair: ${error.message}${repairs.join("")}`
          : error.message;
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
    const client = new LoggedInClient(
      this.#admin.clientOptionsOf(retrying.endpoints[0] ?? ""),
      this.file.credentials.user,
    );
    this.otherWrites = await findOtherWrites(client, this.#scope, header.revision).finally(() => client.close());
  }
}

const readEverywhere = ({ nodes }: NodesFile, admin: AdminClient, signal: AbortSignal) =>
  Promise.all(
    nodes.map(async ({ endpoint }) => (await admin.call(emptyRead, { endpoints: [endpoint], signal })).header),
  );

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
