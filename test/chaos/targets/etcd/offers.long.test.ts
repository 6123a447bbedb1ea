/*
 * The search must use everything that a member offers: each call, request field, HTTP route and flag. The lists come from
 * the member's own tables, so a new row fails here until the search uses it, or until it has a reason below.
 */

import { type DescMessage, fromBinary, isFieldSet, type Message } from "@bufbuild/protobuf";
import { reflect } from "@bufbuild/protobuf/reflect";
import { beforeAll, expect, test } from "vitest";
import { placeFlagNames } from "../../../../chaos/cluster/member-flags.ts";
import { settingsOf } from "../../../../chaos/cluster/settings.ts";
import { startCluster } from "../../../../chaos/cluster/start-cluster.ts";
import { realHost } from "../../../../chaos/drill/exercise/drill-exercises.ts";
import { linkTo } from "../../../../chaos/drill/exercise/member-link.ts";
import { promiseOf } from "../../../../chaos/drill/load/work-promises.ts";
import { serviceDefinitions } from "../../../../chaos/member/calls/service-definitions.ts";
import { flagTable } from "../../../../chaos/member/flags/flag-table.ts";
import { jsonRoutes } from "../../../../chaos/member/http/json/routes.ts";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import { combined } from "../../../../scenarios/catalog/topics/combined.ts";
import { exerciseNames } from "../../../../scenarios/plan/exercises.ts";
import { abilityNames } from "../../../../scenarios/plan/faults/abilities.ts";
import { defragmentAtStart, profiles, type WorldProfile } from "../../../../scenarios/plan/profile.ts";
import { requestOf } from "../../../../scenarios/run/session/convert.ts";
import { ObservedState } from "../../../../scenarios/run/session/observed-state.ts";
import { atOnce } from "../../../../scenarios/run/work.ts";
import { PlanSearch } from "../../../../scenarios/search/plan-search.ts";
import { ExerciseRun } from "../../../../scenarios/targets/etcd/exercise/exercise-run.ts";
import type {
  ExercisedCluster,
  MemberLink,
} from "../../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";
import { askForSettings } from "../../../../scenarios/targets/etcd/member-settings.ts";
import { isOfStore } from "../../../../scenarios/workloads/index.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { waitMsMax } from "../../../kit/wait-until.ts";
import { sourceFiles } from "../../../tidy/sources.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";

type Reasons = readonly (readonly [names: RegExp, reason: string])[];

/** Calls and fields that the load and the exercises do not send. */
const otherCalls: Reasons = [
  [/Cluster\/Member(Add|Remove|Promote|Reconfigure)\b/, "the membership faults send them, over gRPC"],
];

const otherRoutes: Reasons = [
  [/^\/(members|raft|faultline\/founders)$/, "they are on the peer port, where the other members use them"],
];

/** Flags that no generated plan has. */
const otherFlags: Reasons = [
  [
    /^(cert-file|key-file|trusted-ca-file|client-cert-auth|peer-(cert-file|key-file|trusted-ca-file|client-cert-auth))$/,
    "the drill sets them in runs with users",
  ],
  [/^(auth-token|quota-backend-bytes|force-new-cluster)$/, "a procedure sets them"],
  [
    /^(log-outputs|peer-dial|wal-dir|config-file)$/,
    "the drill must know where a member has its log, its files and its links",
  ],
  [/^discovery/, "they act only before the first start, and need a registry or a name server"],
  [
    /crl-file|allowed-|auto-tls|^(peer-)?client-(cert|key)-file|^cipher|^tls-|skip-client-san|self-signed|^cors|^host-white/,
    "they decide who may connect, which no fault changes",
  ],
  [/^(log-format|enable-log-rotation|log-rotation-config-json)$/, "the drill reads the log as one file of JSON lines"],
  [/^(unsafe-no-fsync|trust-data-dir|lease-allowance-ticks)$/, "they weaken guarantees that the checks require"],
  [/^(max-snapshots|max-wals|backend-bbolt-freelist-type|socket-reuse-address|v2-deprecation)$/, "they have no effect"],
  [/^experimental-/, "older names of feature gates, which plans have"],
  [
    /^(listen-client-http-urls|listen-metrics-urls|enable-grpc-gateway)$/,
    "they only move or remove routes that the exercises use",
  ],
  [
    /^(raft-(read|write)-timeout|grpc-keepalive-min-time|max-concurrent-streams)$/,
    "the load never reaches these limits",
  ],
];

