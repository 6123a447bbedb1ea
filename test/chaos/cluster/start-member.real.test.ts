/*
 * Members inside the test's process, and the commands that join, leave and name members.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { run as etcd } from "../../../chaos/cli/etcd/etcd.ts";
import { findMember } from "../../../chaos/client/member-names.ts";
import { freePorts } from "../../../chaos/cluster/link/free-ports.ts";
import { checkPlace } from "../../../chaos/cluster/membership/join.ts";
import { Supervisor } from "../../../chaos/cluster/process/supervisor.ts";
import { run as etcdctl } from "../../../chaos/ctl/etcdctl.ts";
import { memberIdOf } from "../../../core/index.ts";
import { type EmbeddedMember, type MemberOptions, startMember } from "../../../index.ts";
import { printedBy } from "../../kit/printed.ts";
import { RealMember } from "../../kit/real-members.ts";

const files = new Supervisor();
const directory = () => files.temporaryDirectory("faultline-test-");
afterAll(() => files.close());

/** No wait of 5 s between changes, and no election on a busy machine. */
const config = { "strict-reconfig-check": false, "election-timeout": 20_000, "bcrypt-cost": 4 };

async function start(options: MemberOptions = {}): Promise<EmbeddedMember> {
  const member = await startMember({ config, timeoutMs: 240_000, ...options });
  onTestFinished(() => member.close());
  return member;
}
const ctl = ({ endpoint }: EmbeddedMember, line: string) =>
  printedBy(() => etcdctl(["--endpoints", endpoint, "--command-timeout=120s", ...line.split(" ")]));
const leave = (...args: string[]) => printedBy(() => etcd(["leave", ...args, "--timeout=240"]));
const namesAt = (member: EmbeddedMember) =>
  member
    .members()
    .map(({ name, isLearner }) => (isLearner ? `${name} (learner)` : name))
    .sort();

test("a member joins with the data, restarts on its ports, and continues after the leader has left", async () => {
  const first = await start({ config: "name: m1\nstrict-reconfig-check: false\nelection-timeout: 20000" });
  await ctl(first, "put key value");
  await expect(first.leave()).rejects.toThrow("is the only voter, so it cannot leave");
  const options = { join: first.endpoint, dataDir: directory() };
  const second = await start(options);
  expect(namesAt(second)).toEqual(["m1", "m2"]);
  await expect(start(options)).rejects.toThrow(`another member uses ${options.dataDir}`);
  await second.close();
  const again = await start(options);
  expect(again).toMatchObject({ id: second.id, name: "m2", endpoint: second.endpoint });
  await first.leave();
  expect(existsSync(first.dataDir)).toBe(false);
  expect(namesAt(again)).toEqual(["m2"]);
  expect((await ctl(again, "get key")).stdout).toBe("key\nvalue\n");
});

test("a join that fails leaves the cluster as it was", async () => {
  const first = await start({ name: "m1" });
  const join = first.endpoint;
  await expect(start({ join, name: "m1" })).rejects.toThrow(/has the same name; .* etcdctl member remove \w+$/);
  await expect(start({ join, config: { "listen-client-urls": join } })).rejects.toThrow("address already in use");
  expect(namesAt(first)).toEqual(["m1"]);
});

test("a cluster with authentication needs credentials for a join", async () => {
  const first = await start({ name: "m1" });
  for (const line of ["user add root:pw", "user grant-role root root", "auth enable"]) await ctl(first, line);
  await expect(start({ join: first.endpoint })).rejects.toThrow(
    "give the name and password of a user with the role root",
  );
  const second = await start({ join: first.endpoint, credentials: { user: { name: "root", password: "pw" } } });
  await second.leave();
  expect(namesAt(first)).toEqual(["m1"]);
});

test("etcdctl promotes, updates and removes a member by its name, and refuses an ambiguous one", async () => {
  const first = await start({ name: "m1" });
  const options = { join: first.endpoint, dataDir: directory(), learner: true };
  await (await start(options)).close();
  const twin = await start({ ...options, name: "m1" });
  const refused = await ctl(first, "member remove m1");
  for (const text of ['"m1" is ambiguous', first.id, twin.id]) expect(refused.stderr).toContain(text);
  await twin.close();
  // This name is also a hexadecimal number.
  const { id, members } = await start({ ...options, name: "db2" });
  expect(namesAt(first)).toEqual(["db2 (learner)", "m1"]);
  expect((await ctl(first, "member remove m3")).stderr).toContain('no member is named "m3"; the members are ');
  const peerUrl = members().find((member) => member.id === id)?.peerUrls[0];
  const promoted = async () => (await ctl(first, "member promote db2")).stdout;
  await expect.poll(promoted).toContain(`${id} promoted`);
  expect((await ctl(first, `member update db2 --peer-urls=${peerUrl}`)).stdout).toContain(`${id} updated`);
  expect((await ctl(first, "member remove db2")).stdout).toContain(`${id} removed`);
});

test("etcd join runs a voter until etcd leave removes it, and its directory cannot join again", async () => {
  const first = await start({ name: "m1" });
  const dataDir = directory();
  const args = ["join", first.endpoint, "--data-dir", dataDir, "--timeout=240"];
  const second = new RealMember({ name: "m2", args, logFile: join(directory(), "log") });
  onTestFinished(() => second.close());
  second.start();
  await second.logged("joined the cluster as a voter");
  expect(namesAt(first)).toEqual(["m1", "m2"]);
  const urls = first.members().flatMap(({ clientUrls }) => clientUrls);
  expect(await leave("--endpoints", urls.join())).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("leave NAME"),
  });
  expect((await leave(...urls.filter((url) => url !== first.endpoint))).stdout).toMatch(
    /^Member \w+ \(m2\) left cluster/,
  );
  expect(await second.ended()).toEqual({ exitCode: 0, signal: null });
  await expect(start({ join: first.endpoint, dataDir, timeoutMs: 240_000 })).rejects.toThrow(
    /has left this cluster|permanently removed/,
  );
});

test("a cluster that does not answer is named with the remedy", async () => {
  const join = `127.0.0.1:${await freePorts(1)}`;
  await expect(start({ join, timeoutMs: 100 })).rejects.toThrow(new RegExp(`${join}: .*; give the client URL`));
});

test("a peer URL that other machines cannot reach is refused", () => {
  const other = { memberId: memberIdOf(1n), name: "a", peerUrls: ["http://a:2380"], clientUrls: [], isLearner: false };
  const own = { name: "b", advertisePeerUrls: ["http://127.0.0.1:2380"] };
  expect(() => checkPlace(own, [other])).toThrow("set --listen-peer-urls");
});

test("a text that is the name of one member and the id of another is ambiguous; no text names an unstarted one", () => {
  const members = [
    { memberId: 1n, name: "e1", peerUrls: [] },
    { memberId: 0xe1n, name: "", peerUrls: [] },
  ];
  expect(["e1", ""].map((text) => findMember(text, members).type)).toEqual(["ambiguous", "unknown"]);
});

test.each<[MemberOptions, string]>([
  [{ config: { dataDir: "x" } }, '"dataDir": unknown key; keys are the flags of faultline etcd --help'],
  [{ config: "name: a\nmax-txn-ops: many" }, 'config:2: "max-txn-ops" must be an integer'],
  [{ config: "etcd.yml" }, "use configFile"],
  [{ configFile: "/absent.yml" }, "open /absent.yml: no such file"],
  [{ learner: true }, "join has no URL"],
  [{ join: "nonsense" }, '"nonsense" is not an endpoint'],
])("the options %j are refused", async (options, message) => {
  await expect(startMember(options)).rejects.toThrow(message);
});
