/*
 * Estimates what each request of a run does. The estimate only orders a search, so an error in it changes no verdict.
 *
 * The best evidence works with any protocol: the receiver has written to its disk before its reply. The first words of a
 * request decide for a receiver that keeps its data in memory, or that has no points.
 */

import type { Point } from "../run/port.ts";

/** A "change" takes effect at once. A "draft" waits for its commit, or has found nothing to change. */
export type Role = "change" | "draft" | "read" | "handshake";

/** A request with its reply. */
export interface Exchange {
  readonly role: Role;
  /** That of the request. */
  readonly topic: string | undefined;
  /** For a change: the topic of the last draft on its connection. All commits have the same words. */
  readonly statement?: string | undefined;
  /** The client has read something since its last change, so a pause lets it act on outdated data. */
  readonly followsRead: boolean;
  /** The client has made a change before, so a crash can leave half of its work. */
  readonly followsChange: boolean;
}

/** The first send of each side. A machine without faults has no points. */
interface Sends {
  readonly client: string;
  readonly server: string;
  readonly connection: string;
  readonly request: Point | undefined;
  reply?: Point;
}

/** Matches the first word of any command in the subject of a send. */
const command = (...verbs: readonly string[]): RegExp =>
  new RegExp(String.raw`(?:^"|\| |; ?)(?:${verbs.join("|")})\b`, "i");

const begins = command("begin|start transaction|multi");
const ends = command("commit|rollback|exec|discard");
const changes = command(
  "post|put|patch|delete",
  "insert|update|upsert|merge|replace|create|commit|call|findandmodify",
  String.raw`[hmpl]?set(?:nx|ex)?|[hz]?(?:in|de)cr\w*|[hx]?del|getdel|getset|unlink|p?expire|append|cas|exec|eval\w*|fcall`,
  String.raw`b?[lrsz](?:push|pop|move|rem)\w*|[sxz]?add|x?ack|xreadgroup|x\w*claim|h?pub|publish`,
);
const reads = command(
  String.raw`[hm]?get\w*|head|select|find|h?exists|watch|keys|\w?(?:range|len|card|scan)\w*|s\w*members?`,
);
const greets = command(
  String.raw`ping|pong|hello|ismaster|auth|client|command|info|replconf|script|quit|select \d+`,
  "user|scram-sha|c=biws|show|reset|deallocate|rollback|discard|begin|start transaction|multi",
  String.raw`get /\S*(?:health|ready|ping|heartbeat)\w*`,
);
/** In SQL, SET changes only the session. Unlike those of Redis, its messages are binary frames. */
const setsSession = /^"set\b/i;
/** A binary frame of this size has no room for data, like those that begin and end a connection to PostgreSQL. */
const emptyFrameBytesMax = 8;

/** The keys are the first sends of requests and of replies. @param points each reply has its `idleAtMs` */
export function exchangesOf(points: readonly Point[]): Map<Point, Exchange> {
  const statements = new Map<string, string | undefined>();
  const [readers, writers] = [new Set<string>(), new Set<string>()];
  const exchanges = new Map<Point, Exchange>();
  for (const [{ client, connection, request, reply }, known] of rolesOf(sendsOf(points))) {
    // If nothing shows the changes of a server, each request can be a change or a read.
    const role = known ?? "change";
    const statement = role === "change" ? statements.get(connection) : undefined;
    const exchange = {
      role,
      topic: request?.topic,
      statement,
      followsRead: readers.has(client),
      followsChange: writers.has(client),
    };
    for (const point of [request, reply]) if (point !== undefined) exchanges.set(point, exchange);
    if (known === "read" || known === undefined) readers.add(client);
    if (role === "change") writers.add(client);
    if (known !== "change" && known !== "draft") continue;
    readers.delete(client);
    statements.set(connection, role === "draft" ? request?.topic : undefined);
  }
  return exchanges;
}

/** Sends of one side that follow each other within this time are parts of one message. */
const partsMs = 0.2;

function sendsOf(points: readonly Point[]): Sends[] {
  const all: Sends[] = [];
  const latest = new Map<string, { readonly sends: Sends; readonly point: Point }>();
  for (const point of points) {
    const { node, receiver } = point;
    if (receiver === undefined || point.connection === undefined) continue;
    const { isReply, clientPort } = point.connection;
    const [client, server] = isReply ? [receiver, node] : [node, receiver];
    const connection = `${client}:${clientPort}`;
    const last = latest.get(connection);
    const goesOn = last?.point.node === node ? point.atMs - last.point.atMs < partsMs : isReply;
    const sends: Sends =
      goesOn && last ? last.sends : { client, server, connection, request: isReply ? undefined : point };
    if (sends !== last?.sends) all.push(sends);
    if (isReply) sends.reply ??= point;
    latest.set(connection, { sends, point });
  }
  return all;
}

function rolesOf(all: readonly Sends[]): Map<Sends, Role | undefined> {
  const byWords = new Map(all.map((it) => [it, it.request && roleOfWords(it.request)]));
  // A server may also write a cache or a log for each new connection.
  const stored = new Set(all.filter((it) => isStored(it) && byWords.get(it) !== "handshake"));
  const storing = new Set([...stored].map(({ server }) => server));
  const understood = new Set(all.filter((it) => byWords.get(it) === "change").map(({ server }) => server));
  const transactions = new Set<string>();
  const roleOf = (sends: Sends): Role | undefined => {
    const [{ server, connection, request }, role] = [sends, byWords.get(sends)];
    if (request && begins.test(request.subject)) transactions.add(connection);
    const isEnd = request && ends.test(request.subject) && transactions.delete(connection);
    if (role === "change" && transactions.has(connection)) return "draft";
    if (stored.has(sends)) return "change";
    // Many libraries also commit a transaction that has only read.
    if (role === "change" && storing.has(server)) return isEnd ? "read" : "draft";
    return role ?? (storing.has(server) || understood.has(server) ? "read" : undefined);
  };
  return new Map(all.map((sends) => [sends, roleOf(sends)]));
}

const isStored = ({ request, reply }: Sends): boolean =>
  (reply?.wroteAtMs ?? -Infinity) > (request?.atMs ?? reply?.idleAtMs ?? Infinity);

/** Undefined for unknown words. A subject is in double quotes. */
export function roleOfWords({
  subject,
  topic = "",
  frameType,
  lengthBytes = Infinity,
}: Pick<Point, "subject" | "topic" | "frameType" | "lengthBytes">): Role | undefined {
  if (/^TLS 2[012] /.test(topic)) return "handshake";
  if (frameType !== undefined && (lengthBytes <= emptyFrameBytesMax || setsSession.test(subject))) return "handshake";
  if (changes.test(subject)) return "change";
  const [readAt, greetingAt] = [subject.search(reads), subject.search(greets)];
  if (readAt >= 0 && readAt !== greetingAt) return "read";
  return greetingAt >= 0 ? "handshake" : undefined;
}
