/*
 * The faults that an operator makes through etcd's API: membership changes, defragmentations, upgrades, and the
 * disarming of alarms.
 */

import { type FaultResult, skipped, terminateWithinMs } from "../../../../scenarios/drive/fault-effect.ts";
import type { GrpcClient } from "../../../../scenarios/drive/grpc-client.ts";
import { joinAttemptsMax, joinPauseMs } from "../../../../scenarios/drive/join-rules.ts";
import type { Operator } from "../../../../scenarios/drive/machines.ts";
import type { BytesResult, CallResult, Cancel } from "../../../../scenarios/drive/member-client.ts";
import { ready, type Work, waitFor } from "../../../../scenarios/drive/work.ts";
import { driveOperator, type OperatorWorld } from "../../../../scenarios/server/etcd/operator-driver.ts";
import { defragmentResultOf } from "../../../../scenarios/server/etcd/operator-results.ts";
import {
  allowedWithinMs,
  minorOf,
  objectionToRelease,
  type Versions,
  versionsIn,
} from "../../../../scenarios/server/etcd/release-rules.ts";
import { AlarmDisarmer } from "../../../../scenarios/session/alarm-disarmer.ts";
import {
  joiningOf,
  type MemberChange,
  namesOf,
  needsOperator,
  OperatorSession,
  objectionTo,
} from "../../../../scenarios/session/operator.ts";
import type { GuestNode } from "../../world/node.ts";
import type { Stage } from "../../world/stage.ts";
import { dialOf } from "./dial.ts";
import { type EtcdProgram, programOf } from "./etcd-program.ts";
import type { EtcdMember } from "./member.ts";

const answerMs = 3_000;
const transferMs = 500;
const askAgainMs = 200;

type Done = (result: FaultResult) => void;

export class EtcdOperator implements Operator {
  readonly delaysFaults = false;
  readonly #stage: Stage;
  readonly #members: readonly EtcdMember[];
  readonly #clients: readonly GrpcClient[];
  readonly #alarms: AlarmDisarmer;
  readonly #joinAttempts = new Map<GuestNode, number>();
  #isDisarming = false;

  /** @param clients one for each member */
  constructor(stage: Stage, members: readonly EtcdMember[], clients: readonly GrpcClient[]) {
    this.#stage = stage;
    this.#members = members;
    this.#clients = clients;
    this.#alarms = new AlarmDisarmer({ members: members.length, canAnswer: this.#canAnswer });
  }

