/*
 * Finds the voters of a stock etcd as Raft does: the configuration of the last snapshot, and the changes in the log after
 * it. The backend's bucket `members` only supplies names and URLs. Up to 3.5, etcd does not rely on that bucket, and it
 * can list members that left long ago, for example those of the cluster whose snapshot was restored.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ProtoFields } from "../proto-fields.ts";
import { paddedHex, readSnapFile, type StockEntry, type StockLog } from "./log.ts";

/** A member in etcd's JSON. It has a name once it has started. */
export interface StockMember {
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  readonly isPromote?: boolean;
}

export interface StockVoters {
  /** The voters that have started, in the form of --initial-cluster. Empty if the configuration is missing. */
  readonly initialCluster: string;
  /** A sentence for each member that is left out unexpectedly. */
  readonly remarks: readonly string[];
}

type Configuration = Map<bigint, StockMember & { readonly isVoter: boolean }>;
const changeTypes = { add: 0, remove: 1, update: 2, addLearner: 3 } as const;

/** @param backend the bucket `members` by id, the last entry that the backend contains, and the directory `snap` */
export function votersOf(
  log: StockLog,
  backend: {
    readonly members: ReadonlyMap<bigint, StockMember>;
    readonly appliedIndex: number;
    readonly directory: string;
  },
): StockVoters {
  const configuration = snapshotConfiguration(log, backend.directory);
  if (configuration === undefined) return { initialCluster: "", remarks: [] };
  const records = new Map(backend.members);
  for (const entry of log.entries) {
    if (entry.isRequest || entry.index <= log.snapshot.index) continue;
    const { type, id, member } = changeOf(entry);
    const known = configuration.get(id);
    // The log also has the changes that etcd refused. They have no effect here, or add a member that never starts.
    if (type === changeTypes.remove) configuration.delete(id);
    else if (type === changeTypes.update) {
      if (known !== undefined && entry.index > backend.appliedIndex) records.set(id, { ...records.get(id), ...member });
    } else if (member.isPromote === true) {
      if (known !== undefined) configuration.set(id, { ...known, isVoter: true });
    } else if (known === undefined) configuration.set(id, { ...member, isVoter: type === changeTypes.add });
  }
  const voters = [...configuration].flatMap(([id, logged]) => {
    const record = { ...logged, ...records.get(id) };
    return logged.isVoter ? [{ id, name: record.name ?? "", urls: record.peerURLs ?? [] }] : [];
  });
  const stale = [...backend.members].filter(([id]) => !configuration.has(id));
  return {
    initialCluster: voters
      .flatMap(({ name, urls }) => (name === "" ? [] : urls.map((url) => `${name}=${url}`)))
      .sort()
      .join(","),
    remarks: [
      ...voters
        .filter(({ name }) => name === "")
        .map(({ id, urls }) => leftOut(id, urls, "it has no name, so it never started or etcd refused to add it")),
      ...stale.map(([id, { peerURLs = [] }]) => leftOut(id, peerURLs, "the backend lists it, but Raft does not")),
    ],
  };
}

const leftOut = (id: bigint, urls: readonly string[], why: string): string =>
  `Member ${[id.toString(16), ...urls].join(" ")} is left out: ${why}.`;

function changeOf({ data }: StockEntry): { readonly type: number; readonly id: bigint; readonly member: StockMember } {
  const change = new ProtoFields(data);
  const member: StockMember = JSON.parse(change.text(4) || "{}");
  const { name, ...unnamed } = member;
  return { type: change.count(2), id: change.integer(3), member: name ? member : unnamed };
}

/** From 3.5 on, the log has the configuration of a snapshot. Before, only the file `TERM-INDEX.snap` has it. */
function snapshotConfiguration(log: StockLog, directory: string): Configuration | undefined {
  const { snapshot } = log;
  if (snapshot.index === 0) return new Map();
  let state = snapshot.configuration;
  if (state.all(1).length === 0) {
    const path = join(directory, `${paddedHex(snapshot.term)}-${paddedHex(snapshot.index)}.snap`);
    if (!existsSync(path)) return undefined;
    state = readSnapFile(path).message(2).message(1);
  }
  const members = (field: number, isVoter: boolean) => state.integers(field).map((id) => [id, { isVoter }] as const);
  return new Map([...members(1, true), ...members(2, false)]);
}
