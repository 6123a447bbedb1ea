/*
 * What `startCluster` returns. Each fault has taken effect when its promise resolves, and may be repeated.
 */
import type { Certificates } from "./certificates.ts";
import type { ProcessState } from "./process/supervisor.ts";

export interface Cluster {
  readonly members: readonly ClusterMember[];
  /** The client URL of each member. */
  readonly endpoints: string[];
  /** Holds data, logs and certificates until the cluster closes. */
  readonly directory: string;
  /** The files that a client needs; undefined without TLS. */
  readonly certificates: Certificates | undefined;
  /** Options for the constructor of npm `etcd3`. @param user default: root, if the cluster has users */
  clientOptions(user?: string): ClientOptions;
  member(name: string): ClusterMember;
  /** Waits for a leader that a majority confirms. It never returns a leader that was killed, paused or isolated. */
  leader(): Promise<ClusterMember>;
  /** Waits until every running member serves linearizable reads, except those cut off from the majority. */
  ready(): Promise<void>;
  /** The link between two members: both directions, or with `oneWay` only the data that `from` sends. */
  link(from: MemberOrName, to: MemberOrName, options?: { readonly oneWay?: boolean }): ClusterLink;
  /** Cuts the links between the groups. The members that are in no group form one more group. */
  partition(...groups: readonly (readonly MemberOrName[])[]): Promise<void>;
  /** Repairs all links, resumes and starts all members, and waits until they serve. */
  heal(): Promise<void>;
  /** Kills the members and deletes their files. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export type MemberOrName = ClusterMember | string;

export interface ClusterMember {
  readonly name: string;
  /** The client URL. It stays the same after a restart. */
  readonly endpoint: string;
  readonly peerUrl: string;
  readonly dataDir: string;
  readonly logFile: string;
  /** undefined while the member is down. */
  readonly pid: number | undefined;
  readonly state: ProcessState;
  /** The output of the process and of its previous incarnations. */
  readonly log: string;
  /** Waits for the end of the current process. Returns how it ended: "exit code 1", "SIGKILL". */
  ended(): Promise<string>;
  /** SIGKILL. */
  kill(): Promise<void>;
  /** SIGTERM: a leader first transfers its leadership. */
  stop(): Promise<void>;
  /** SIGSTOP: connections stay open and get no answers. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Kills the process, if any, and starts one on the same data. Waits until it serves, if it reaches a majority. */
  restart(): Promise<void>;
  /** Cuts its links to all other members. Clients still reach it. */
  isolate(): Promise<void>;
  /** Repairs its links. */
  heal(): Promise<void>;
}

export interface ClusterLink {
  /** Loses all data without notifying either member. */
  isolate(): Promise<void>;
  /** Holds all data back until `resume`. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Closes its connections and each new one. */
  kill(): Promise<void>;
  /** Closes its connections and accepts new ones. */
  restart(): Promise<void>;
  /** Ends any fault of this link. */
  heal(): Promise<void>;
}

export interface ClientOptions {
  readonly hosts: string[];
  readonly credentials?: { readonly rootCertificate: Buffer; readonly certChain: Buffer; readonly privateKey: Buffer };
  readonly auth?: { readonly username: string; readonly password: string };
}
