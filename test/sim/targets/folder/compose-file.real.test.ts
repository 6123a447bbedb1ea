/*
 * From a compose file and its images to the description of a folder. A script stands in for `docker compose`.
 */

import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { untestedText } from "../../../../reports/explain/untested-text.ts";
import { masked } from "../../../../reports/host/secrets.ts";
import { planFormat } from "../../../../scenarios/plan/plan.ts";
import { CommandCheck } from "../../../../scenarios/targets/folder/run/command-check.ts";
import { baselinesOf } from "../../../../scenarios/targets/folder/search/plans.ts";
import { projectNameOf } from "../../../../sim/targets/folder/compose/sources.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget, withPresentBuilds } from "../../../../sim/targets/guest-targets.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { whyNoImages, writeImage } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";
import { folderWith } from "./scripts.ts";

type Files = { readonly [name: string]: string };
type Services = { readonly [name: string]: object };

const templates = "/opt/antithesis/test/v1";
const bind = (source: string, target = "/m") => ({ type: "bind", source, target, bind: {} });
const after = (name: string, state = "started") => ({ depends_on: { [name]: { condition: `service_${state}` } } });
const jsonOf = (services: Services, rest = {}): string =>
  JSON.stringify({
    ...rest,
    services: Object.fromEntries(Object.entries(services).map(([name, it]) => [name, { image: "app:1", ...it }])),
  });
async function read(target: string) {
  const guest = await guestOfTarget(target);
  return keptFolder(guest?.kind === "folder" ? guest.folder : expect.unreachable());
}
const containerIn = async (target: string) => (await read(target)).services[0]?.container;

