/*
 * Makes the calls that test an etcd cluster at the start of a run, and again at its end. The end also asks the voters that
 * the file lacks, at the addresses that they advertise.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type MemberRecord, memberIdOf, refusals } from "../../../../core/index.ts";
import { requestOf } from "../../../../scenarios/run/session/convert.ts";
import { memberListText } from "../../../client/member-names.ts";
import { type AdminClient, CallError, needsToken, type Retrying, within } from "../../../cluster/admin-client.ts";
import { ClusterError, OptionError } from "../../../cluster/cluster-error.ts";
import { emptyRead } from "../../../drill/members/cluster.ts";
import type { NodesFile } from "../file/nodes-file.ts";
import { type Address, type AnsweringNode, addressesOf, callableUrlsOf, nodeOf } from "./addresses.ts";
import { awaitedIn } from "./comparison.ts";
import { workingAmong } from "./peer-evidence.ts";
import {
  type End,
  type Failure,
  isFailure,
  type Place,
  type Serving,
  type Start,
  type Survey,
  servingIn,
  votersOf,
} from "./survey.ts";

/** The time in which a healthy cluster passes the tests. */
export const healthyWithinMs = 20_000;
const attemptMsMin = 5_000;
const pauseMs = 500;
/** A node may miss one attempt, and two nodes may answer on both sides of a change of members. */
const roundsToConfirm = 3;

const listAlarms = { type: "alarm", action: "get", memberId: memberIdOf(0n), alarm: "none" } as const;
const listMembers = { type: "memberList", linearizable: false } as const;

export const isAboutUser = (reason: string): boolean => needsToken.test(reason) || reason === refusals.authFailed.text;

export interface TestedCluster {
  readonly file: NodesFile;
  readonly admin: AdminClient;
  /** A key of the drill that its load does not see. */
  readonly mark: string;
  /** Asks the node of the file at that position. */
  readonly versionOf?: (node: number) => Promise<string | undefined>;
}

/** Checks that the nodes are exactly the voters of one cluster without an alarm. It only reads. @throws ClusterError */
export async function testStart(cluster: TestedCluster, signal: AbortSignal): Promise<Start> {
  const { file, admin } = cluster;
  const start = await Promise.all(
    file.nodes.map(async ({ name, endpoint }, at) => {
      return { name, endpoint, answer: await ask(cluster, { endpoints: [endpoint], signal }, at) };
    }),
  );
  for (const { answer } of start) {
    const voters = votersOf(answer.members);
    const ids = start.flatMap((it) => (it.answer.clusterId === answer.clusterId ? it.answer.memberId : []));
    if (voters.length === start.length && voters.every(({ memberId }) => ids.includes(memberId))) continue;
    const remedy = voters.length > start.length ? "; add the missing voters to nodes" : "";
    throw new ClusterError(
      `${file.path} must list each voter of one cluster once; the voters are ${memberListText(voters)}${remedy}`,
    );
  }
  const [alarm] = (await admin.call(listAlarms, { endpoints: start.map(({ endpoint }) => endpoint), signal })).alarms;
  if (alarm === undefined) return start;
  const name = start.find(({ answer }) => answer.memberId === alarm.memberId)?.name ?? "a member";
  throw new ClusterError(`${name} has the alarm ${alarm.alarm}; remove its cause, and run etcdctl alarm disarm`);
}

/** Only root may read the hashes of the final reads. A member may refuse the old revision, but tests the role first. @throws CallError */
export async function testRole(admin: AdminClient, retrying: Retrying): Promise<void> {
  await admin.call({ type: "hashKv", revision: 1 }, retrying).catch((error: unknown) => {
    if (!(error instanceof CallError) || isAboutUser(error.reason)) throw error;
  });
}

/** An attempt that takes effect after its repetition must not add a revision to the run. @throws CallError */
export async function storeMark({ admin, mark: key }: TestedCluster, retrying: Retrying): Promise<void> {
  const compares = [{ key, target: "version", result: "equal", operand: 0 }] as const;
  await admin.call(
    requestOf({ op: "txn", compares, success: [{ op: "put", key, value: "start" }], failure: [] }),
    retrying,
  );
}

/** The member has applied each earlier change of members when it answers the read. */
async function ask({ admin, mark, versionOf }: TestedCluster, retrying: Retrying, node?: number): Promise<Serving> {
  const { header, count } = await admin.call({ ...emptyRead, key: Buffer.from(mark) }, retrying);
  const { members } = await admin.call(listMembers, retrying);
  const { clusterId, memberId, revision } = header;
  const version = node === undefined ? undefined : await versionOf?.(node);
  return { clusterId, memberId, revision, hasMark: count > 0, members, version };
}

export class ClusterTests {
  readonly start: Start;
  /** Those of the start. */
  readonly addresses: readonly Address[];
  /** By node: the addresses in its last answer. */
  readonly #answers = new Map<string, readonly Address[]>();
  readonly #cluster: TestedCluster;
  /** The last known list. It leads to the cluster when no node of the file is left. */
  #members: readonly MemberRecord[];