  change(change: MemberChange, leader: string | undefined): Work<FaultResult> {
    const [[from], [to]] = [this.#named([leader ?? ""]), this.#named(change.transferTo)];
    return waitFor((done) => (from && to ? this.#transfer({ from, to }, done) : this.#change(change, done)));
  }

  #change(change: MemberChange, done: Done): void {
    const objection = objectionTo(change, (name) => this.#named([name])[0]?.membership ?? "later");
    if (objection !== undefined) {
      done(skipped(`${objection.member} ${objection.text}`, [objection.member]));
      return;
    }
    const session = new OperatorSession({ change, members: this.#members, canAnswer: this.#canAnswer });
    let result: FaultResult | undefined;
    const handle: OperatorWorld["handle"] = (output) => {
      if (output.type !== "finished") return;
      result = { members: namesOf(change), detail: output.detail, skipped: output.problem };
      if (!output.problem) this.#apply(change);
      done(result);
    };
    driveOperator(session, { ...this.#world, handle, isOver: () => result !== undefined }, () => undefined);
  }

  /** Asks the leader at once. A session would need several turns to find it, and later faults may rely on the transfer. */
  #transfer({ from, to }: { readonly from: GuestNode; readonly to: GuestNode }, done: Done): void {
    const [members, targetId] = [[to.name], this.#memberOf(to).loggedId];
    if (targetId === undefined) done(skipped("it has not started yet", members));
    else {
      this.#withTimeLimit<CallResult>(
        (answer) => this.#clientOf(from).call({ type: "moveLeader", targetId }, {}, answer),
        (result) => {
          if (result?.type === "status") done(skipped(`${from.name} refused: ${result.text}`, members));
          else if (result?.type === "reply" || to.belief?.role === "leader") done({ members, detail: "carried out" });
          else done(skipped(`it did not lead within ${transferMs} ms`, members));
        },
        transferMs,
      );
    }
  }

  /** Starts a new member again that has tried to join too early, unless that has happened too often. */
  repeatJoin(member: GuestNode): boolean {
    const attempts = (this.#joinAttempts.get(member) ?? 0) + 1;
    this.#joinAttempts.set(member, attempts);
    if (attempts > joinAttemptsMax) return false;
    this.#stage.timeline.later(joinPauseMs, () => this.#join(this.#memberOf(member)));
    return true;
  }

  disarm({ isHealing }: { readonly isHealing: boolean }): void {
    const { nowMs, plan } = this.#stage;
    if (isHealing && !needsOperator(plan)) return;
    this.#alarms.begin(nowMs());
    if (this.#isDisarming) return;
    this.#isDisarming = true;
    driveOperator(this.#alarms, { ...this.#world, isOver: () => this.#alarms.isIdle(nowMs()) }, () => {
      this.#isDisarming = false;
    });
  }

  stopDisarming(done: () => void): void {
    this.#alarms.begin(Number.NEGATIVE_INFINITY);
    if (this.#isDisarming) this.#stage.timeline.later(askAgainMs, () => this.stopDisarming(done));
    else done();
  }

  defragment(name: string): Work<FaultResult> {
    const [path, { notice }] = ["/etcdserverpb.Maintenance/Defragment", this.#stage];
    return waitFor((done) => {
      this.#withTimeLimit<BytesResult>(
        (answer) => this.#clientOf({ name }).callBytes(path, new Uint8Array(), {}, answer),
        (answer) => {
          if (answer?.type === "bytes") notice(name, "defragmentFinished");
          done(defragmentResultOf(name, answer));
        },
      );
      notice(name, "defragmentStarted");
    });
  }

  enableDowngrade(name: string, version: string): Work<FaultResult> {
    const members = [name];
    return waitFor((done) =>
      this.#withTimeLimit<FaultResult>(
        (answer) =>
          this.#clientOf({ name }).call({ type: "downgrade", action: "enable", version }, {}, (result) => {
            if (result.type === "reply") answer({ members, detail: `a downgrade to ${version} is enabled` });
            else answer(skipped(`it refused: ${result.type === "status" ? result.text : result.type}`, members));
          }),
        (result) => done(result ?? skipped("it did not answer", members)),
      ),
    );
  }

  /** Waits until etcd's rules allow the release, then shuts the member down and starts it with that program. */
  changeRelease(name: string, version: string): Work<FaultResult> {
    const [member, { builds = [] }] = [this.#memberOf({ name }), this.#stage.plan];
    const build =
      builds.find((each) => each.version === version) ??
      builds.find((each) => minorOf(each.version) === minorOf(version));
    if (build === undefined) return ready(skipped(`the plan has no build of ${version}; add it to --target`, [name]));
    if (programOf(build) === member.program) return ready(skipped(`it runs ${build.version} already`, [name]));
    return waitFor((done) => this.#startWhenAllowed(member, programOf(build), done));
  }

  #startWhenAllowed(member: EtcdMember, program: EtcdProgram, done: Done): void {
    const { nowMs, timeline } = this.#stage;
    const [{ version }, members, untilMs] = [program.build, [member.name], nowMs() + allowedWithinMs];
    const restart = (): void => {
      member.program = program;
      if (member.process === undefined) member.start();
      done({ members, detail: `shut down and started with ${version}` });
    };
    const decide = (versions: Versions | undefined): void => {
      const objection = versions ? objectionToRelease(version, versions) : "it does not tell the cluster version";
      if (!member.isRunning) done(skipped("it is down or paused", members));
      else if (objection === undefined) member.shutDown(terminateWithinMs, restart);
      else if (nowMs() > untilMs) done(skipped(objection, members));
      else timeline.later(askAgainMs, () => this.#askVersions(member, decide));
    };
    this.#askVersions(member, decide);
  }

  #askVersions(member: GuestNode, done: (versions: Versions | undefined) => void): void {
    this.#withTimeLimit<Versions | undefined>((answer) => {
      const parts: Uint8Array[] = [];
      const closed = (): void => {
        const body = /\r\n\r\n(\{.*\})\s*$/.exec(Buffer.concat(parts).toString())?.[1];
        answer(body === undefined ? undefined : versionsIn(JSON.parse(body)));
      };
      const socket = dialOf(this.#stage, member.machine.ip)({ data: (piece) => parts.push(piece), closed });
      socket.write(Buffer.from("GET /version HTTP/1.1\r\nHost: member\r\nConnection: close\r\n\r\n"));
      return socket.close;
    }, done);
  }

  #apply(change: MemberChange): void {
    for (const member of this.#named(change.remove)) {
      member.membership = "nevermore";
      member.isRemoved = true;
    }
    for (const member of this.#named(change.promote)) member.isLearner = false;
    for (const member of this.#named(joiningOf(change))) {
      member.membership = "now";
      member.isLearner = change.addLearners.includes(member.name);
      this.#join(member);
    }
  }

  #join(member: EtcdMember): void {
    member.initialCluster = this.#members.filter(({ membership }) => membership === "now");
    if (member.process === undefined && member.membership === "now") member.start();
  }

  /** `done` gets undefined if no answer comes in time. */
  #withTimeLimit<Result>(
    ask: (answer: (result: Result) => void) => Cancel,
    done: (result?: Result) => void,
    limitMs = answerMs,
  ): void {
    let isOpen = true;
    const end = (result?: Result): void => {
      if (!isOpen) return;
      isOpen = false;
      done(result);
    };
    const cancel = ask(end);
    this.#stage.timeline.later(limitMs, () => {
      if (isOpen) cancel();
      end();
    });
  }

  get #world(): Pick<OperatorWorld, "clients" | "nowMs" | "later"> {
    return { clients: this.#clients, nowMs: this.#stage.nowMs, later: this.#stage.timeline.later };
  }

  #clientOf(member: Pick<GuestNode, "name">): GrpcClient {
    const client = this.#clients[this.#members.indexOf(this.#memberOf(member))];
    if (client === undefined) throw new Error(`${member.name} has no client`);
    return client;
  }

  #memberOf({ name }: Pick<GuestNode, "name">): EtcdMember {
    const [member] = this.#named([name]);
    if (member === undefined) throw new Error(`${name} is no member of the plan`);
    return member;
  }

  #named(names: readonly string[]): readonly EtcdMember[] {
    return this.#members.filter(({ name }) => names.includes(name));
  }

  readonly #canAnswer = (position: number): boolean =>
    this.#members[position]?.membership === "now" && this.#members[position].isRunning;
}