describe.skipIf(whyNoImages() ?? whyNotNative())("a compose file", () => {
  let [shared, printed] = ["", ""];
  beforeAll(() => {
    shared = mkdtempSync(join(tmpdir(), "faultline-test-"));
    const base = {
      "bin/sh": "\x7fELF",
      "etc/passwd": "root:x:0:0:::\ndb:x:70:71:::\n",
      "etc/group": "db:x:71:\ntls:x:9:web,db\n",
    };
    const config = [
      "entrypoint=enter",
      "cmd=serve",
      "user=db",
      "env=A=1",
      "env=GONE=1",
      "volume=/var/db/",
      "stopsignal=2",
      "workingdir=/w",
    ].map((it) => `--config.${it}`);
    const tests = Object.fromEntries(
      ["a/singleton_driver_x", "b/anytime_y"].map((name) => [`${templates.slice(1)}/${name}`, "#!/bin/sh\n"]),
    );
    writeImage(join(shared, "images"), "app:1", { layers: [base], config });
    writeImage(join(shared, "images"), "shop-client:latest", { layers: [{ ...base, ...tests }], config });
  });
  afterAll(() => rmSync(shared, { recursive: true }));
  beforeEach(() => {
    vi.stubEnv("FAULTLINE_CACHE", join(shared, "cache"));
    vi.stubEnv("PATH", shared);
    printed = "";
    vi.spyOn(process.stderr, "write").mockImplementation((text) => {
      printed += text;
      return true;
    });
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });

  function folderOf(services: Services, files: Files = {}, rest = {}): string {
    const folder = folderWith({ singleton_driver_a: "", ...files, "compose.json": jsonOf(services, rest) });
    symlinkSync(join(shared, "images"), join(folder, "images"));
    return folder;
  }

  function installTools(scripts: Files): void {
    const folder = temporaryFolder();
    for (const [name, text] of Object.entries(scripts))
      writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    vi.stubEnv("PATH", folder);
  }

  test.each<[object, object]>([
    [
      { entrypoint: null, "x-own": 1 },
      {
        words: ["enter", "serve"],
        directory: "/w",
        user: { uid: 70, gid: 71, groups: [71, 9] },
        stop: { signal: "SIGINT", graceMs: 10_000 },
      },
    ],
    [{ command: ["$$A", "$$$$"] }, { words: ["enter", "$A", "$$"] }],
    [{ entrypoint: ["other"] }, { words: ["other"] }],
    [{ entrypoint: [""], command: ["c"] }, { words: ["c"] }],
    [{ environment: { GONE: null, "b.c": "" } }, { variables: { A: "1", "b.c": "" } }],
    [{ user: "5", group_add: ["tls"] }, { user: { uid: 5, gid: 0, groups: [0, 9] } }],
    [{ user: "db:3" }, { user: { uid: 70, gid: 3, groups: [3] } }],
    [{ stop_signal: "quit", stop_grace_period: "1m0.5s" }, { stop: { signal: "SIGQUIT", graceMs: 60_500 } }],
    [
      { ulimits: { core: {}, memlock: -1 } },
      { limits: { core: { soft: 0, hard: 0 }, memlock: { soft: -1, hard: -1 } } },
    ],
    [
      { healthcheck: { test: ["CMD-SHELL", "up"], interval: "50ms" } },
      { healthCheck: expect.objectContaining({ words: ["/bin/sh", "-c", "up"], intervalMs: 50, retries: 3 }) },
    ],
    [
      { tmpfs: ["/var/db:mode=700"] },
      { mounts: [{ type: "tmpfs", path: "/var/db", isReadOnly: false, permissions: 0o700 }] },
    ],
    [
      { extra_hosts: ["h=10.1.1.1"], links: ["a:me"] },
      {
        extraHosts: [
          { name: "me", service: "a" },
          { name: "h", address: "10.1.1.1" },
        ],
      },
    ],
  ])("applies %j to the defaults of the image", async (a, expected) => {
    expect(await containerIn(folderOf({ a }))).toEqual(expect.objectContaining(expected));
  });

  test("gives replicas, tasks and reserved names their machines", async () => {
    const { services } = await read(
      folderOf({
        "A_b.c": { scale: 2, ...after("test", "completed_successfully") },
        off: { scale: 0, pid: "host" },
        test: {},
      }),
    );
    const replica = { after: [{ name: "test-service", until: "done" }], container: { aliases: ["A_b.c"] } };
    expect(services).toMatchObject([
      { name: "A_b.c-1", ...replica },
      { name: "A_b.c-2", ...replica },
      { name: "test-service", isTask: true, container: { aliases: ["test"] } },
    ]);
  });

  test("lists the keys without effect", async () => {
    const { untested } = await read(
      folderOf({
        a: { cpus: 1, privileged: false, deploy: { placement: {}, labels: { a: "b" } } },
        b: { mem_limit: "1", ulimits: { nofile: 9, nproc: 1 } },
      }),
    );
    expect(untested?.map(({ name }) => name)).toEqual(["cpus, mem_limit, ulimits.nproc", "deploy.labels"]);
  });

  test("marks shared volumes, unless the user accepts copies", async () => {
    const folder = folderOf({ a: {}, b: { volumes_from: ["a"] } });
    expect((await containerIn(folder))?.mounts[0]?.source).toBe("the volume /var/db of a");
    const { services, untested = [] } = await read(`${folder}:sharedVolumes=copies`);
    expect(services[0]?.container?.mounts[0]).not.toHaveProperty("source");
    expect(untested.map(untestedText).join()).toMatch(/^key volumes \(\/var\/db\): with sharedVolumes/);
  });

  test("points out likely mistakes before the first run", async () => {
    const a = { build: {}, volumes: [bind("typo")] };
    const { untested } = await read(folderOf({ a }, { driver_b: "" }));
    expect(untested?.at(-1)).toMatchObject({ kind: "file", name: "driver_b" });
    const crashTest = await read(folderWith({ anytime_a: "", "docker-compose-3-node.yml": "" }));
    const check = new CommandCheck(crashTest, { faults: [], commands: { starts: [], pointFaults: [] } });
    check.noteHang("anytime_a");
    expect(check.result(undefined).violations[0]?.remedy).toMatch(/3-node.yml, give that file to --target; /);
    expect(printed).toMatch(/typo does not exist.*3-node.yml is not used/s);
  });

  test("leaves results and logs out of the hash of a mounted project", async () => {
    const hashWith = async (files: Files) => (await read(folderOf({ a: { volumes: [bind(".")] } }, files))).hash;
    expect(
      await hashWith({
        "known/a/plan.json": planFormat,
        "known/b/found-12ab.json": "",
        "known/corpus-1.json": "",
        "out/junit.xml": "",
        "ci.log": "",
      }),
    ).toBe(await hashWith({}));
    expect(await hashWith({ "log/plan.json": "{}" })).not.toBe(await hashWith({}));
  });

  test("names the project of a saved image after the folder was renamed", async () => {
    await expect(read(folderOf({ client: { image: undefined, build: {} } }))).rejects.toThrow('add "name: shop"');
  });

  test("advises no archive if the engine only lacks the image", async () => {
    installTools({ docker: "echo No such image >&2; exit 1" });
    await expect(read(folderOf({ a: { image: "other" } }))).rejects.toThrow(/Run:\n {2}docker pull other$/);
  });

  test.each<[Services, RegExp]>([
    [{}, /no active service/],
    [{ a: { healthcheck: { retrys: 1 } } }, /compose.json: services.a.healthcheck.retrys: .*did you mean retries/],
    [{ a: { network_mode: "host" } }, /services.a.network_mode: this is not supported/],
    [{ a: { sysctls: { "net.ipv4.tcp_retries2": "1" } } }, /tcp_retries2: this is not supported/],
    [{ a: { networks: { n: { ipv6_address: "fd00::1" } } } }, /no IPv6/],
    [{ a: after("b"), b: after("a") }, /a after b after a/],
    [{ a: after("c") }, /c, which is no active service/],
    [{ a: after("b", "healthy"), b: {} }, /b is healthy, but that service has no health check/],
    [{ a: { pid: "host", uts: "host" }, b: { gpus: [{}] } }, /a.pid: .*\n.*a.uts: .*\n.*b.gpus: .*\n.*!reset/],
    [{ a: { volumes: [bind("./engine.sock")] } }, /cannot use the sockets/],
    [{ a: { user: "web" } }, /a runs as web, which \/etc\/passwd of its image lacks/],
    [{ a: { scale: 1e9 } }, /at most 32/],
  ])("refuses %j", async (services, message) => {
    await expect(read(folderOf(services))).rejects.toThrow(message);
  });

  test("yields to a Procfile unless the target names it, and is no manifest", async () => {
    const folder = folderOf({ a: {} }, { Procfile: "p: true", "k/pod.yaml": "apiVersion: v1\nkind: Pod\n" });
    expect((await read(folder)).services).toEqual([{ name: "p", line: "true" }]);
    expect(await read(`${folder}/compose.json:startMs=7`)).toMatchObject({ services: [{ name: "a" }], startMs: 7 });
    for (const name of ["k", "k/pod.yaml"]) await expect(read(join(folder, name))).rejects.toThrow(/is for Kubernetes/);
  });

  test("is resolved by the tool, or else by a saved file that is not older", async () => {
    const folder = folderOf({ a: { init: true } }, { "compose.yaml": "$SYNCS", ".env": "data=1\nstartMs=9\n" });
    expect((await read(folder)).startMs).toBe(9);
    await expect(read(`${folder}:SYNCS=b`)).rejects.toThrow(/SYNCS cannot change a saved compose file/);
    vi.stubEnv("SYNCS", "true");
    await expect(read(folder)).rejects.toThrow(/lacks the value that your shell gives SYNCS/);
    vi.stubEnv("SYNCS", "app");
    expect((await read(folder)).services).toHaveLength(1);
    utimesSync(join(folder, "compose.json"), 1, 1);
    await expect(read(folder)).rejects.toThrow(/older than compose.yaml.*docker compose config/);
    installTools({
      docker: "echo unknown flag: --format >&2; exit 125",
      "docker-compose": `printf '${jsonOf({ a: { entrypoint: ["%s"] } })}' "$SYNCS $*"`,
    });
    expect((await containerIn(`${folder}/compose.yaml:SYNCS=b`))?.words).toEqual([
      "b -f compose.yaml config --format json",
    ]);
    await read(folder);
    expect(printed).toMatch(/compose.json differs from/);
    installTools({ docker: "echo line 3 is wrong >&2; exit 1" });
    await expect(read(folder)).rejects.toThrow(/compose.yaml: docker compose config fails: line 3 is wrong/);
  });

  test("activates the profile of the tests' service beside the chosen ones, and hides the project's secrets", async () => {
    const from = folderOf({ a: {} }, { "compose.yaml": "services: {}", ".env": "API_TOKEN=example4711" });
    const tests = { profiles: ["test"] };
    installTools({
      docker: `case "$*" in
        *"-f -"*) echo '${jsonOf({ values: { environment: { COMPOSE_PROFILES: "mail" } } })}';;
        *"json tests") echo '${jsonOf({ tests })}';;
        *"--profile mail --profile test "*) echo '${jsonOf({ a: {}, mail: {}, tests })}';;
        compose*) echo '${jsonOf({ a: {}, mail: {} })}';;
        *) exit 1;;
      esac`,
    });
    const project = JSON.stringify({ format: 1, from, files: [], titles: [], container: "tests" });
    const { services } = await read(folderWith({ singleton_driver_a: "", "faultline-project.json": project }));
    expect([services.map(({ name }) => name), masked("example4711")]).toEqual([["a", "mail", "tests"], "***"]);
  });

  test("mounts the files of a copy of its folder, and hashes them without their place", async () => {
    const [folder, copy] = [folderOf({}, { "conf/a": "1" }), temporaryFolder()];
    const save = (to: string, name: string) =>
      writeFileSync(join(to, "compose.json"), jsonOf({ a: { volumes: [bind(join(folder, "conf"))] } }, { name }));
    save(folder, projectNameOf(folder));
    cpSync(folder, copy, { recursive: true });
    const { hash } = await read(folder);
    expect((await read(copy)).hash).toBe(hash);
    writeFileSync(join(copy, "conf/a"), "2");
    expect((await read(copy)).hash).not.toBe(hash);
    save(copy, "other");
    await expect(read(copy)).rejects.toThrow(/earlier place of the folder.*--no-path-resolution/);
  });

  test("keeps its values out of plans and from other users, and a replay names a changed image", async () => {
    const folder = folderOf({ a: { environment: { WORD: null } } }, { ".env": "WORD=sesame" });
    const subject = subjectOf((await guestOfTarget(folder)) ?? expect.unreachable());
    const plan = subject.complete(baselinesOf(await read(folder), 1)[0] ?? expect.unreachable());
    expect(JSON.stringify(plan)).not.toContain("sesame");
    const cache = join(shared, "cache/stores");
    const files = readdirSync(cache).flatMap((name) => (name.endsWith(".v8") ? join(cache, name) : []));
    expect(files.filter((file) => readFileSync(file).includes("sesame"))).toHaveLength(1);
    expect(new Set(files.map((file) => statSync(file).mode & 0o777))).toEqual(new Set([0o600]));
    await withPresentBuilds(plan, `${folderOf({ a: { image: "shop-client" } })}:template=a`);
    expect(printed).toMatch(/the image of a is now sha256:\w+, not sha256:/);
  });

  test("takes the commands of one template from images and mounts", async () => {
    const services = {
      client: { image: undefined, build: { context: "." } },
      db: { volumes: [bind("eventually_z", `${templates}/a/eventually_z`)] },
    };
    const folder = folderOf(services, { eventually_z: "", "wait_for.sh": "" }, { name: "shop" });
    await expect(read(folder)).rejects.toThrow(/templates a, b; choose one/);
    expect(await read(`${folder}:template=a`)).toMatchObject({
      commands: ["eventually_z", "singleton_driver_a", "singleton_driver_x"],
      places: {
        eventually_z: [{ service: "db" }],
        singleton_driver_x: [{ service: "client", path: `${templates}/a/singleton_driver_x` }],
      },
      untested: [{ name: "build" }, { kind: "test", name: "b" }],
    });
    expect((await read(`${folder}:template=b`)).commands).toEqual(["anytime_y", "singleton_driver_a"]);
    writeFileSync(join(folder, "eventually_z"), "#!/bin/bash\n");
    await expect(read(`${folder}:template=a`)).rejects.toThrow(/in db needs the interpreter \/bin\/bash/);
    chmodSync(join(folder, "eventually_z"), 0o644);
    await expect(read(`${folder}:template=a`)).rejects.toThrow(/in db is not executable/);
    const names = ["eventually_y", "eventually_z"];
    const volumes = names.map((name) => bind(name, `${templates}/a/${name}`));
    const both = folderOf({ db: { volumes } }, { eventually_y: "", eventually_z: "" });
    for (const name of names) chmodSync(join(both, name), 0o644);
    await expect(read(both)).rejects.toThrow(/chmod \+rx \S+eventually_y \S+eventually_z$/);
    await expect(read(folderOf({ a: {} }, { eventualy_x: "" }))).rejects.toThrow(/did you mean eventually_x/);
  });

  test("takes its date from a mounted key store outside the folder", async () => {
    const file = join(temporaryFolder({ "a.jks": "" }), "a.jks");
    const { certificates } = await read(folderOf({ a: { volumes: [bind(file.replace(tmpdir(), ".."))] } }));
    expect(certificates?.[0]).toMatchObject({ file });
  });
});