  constructor(cluster: TestedCluster, start: Start) {
    this.start = start;
    this.#cluster = cluster;
    this.#members = start[0]?.answer.members ?? [];
    this.addresses = start.flatMap((node) => this.#noteAnswer(node));
  }

  /** Which member has answered last at each node, and with which URLs. */
  get lastAddresses(): Address[] {
    return [...this.#answers.values()].flat();
  }

  /** Returns the members as that node lists them now, also without a quorum. Undefined if it does not answer. */
  async membersAt({ name, endpoint }: Pick<Place, "name" | "endpoint">): Promise<readonly MemberRecord[] | undefined> {
    const list = await this.#once(endpoint, (it) => this.#cluster.admin.call(listMembers, it));
    if (isFailure(list)) return undefined;
    const { header, members } = list;
    this.#noteAnswer({ name, endpoint, answer: { memberId: header.memberId, members } });
    return members;
  }

  /** The next survey looks for these members if no node of the file serves. */
  noteList(members: readonly MemberRecord[]): void {
    this.#members = members;
  }

  /** Asks until each voter serves. It only reads. @param goesOn gets the voters that are awaited, and may end the wait */
  async untilVotersServe(goesOn: (awaited: readonly string[]) => boolean): Promise<Survey> {
    for (let calmRounds = 0; ; await pause(pauseMs)) {
      const survey = await this.#survey();
      const awaited = awaitedIn(survey);
      calmRounds = awaited.length === 0 ? calmRounds + 1 : 0;
      if (calmRounds === 0 ? !goesOn(awaited) : calmRounds >= roundsToConfirm || this.#isAsAtStart(survey))
        return survey;
    }
  }

  /** Call it after the load, because its put adds a revision that the history lacks. */
  async end(survey: Survey): Promise<End> {
    const { admin, mark: key } = this.#cluster;
    const serving = servingIn(survey);
    // A cluster with the alarm CORRUPT serves no read.
    const endpoints = (serving.length > 0 ? serving : survey.nodes).map(({ endpoint }) => endpoint);
    const timeoutMs = serving.length > 0 ? healthyWithinMs : pauseMs * roundsToConfirm;
    const attempt = <Result>(call: (retrying: Retrying) => Promise<Result>) =>
      within({ timeoutMs }, (signal) => call({ endpoints, signal })).catch(failureOf);
    // The put may be the call that raises the alarm NOSPACE.
    const put = await attempt((it) => admin.call(requestOf({ op: "put", key, value: "end" }), it));
    const listed = await attempt((it) => admin.call(listAlarms, it));
    return { ...survey, put: isFailure(put) ? put : undefined, alarms: isFailure(listed) ? listed : listed.alarms };
  }

  #isAsAtStart({ nodes }: Survey): boolean {
    return nodes.every(({ answer }) => !isFailure(answer) && votersOf(answer.members).length === nodes.length);
  }

  async #survey(): Promise<Survey> {
    const nodes = await Promise.all(
      this.start.map(async ({ name, endpoint }, at) => {
        return { name, endpoint, answer: await this.#once(endpoint, (it) => ask(this.#cluster, it, at)) };
      }),
    );
    const ofFile = servingIn({ nodes, others: new Map() });
    this.#noteMembers(ofFile);
    for (const node of ofFile) this.#noteAnswer(node);
    const further = votersOf(this.#members).filter(
      (it) =>
        it.name !== "" &&
        nodeOf(this.addresses, it) === undefined &&
        !ofFile.some(({ answer }) => answer.memberId === it.memberId),
    );
    const others = new Map(
      await Promise.all(further.map(async (it) => [it.memberId, await this.#askVoter(it)] as const)),
    );
    const serving = servingIn({ nodes, others });
    this.#noteMembers(serving);
    const { admin, file } = this.#cluster;
    const unreached = [...others].flatMap(([id, { answer }]) => (isFailure(answer) ? id : []));
    const working = await workingAmong(unreached, serving, { admin, electionTimeoutMs: file.electionTimeoutMs });
    const addresses = [...this.addresses, ...this.lastAddresses];
    return { addresses, nodes, others, working, members: this.#members };
  }

  #noteAnswer(node: AnsweringNode): Address[] {
    const addresses = addressesOf(node);
    this.#answers.set(node.name, addresses);
    return addresses;
  }

  #noteMembers(serving: readonly Place<Serving>[]): void {
    const listed = new Map(serving.flatMap(({ answer }) => answer.members).map((it) => [it.memberId, it]));
    if (listed.size > 0) this.#members = [...listed.values()];
  }

  async #askVoter(voter: MemberRecord): Promise<Place> {
    const { name, memberId, clientUrls } = voter;
    const failed = (reason: string): Failure => ({ reason, isOfUser: false });
    let place: Place = {
      name,
      endpoint: clientUrls.join(),
      answer: failed("it advertises only local addresses, or none with TLS"),
    };
    for (const endpoint of callableUrlsOf(this.#cluster.file, voter)) {
      const answer = await this.#once(endpoint, (it) => ask(this.#cluster, it));
      if (!isFailure(answer) && answer.memberId === memberId) return { name, endpoint, answer };
      place = { name, endpoint, answer: isFailure(answer) ? answer : failed("another member answers at that address") };
    }
    return place;
  }

  /** Without repetitions, because a removed node would delay each survey. */
  #once<Result>(endpoint: string, call: (retrying: Retrying) => Promise<Result>): Promise<Result | Failure> {
    const timeoutMs = Math.max(attemptMsMin, 5 * this.#cluster.file.electionTimeoutMs);
    const onRetry = (failure: CallError): never => {
      throw failure;
    };
    return within({ timeoutMs }, (signal) => call({ endpoints: [endpoint], signal, onRetry })).catch(failureOf);
  }
}

/** An advertised address that is no endpoint gives an OptionError. */
function failureOf(error: unknown): Failure {
  if (error instanceof CallError) return { reason: error.reason, isOfUser: isAboutUser(error.reason) };
  if (error instanceof OptionError) return { reason: error.message, isOfUser: false };
  throw error;
}
