/*
 * Creates the text of `--help` from the table of flags.
 */
import { type FlagRow, flagTable } from "./flag-table.ts";

export const usageText = "Usage: faultline etcd [flags]; --help shows them";

const rows: readonly (readonly [string, FlagRow])[] = Object.entries(flagTable);
const lineLengthMax = 116;
/** The flags that the overview describes. It only names the others. */
const common: readonly string[] = [
  "name",
  "data-dir",
  "listen-client-urls",
  "advertise-client-urls",
  "listen-peer-urls",
  "initial-cluster",
  "config-file",
] satisfies (keyof typeof flagTable)[];

/** @param word "all", or a part of the names of the flags to describe. Without a match, the text is the overview. */
export function helpText(word = ""): string {
  const part = word.replace(/^-+/, "");
  const matching = part === "" ? [] : rows.filter(([name]) => part === "all" || name.includes(part));
  return [...(matching.length > 0 ? matching.flatMap(describe) : overview()), ""].join("\n");
}

function overview(): string[] {
  const names = (support: FlagRow["support"]): string[] =>
    rows.flatMap(([name, row]) => (row.support === support && !common.includes(name) ? [name] : []));
  return [
    "Usage: faultline etcd [flags]",
    "       faultline etcd --members N [flags]    a temporary cluster on free ports",
    "       faultline etcd join URL [flags]       a new member of the cluster at that client URL",
    "       faultline etcd leave [MEMBER]         remove a member from its cluster",
    "       faultline etcd --help WORD            describe the flags with WORD in their names, or with `all`, every flag",
    "",
    "Runs one etcd-compatible member. Flags may have one or two dashes. Each flag can also be set by an environment",
    "variable (ETCD_LISTEN_PEER_URLS for --listen-peer-urls), but not by both.",
    "",
    ...rows.filter(([name]) => common.includes(name)).flatMap(describe),
    "",
    "Further flags:",
    ...wrapped([...names("used"), "version"]),
    "",
    "Flags of etcd that have no effect here, or are accepted only with their default value:",
    ...wrapped([...names("ignored"), ...names("fixed")]),
    "",
    "Exit codes: 0 stopped or removed, 1 cannot start, 2 invalid usage or violated invariant, 74 disk failure.",
  ];
}

const prefixes = { used: "", ignored: "No effect: ", fixed: "Only the default is accepted: " } as const;

const describe = ([name, { standard, support, meaning }]: readonly [string, FlagRow]): string[] => [
  `  --${name} '${standard}'`,
  `        ${prefixes[support]}${meaning}`,
];

function wrapped(names: readonly string[]): string[] {
  const lines: string[] = [];
  for (const name of names) {
    const longer = `${lines.at(-1)} --${name}`;
    if (lines.length > 0 && longer.length <= lineLengthMax) lines[lines.length - 1] = longer;
    else lines.push(`  --${name}`);
  }
  return lines;
}
