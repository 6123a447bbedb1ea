/*
 * The commands member and cluster-health of API v2.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import { write } from "../etcdctl/print.ts";
import { type V2Client, v2Error, v2Exit } from "./client.ts";

interface Member {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

/** Runs the body of a command. A number that it returns is the exit code. */
export type Act = (body: (client: V2Client) => Promise<unknown>) => Promise<void>;

const path = "/v2/members";
const healthIntervalMs = 10_000;

export function addMemberVerbs(program: Command, act: Act): void {
  const member = program.command("member").description("list, add, remove and update members");
  member
    .command("list")
    .description("list the members")
    .action(() => act(printMembers));
  member
    .command("add <name> <peer-urls>")
    .description("add a member, and print the variables for its start")
    .action((name: string, urls: string) => act((client) => add(client, name, urls.split(","))));
  member
    .command("remove <member>")
    .description("remove the member with this id or name")
    .action((typed: string) =>
      act(async (client) => {
        const id = await idOf(client, typed);
        await client.call({ method: "DELETE", path: `${path}/${id}` });
        write(`Removed member ${id} from cluster\n`);
      }),
    );
  member
    .command("update <member> <peer-urls>")
    .description("change the peer URLs of the member with this id or name")
    .action((typed: string, urls: string) =>
      act(async (client) => {
        const id = await idOf(client, typed);
        await client.call({ method: "PUT", path: `${path}/${id}`, body: { peerURLs: urls.split(",") } });
        write(`Updated member with ID ${id} in cluster\n`);
      }),
    );
  program
    .command("cluster-health")
    .description("check the health of every member")
    .option("-f, --forever", "repeat the check every 10 seconds")
    .action(({ forever }: { readonly forever?: boolean }) =>
      act(async (client) => {
        for (const members = await membersOf(client); ; await sleep(healthIntervalMs)) {
          const exitCode = await printHealth(client, members);
          if (forever !== true) return exitCode;
          write("\nnext check after 10 second...\n\n");
        }
      }),
    );
}

const membersOf = async (client: V2Client): Promise<readonly Member[]> =>
  (await client.call<{ members: readonly Member[] }>({ method: "GET", path })).body?.members ?? [];

/** Also works without a leader. */
async function printMembers(client: V2Client): Promise<void> {
  const { body } = await client.call<{ leaderInfo: { leader: string } }>({ method: "GET", path: "/v2/stats/self" });
  for (const { id, name, peerURLs, clientURLs } of await membersOf(client)) {
    const isLeader = id === body?.leaderInfo.leader;
    if (name === "") write(`${id}[unstarted]: peerURLs=${peerURLs}\n`);
    else write(`${id}: name=${name} peerURLs=${peerURLs} clientURLs=${clientURLs} isLeader=${isLeader}\n`);
  }
}

async function add(client: V2Client, name: string, peerURLs: readonly string[]): Promise<void> {
  const { body: added } = await client.call<Member>({ method: "POST", path, body: { peerURLs } });
  write(`Added member named ${name} with ID ${added?.id} to cluster\n`);
  const cluster = (await membersOf(client)).flatMap((each) =>
    each.peerURLs.map((url) => `${each.id === added?.id ? name : each.name}=${url}`),
  );
  write(`\nETCD_NAME="${name}"\nETCD_INITIAL_CLUSTER="${cluster}"\nETCD_INITIAL_CLUSTER_STATE="existing"\n`);
}

async function idOf(client: V2Client, typed: string): Promise<string> {
  const members = await membersOf(client);
  const found = members.filter(({ id, name }) => id === typed || (name === typed && name !== ""));
  if (found.length === 1 && found[0] !== undefined) return found[0].id;
  const candidates = (found.length > 0 ? found : members).map(({ id, name }) => `${id} (${name || "unstarted"})`);
  throw v2Error(`"${typed}" names ${found.length} members; use one of ${candidates.join(", ")}`, v2Exit.badArguments);
}

async function printHealth(client: V2Client, members: readonly Member[]): Promise<number> {
  const states = await Promise.all(members.map((member) => healthOf(client, member)));
  write(states.map(({ text }) => text).join(""));
  const healthy = states.filter(({ isHealthy }) => isHealthy).length;
  write(`cluster is ${healthy === members.length ? "healthy" : healthy === 0 ? "unavailable" : "degraded"}\n`);
  return healthy === members.length ? 0 : v2Exit.notHealthy;
}

async function healthOf(client: V2Client, { id, clientURLs }: Member): Promise<{ isHealthy: boolean; text: string }> {
  let text = "";
  for (const url of clientURLs) {
    const outcome = await client.send(url, { method: "GET", path: "/health" });
    if ("status" in outcome) {
      const isHealthy = /"health": ?"?true/.test(outcome.text);
      const state = isHealthy ? "healthy" : "unhealthy";
      return { isHealthy, text: `${text}member ${id} is ${state}: got ${state} result from ${url}\n` };
    }
    text += `failed to check the health of member ${id} on ${url}: ${outcome.problem}\n`;
  }
  const reason = text === "" ? "no available published client urls" : `[${clientURLs.join(" ")}] are all unreachable`;
  return { isHealthy: false, text: `${text}member ${id} is unreachable: ${reason}\n` };
}
