/*
 * Serves the page that a browser sees on the client port. Every user sees members, leader, revision, size and alarms,
 * as with etcdctl. The space by prefix reveals names of keys, so it needs read permission for all keys that it counts.
 * The page uses only this member's state, so it also works without a leader.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import {
  type Backend,
  hexOf,
  type Member,
  type MemberId,
  type MemberRecord,
  openAppliedView,
} from "../../../core/index.ts";
import { plainRange } from "../../client/plain-range.ts";
import { sizeText } from "../../client/size-text.ts";
import { scanInSlices } from "../backend/slices.ts";
import { type Space, SpaceCounter } from "../backend/space.ts";
import { closeSignal } from "../http/responses.ts";
import type { PeerTraffic } from "../metrics/peer-traffic.ts";
import { CallFailure, ClientGone, type OwnClient } from "../services/client.ts";
import { type HttpCallers, isUnauthorized } from "../services/http-callers.ts";
import { etcdVersion } from "../version.ts";
import { countText, escaped, factsHtml, pageStart, spaceHtml, tableHtml } from "./html.ts";

export interface StatusPageOptions {
  readonly callers: HttpCallers;
  readonly member: Member;
  readonly backend: Pick<Backend, "openView" | "size">;
  readonly traffic: Pick<PeerTraffic, "active">;
  /** Not positive: no quota. */
  readonly quotaBytes: number;
}

const shownPrefixesMax = 50;
const headers = {
  "content-type": "text/html; charset=utf-8",
  "content-security-policy": "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
  "cache-control": "no-store",
};

export class StatusPage {
  readonly #options: StatusPageOptions;
  /** One scan runs at a time. This is the last one that waits. */
  #lastScan: Promise<unknown> = Promise.resolve();
  #cached: { readonly state: string; readonly space: Space } | undefined;

  constructor(options: StatusPageOptions) {
    this.#options = options;
  }

  async serve(url: URL, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const prefix = url.searchParams.get("prefix") ?? "";
    try {
      const client = await this.#options.callers.clientOf(request, closeSignal(response));
      // The browser shows the first part while the member scans its keys.
      response.writeHead(200, headers).write(statusHtml(this.#options) + prefixForm(prefix));
      response.end(await this.#spaceHtml(client, prefix));
    } catch (error) {
      if (error instanceof ClientGone) return;
      if (!isUnauthorized(error)) throw error;
      response.writeHead(401, { ...headers, "www-authenticate": 'Basic realm="etcd", charset="UTF-8"' });
      response.end(`${pageStart("Authentication is enabled")}<p>Reload the page and log in as a user of this cluster.`);
    }
  }

  async #spaceHtml(client: OwnClient, prefix: string): Promise<string> {
    try {
      await client.call<"range">({ ...plainRange, ...rangeOf(prefix), serializable: true, countOnly: true });
    } catch (error) {
      if (isUnauthorized(error)) return "<p>You may not read all of these keys. Enter a prefix that you may read.</p>";
      if (error instanceof CallFailure) return alertHtml(`The keys cannot be read: ${error.message}`);
      throw error;
    }
    const scan = (): Promise<Space> => this.#scan(client, prefix);
    const space = this.#lastScan.then(scan, scan);
    this.#lastScan = space;
    return spaceHtml(await space, (below) =>
      below.endsWith("/") ? `?prefix=${encodeURIComponent(below)}` : undefined,
    );
  }

  async #scan(client: OwnClient, prefix: string): Promise<Space> {
    const { member, backend } = this.#options;
    const state = `${member.currentRevision} ${member.compactedPhysically} ${prefix}`;
    if (this.#cached?.state === state) return this.#cached.space;
    const checkWanted = (): void => {
      if (client.isGone) throw new ClientGone();
    };
    checkWanted();
    const counter = new SpaceCounter({ prefix: Buffer.from(prefix), depth: prefix === "" ? 2 : 1 });
    const view = openAppliedView(backend);
    try {
      await scanInSlices(view, "key", (revision, stored) => counter.add(revision, stored), checkWanted);
    } finally {
      view.close();
    }
    this.#cached = { state, space: counter.result(shownPrefixesMax) };
    return this.#cached.space;
  }
}

/** UTF-8 has no byte 0xff, so the last byte can always be increased. */
function rangeOf(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  if (prefix === "") return { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  const key = Buffer.from(prefix);
  return { key, rangeEnd: key.map((byte, position) => (position === key.length - 1 ? byte + 1 : byte)) };
}

const alertHtml = (text: string): string => `<p role="alert">${escaped(text)}</p>\n`;

const prefixForm = (prefix: string): string =>
  `<h2>Space by prefix</h2><form><label>Prefix <input name="prefix" value="${escaped(prefix)}"></label> <button>Show</button></form>\n`;

function statusHtml({ member, backend, traffic, quotaBytes }: StatusPageOptions): string {
  const { raft, members, identity, alarms } = member;
  const { allocatedBytes, usedBytes } = backend.size();
  const nameOf = (id: MemberId): string => members.find(({ memberId }) => memberId === id)?.name || hexOf(id);
  const isReachable = ({ memberId }: MemberRecord) => memberId === raft.id || traffic.active.get(memberId) === 1;
  const alerts = alarms.map(({ alarm, memberId }) =>
    alarm === "noSpace"
      ? `Alarm NOSPACE on ${nameOf(memberId)}: writes are refused. Delete keys, then run etcdctl compaction, defrag and alarm disarm.`
      : `Alarm CORRUPT on ${nameOf(memberId)}: its data differs from that of the others. Replace that member, then run etcdctl alarm disarm.`,
  );
  if (raft.leaderId === undefined) {
    alerts.push(`No leader: ${members.filter(isReachable).length} of ${members.length} members reachable.`);
  }
  const facts = {
    Leader: raft.leaderId === undefined ? "none" : nameOf(raft.leaderId),
    Term: countText(raft.term),
    Revision: countText(member.currentRevision),
    Compacted: member.compactRevision > 0 ? countText(member.compactRevision) : "never",
    Size: `${sizeText(allocatedBytes)}${quotaBytes > 0 ? ` of ${sizeText(quotaBytes)}` : ""}`,
    "In use": sizeText(usedBytes),
    Alarms: alarms.length === 0 ? "none" : String(alarms.length),
    Cluster: hexOf(identity.clusterId),
    "etcd API": etcdVersion,
  };
  const rows = members.map((record) =>
    [
      record.name || "(not started)",
      hexOf(record.memberId),
      record.memberId === raft.leaderId ? "leader" : record.isLearner ? "learner" : "voter",
      record.memberId === raft.id ? "this member" : isReachable(record) ? "connected" : "unreachable",
      record.clientUrls.join(" "),
      record.peerUrls.join(" "),
    ].map(escaped),
  );
  return [
    pageStart(`Faultline member ${identity.name}`),
    ...alerts.map(alertHtml),
    factsHtml(facts),
    '<p><a href="health">Health</a> · <a href="metrics">Metrics</a></p><h2>Members</h2>',
    tableHtml("members", ["Name", "ID", "Role", "Connection", "Client URLs", "Peer URLs"], rows),
  ].join("");
}