/** Everything that is neither used nor has a reason, and every reason that applies to nothing. */
function unexplained(offered: readonly string[], used: ReadonlySet<string>, reasons: Reasons): string[] {
  const unused = offered.filter((name) => !used.has(name));
  return [
    ...unused.filter((name) => !reasons.some(([names]) => names.test(name))),
    ...reasons.filter(([names]) => !unused.some((name) => names.test(name))).map(([names]) => `needless: ${names}`),
  ];
}

const methods = [...serviceDefinitions.values()].flat();
/** The messages inside a transaction are those of the other calls. */
const isLeaf = (schema: DescMessage): boolean => schema.name === "RequestOp";

const fieldsOf = (schema: DescMessage, prefix: string): string[] =>
  schema.fields.flatMap((field) => [
    prefix + field.name,
    ...(field.message === undefined || isLeaf(field.message) ? [] : fieldsOf(field.message, `${prefix}${field.name}.`)),
  ]);

function setFieldsOf(schema: DescMessage, message: Message, prefix: string): string[] {
  return schema.fields
    .filter((field) => isFieldSet(message, field))
    .flatMap((field) => {
      const name = prefix + field.name;
      const inner = field.message;
      if (inner === undefined || isLeaf(inner)) return [name];
      const value = reflect(schema, message).get(field);
      const items = (field.fieldKind === "list" ? [...(value as Iterable<unknown>)] : [value]) as {
        message: Message;
      }[];
      return [name, ...items.flatMap((item) => setFieldsOf(inner, item.message, `${name}.`))];
    });
}

const used = new Set<string>();
function note(route: string, message?: Message): void {
  used.add(route);
  // An exercise chooses among all routes of a call.
  for (const [alias, { path }] of jsonRoutes) if (path === jsonRoutes.get(route)?.path) used.add(alias);
  const schema = methods.find(({ path }) => path === route)?.input;
  if (schema !== undefined && message !== undefined)
    for (const name of setFieldsOf(schema, message, `${route} `)) used.add(name);
}

const world: WorldProfile = {
  world: "real",
  pace: { ...profiles.real.pace, callsMax: 100, probesPerSecond: 1 },
  abilities: new Set([...abilityNames, ...profiles.real.abilities, "ownMember"]),
};
const search = new PlanSearch({
  scenario: combined,
  profile: world,
  firstSeed: 1,
  seedStep: 1,
  randomOf: (seed) => new SimRandom(seed),
});
const plans = Array.from({ length: 100 }, () => search.next());

const offeredCalls = methods.flatMap(({ path, input }) => [path, ...fieldsOf(input, `${path} `)]);
/** Only the gateway has a table. The other handlers compare a path with a string, or with a pattern. */
const comparedPaths = sourceFiles(["chaos/member/http", "chaos/member/web", "chaos/member/v2"])
  .filter(({ path }) => !path.includes("/json/"))
  .flatMap(({ code }) => code.match(/(?<=")\/[a-z][\w/]*(?=")/g) ?? []);
