/*
 * Creates the text of `--help` from the table of flags.
 */
import { type FlagRow, flagTable } from "./flag-table.ts";

export const usageText = "Usage: faultline etcd [flags]; --help shows them";

export function helpText(): string {
  const lines = [
    "Usage: faultline etcd [flags]",
    "       faultline etcd --members N [flags]    a temporary cluster on free ports",
    "       faultline etcd join URL [flags]       a new member of the cluster at that client URL",
    "       faultline etcd leave [MEMBER]         remove a member from its cluster",
    "",
    "Runs one etcd-compatible member. Flags may have one or two dashes. Each flag can also be set by an environment",
    "variable (ETCD_LISTEN_PEER_URLS for --listen-peer-urls), but not by both.",
    "",
  ];
  const names = (support: FlagRow["support"]): string[] =>
    Object.entries(flagTable).flatMap(([name, row]) => (row.support === support ? [name] : []));
  for (const [name, row] of Object.entries(flagTable)) {
    if (row.support === "used") lines.push(`  --${name} '${row.standard}'`, `        ${row.meaning}`);
  }
  lines.push(
    "  --version",
    "        Print the version and exit.",
    "",
    "Flags of etcd without effect here; a warning gives the reason:",
    "",
    ...columns(names("ignored")),
    "",
    "Flags of etcd that are accepted only with their default value:",
    "",
    ...columns(names("fixed")),
    "",
    "Example: a cluster with one member",
    "  faultline etcd --name m1 --data-dir /tmp/m1",
    "",
    "Exit codes: 0 stopped or removed, 1 cannot start, 2 invalid usage or violated invariant, 74 disk failure.",
    "",
  );
  return lines.join("\n");
}

/** Four names a line. */
function columns(names: readonly string[]): string[] {
  const lines: string[] = [];
  for (let start = 0; start < names.length; start += 4) lines.push(`  ${names.slice(start, start + 4).join(", ")}`);
  return lines;
}
