/*
 * Finds the running etcd or member of Faultline on a host.
 */
import { posix } from "node:path";
import { OptionError } from "../../../cluster/cluster-error.ts";
import { keysOf } from "../file/supervisor.ts";
import type { ScannedProcess, Supervised } from "../runtimes/recognition.ts";
import { recognize, runtimeOf } from "../runtimes/runtimes.ts";
import { ask, type Host } from "./host.ts";

interface ProcessFacts extends ScannedProcess {
  /** It is the main process of its unit. */
  readonly isMain: boolean;
  readonly words: readonly string[];
  /** The variables that begin with ETCD_, each as NAME=VALUE. */
  readonly variables: readonly string[];
  readonly directory: string;
}

export interface ServerProcess extends ProcessFacts, Supervised {
  /** For messages, such as "the unit etcd". */
  readonly title: string;
}

const noServer =
  "neither etcd nor Faultline's member runs there as a process of its own; start it, or give the login of a running member. If another program contains etcd, as k3s does, write the nodes file with your own commands";
const answersPerProcess = 7;
const scan = `
command -v systemctl >/dev/null || { echo "the host has no systemd; write the nodes file with your own commands" >&2; exit 1; }
for file in $(grep -ls etcd /proc/[0-9]*/cmdline); do
  process=\${file%/cmdline}
  unit=$(sed -nE '/\\/user@/d; s,^(0:|[0-9]+:name=systemd):.*/([^/]+)\\.service$,\\2,p' "$process/cgroup" | head -n 1)
  printf %s "\${process##*/}" | answer
  printf %s "$unit" | answer
  systemctl show -p MainPID -- "$unit.service" | grep -x "MainPID=\${process##*/}" | answer
  cat "$file" | answer
  grep -az ^ETCD_ "$process/environ" | answer
  readlink "$process/cwd" | answer
  cat "$process/cgroup" | answer
done`;

/** @param wanted the value of --unit @throws OptionError unless exactly one server fits */
export async function findServer(host: Host, wanted: string | undefined): Promise<ServerProcess> {
  const refuse = (problem: string) => new OptionError(`${host.login}: ${problem}`);
  const processes = processesIn(await ask(host, scan)).filter(({ words }) => isServer(words));
  const all = await Promise.all(
    processes.map(async (it) => ({ ...it, ...(await recognize(it, (script) => ask(host, script))) })),
  );
  const servers = all.flatMap((it) => ("supervisor" in it ? { ...it, title: runtimeOf(it.supervisor).title } : []));
  if (servers.length === 0) throw refuse(all[0]?.problem ?? noServer);
  const names = [...new Set(servers.map((it) => namesOf(it)[0]))].join(", ");
  const [found, ...others] = servers.filter(
    (it) => wanted === undefined || namesOf(it).includes(wanted.replace(/\.service$/, "")),
  );
  if (found === undefined) throw refuse(`no etcd runs in "${wanted}"; give --unit one of: ${names}`);
  const { title, problem } = found;
  if (others.some((it) => it.title !== title)) throw refuse(`several servers run there; give --unit one of: ${names}`);
  if (others.length > 0) throw refuse(`${title} runs several members; write the nodes file with your own commands`);
  if (problem !== undefined) throw refuse(problem);
  // A server that was started by hand can belong to the unit of sshd or cron, which a drill must not kill.
  if (!isContained(found) && !found.isMain && wanted === undefined) {
    throw refuse(`etcd is not the main process of its unit; if a drill may kill that whole unit, add --unit ${names}`);
  }
  return found;
}

/** Whether the server has its own file system. */
export const isContained = ({ supervisor }: ServerProcess): boolean => supervisor.type !== "unit";

/** The values of --unit that choose the server. */
const namesOf = ({ supervisor, alias }: Supervised): string[] => [
  ...Object.values(keysOf(supervisor)),
  ...(alias === undefined ? [] : [alias]),
];

const processesIn = (answers: readonly string[]): ProcessFacts[] =>
  Array.from({ length: answers.length / answersPerProcess }, (_, position) => {
    const [pid, unit = "", main, words = "", variables = "", directory = "", cgroup = ""] = answers.slice(
      position * answersPerProcess,
    );
    return {
      pid: Number(pid),
      unit,
      isMain: main !== "",
      words: words.split("\0"),
      variables: variables.split("\0"),
      directory,
      cgroup,
    };
  });

function isServer(words: readonly string[]): boolean {
  const [program = "", ...rest] = words.map((word) => posix.basename(word));
  if (/^node(?:js)?$/.test(program)) return /(?:^| )faultline(?:-|(?:\.m?js)? )etcd\b/.test(rest.join(" "));
  return /^etcd(?:-?v?\d[\d.]*)?$/.test(program) && !["gateway", "grpc-proxy"].includes(rest[0] ?? "");
}