const matchedPaths = ["/", "/livez", "/readyz", "/v2/members"];
const offeredRoutes = [...jsonRoutes.keys(), ...comparedPaths, ...matchedPaths];
/** The query fields and headers that the handlers read. */
const readOption =
  /(?<=(?:(?:searchParams|query|form)\.(?:get|getAll|has)\(|\bflag\(|Of\(form, |headers\[)")[\w-]+|(?<=[^#]\bheaders\.)[a-z]+\b(?!\()/g;
const offeredOptions = sourceFiles(["chaos/member"])
  .filter(({ path }) => /member\/(http\/|web\/|v2\/|calls\/health)/.test(path))
  .flatMap(({ code }) => code.match(readOption) ?? []);
const otherOptions: Reasons = [
  [
    /^(sec-|accept-language$|user-agent$)/,
    "they only reveal a browser; test/chaos/member/leaks.real.test.ts sends them",
  ],
  [/^x-server-/, "a stock etcd sends them to the peer port"],
  [/^(content-length|transfer-encoding)$/, "the HTTP client adds one of them to each request with a body"],
];

const withNotedOptions = (link: MemberLink): MemberLink => ({
  ...link,
  http(request) {
    const { path, body, headers, protocol } = request;
    const fields = new URLSearchParams(`${path.split("?")[1] ?? ""}&${path.startsWith("/v2/keys") ? body : ""}`);
    for (const name of [...fields.keys(), ...Object.keys(headers)]) used.add(name);
    if (protocol === "webSocket") used.add("upgrade");
    return link.http(request);
  },
});
const roundsMax = 40;

beforeAll(async () => {
  const seen = new ObservedState();
  seen.learnRevision(1_000);
  for (const { operation } of plans.flatMap(({ clients }) => clients.flatMap(({ calls }) => calls))) {
    const resolved = seen.resolve(operation);
    if (resolved.op === "leaseKeepAlive" || isOfStore(resolved)) continue;
    const request = requestOf(resolved);
    const { path, encodeRequest } = unaryCalls[request.type];
    for (const { input } of methods.filter((each) => each.path === path))
      note(path, fromBinary(input, encodeRequest(request)));
  }
  await using cluster = await startCluster({
    flags: ["--enable-v2", "--enable-pprof", "--bcrypt-cost=4"],
    timeoutMs: 240_000,
  });
  const unsupported = (): never => {
    throw new Error("this test has no procedures");
  };
  const exercised = (): ExercisedCluster => ({
    ...realHost,
    nowMs: () => performance.now(),
    later: (delayMs, work) => void setTimeout(work, delayMs).unref(),
    links: cluster.members.map(({ name, endpoint }) =>
      withNotedOptions(linkTo({ name, clientUrl: endpoint }, undefined)),
    ),
    hasCertificates: false,
    isOwn: true,
    running: () => cluster.members.map(({ name }) => name),
    isVoter: () => true,
    operator: { stopDisarming: atOnce },
    ...{ kill: unsupported, shutDown: unsupported, start: unsupported, makeFault: unsupported },
    ...{ writeFile: unsupported, movedPeerUrl: unsupported, restore: unsupported },
  });
  const isComplete = () =>
    [...unexplained(offeredCalls, used, otherCalls), ...unexplained(offeredRoutes, used, otherRoutes)].length === 0;
  // Exercises choose their calls at random. Most choices are in two cheap ones.
  for (let round = 0; round < roundsMax && !isComplete(); round++) {
    const exercises = {
      during: [],
      after: round % 10 === 0 ? exerciseNames : (["records", "administration"] as const),
      pauseMs: 1,
      gatewayPercent: 100,
      procedures: [],
    };
    const run = new ExerciseRun({
      plan: { members: [], clients: [], phases: { safetyMs: 0, progressBoundMs: waitMsMax, settleMs: 0 }, exercises },
      cluster: exercised(),
      random: new SimRandom(round),
      onRequest: note,
    });
    await promiseOf(run.end({ isHealthy: true }));
    expect(run.checks()).toMatchObject([{ verdict: "holds" }]);
  }
});

test("the search sends every call with every field, or has a reason", () => {
  expect(unexplained(offeredCalls, used, otherCalls)).toEqual([]);
});

test("the search requests every HTTP route, or has a reason", () => {
  expect(unexplained(offeredRoutes, used, otherRoutes)).toEqual([]);
});

test("the search sends every query field and header of the HTTP interfaces, or has a reason", () => {
  expect(offeredOptions).toEqual(expect.arrayContaining(["exclude", "noValueOnSuccess", "cookie", "grpc-timeout"]));
  expect(unexplained(offeredOptions, used, otherOptions)).toEqual([]);
});

test.skipIf(whyNoStockEtcd !== undefined)(
  `no flag of the search leaves a run on Debian's etcd without a verdict ${whyNoStockEtcd ?? ""}`,
  async () => {
    const profile = { ...profiles.real, pace: world.pace };
    const ofEtcd = new PlanSearch({
      scenario: combined,
      profile,
      firstSeed: 1,
      seedStep: 1,
      randomOf: (seed) => new SimRandom(seed),
    });
    const flags = new Set(Array.from({ length: 60 }, () => ofEtcd.next().members[0]?.flags ?? []).flat());
    expect(flags).toContain(defragmentAtStart);
    const { changed } = await settingsOf(stockEtcd, { config: {}, flags: [...flags] });
    expect(changed.filter(({ passed }) => passed === undefined)).toEqual([]);
  },
);

test("the search sets every flag that has an effect, or has a reason", () => {
  const given = new Set<string>(placeFlagNames);
  for (const member of plans.flatMap(({ members }) => members)) {
    const asking = askForSettings(member, true);
    let step = asking.next();
    while (step.done !== true) step = asking.next(true);
    for (const flag of step.value.flags) given.add(flag.slice(2).split("=")[0] ?? "");
  }
  const offered = Object.entries(flagTable).flatMap(([name, { support }]) => (support === "used" ? name : []));
  expect(unexplained(offered, given, otherFlags)).toEqual([]);
});
