/*
 * Health checks for probes: /health, /livez, /readyz and a path for each check. The checks use the member's normal
 * calls, so that they see what a client sees. Only a learner differs: it refuses linearizable reads to clients alone.
 */
import type { Request } from "../../../core/index.ts";
import { unaryCalls } from "../../../core/wire/calls.ts";
import type { CallTarget } from "./call-router.ts";

export interface HealthOptions {
  readonly target: CallTarget;
  readonly hasLeader: () => boolean;
  /** Reports the result of each /health request. */
  readonly noteHealth: (healthy: boolean) => void;
  /** Reports the result of each check of /livez or /readyz. */
  readonly noteCheck: (check: { readonly probe: Probe; readonly name: string; readonly passed: boolean }) => void;
}

export type Probe = "livez" | "readyz";

export interface HealthAnswer {
  readonly status: number;
  readonly text: string;
}

/** Checks alarms, leader and a read, unless the query excludes them. */
export async function health(options: HealthOptions, query: URLSearchParams): Promise<HealthAnswer> {
  const reason = await illness(options, query);
  options.noteHealth(reason === "");
  const text = JSON.stringify({ health: reason === "" ? "true" : "false", reason });
  return reason === "" ? { status: 200, text } : { status: 503, text: `${text}\n` };
}

async function illness({ target, hasLeader }: HealthOptions, query: URLSearchParams): Promise<string> {
  const serializable = query.get("serializable") === "true";
  const excluded = query.getAll("exclude");
  const alarm = (await alarms(target)).find((name) => !excluded.includes(name));
  if (alarm !== undefined) return `ALARM ${alarm}`;
  if (!serializable && !hasLeader()) return "RAFT NO LEADER";
  const problem = await readProblem(target, serializable);
  return problem === undefined ? "" : `RANGE ERROR:${problem}`;
}

/** Resolves to the problem, if any. */
type Check = (target: CallTarget) => Promise<string | undefined>;

/**
 * /livez: this member can read its own state. /readyz: the cluster answers through this member, and no data is corrupt.
 */
const checks: { readonly [Name in Probe]: { readonly [check: string]: Check } } = {
  livez: { serializable_read: (target) => readProblem(target, true) },
  readyz: {
    serializable_read: (target) => readProblem(target, true),
    data_corruption: async (target) =>
      (await alarms(target)).includes("CORRUPT") ? "alarm activated: CORRUPT" : undefined,
    linearizable_read: (target) => readProblem(target, false),
    non_learner: async (target) => {
      const status = await ask(target, { type: "status" });
      return "isLearner" in status && status.isLearner ? "not supported for learner" : undefined;
    },
  },
};

/** One check of a probe. */
export interface ProbeCheck {
  readonly probe: Probe;
  readonly name: string;
}

/**
 * Returns the checks behind /livez, /readyz or the path of a single check; undefined for other paths. As in etcd, the
 * query cannot exclude a check from its own path.
 */
export function checksAt({ pathname, searchParams }: URL): readonly ProbeCheck[] | undefined {
  const [, name, only, ...rest] = pathname.split("/");
  if ((name !== "livez" && name !== "readyz") || rest.length > 0) return undefined;
  const all = Object.keys(checks[name]);
  if (only !== undefined) return all.includes(only) ? [{ probe: name, name: only }] : undefined;
  const excluded = searchParams.getAll("exclude");
  return all.filter((check) => !excluded.includes(check)).map((check) => ({ probe: name, name: check }));
}

/** Runs the checks. Lists the results if the query asks for them or a check failed. */
export async function runChecks(
  options: HealthOptions,
  wanted: readonly ProbeCheck[],
  query: URLSearchParams,
): Promise<HealthAnswer> {
  const lines: string[] = [];
  let failed = false;
  for (const { probe, name } of wanted) {
    const problem = await checks[probe][name]?.(options.target);
    options.noteCheck({ probe, name, passed: problem === undefined });
    failed ||= problem !== undefined;
    lines.push(problem === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`);
  }
  if (failed) return { status: 503, text: `${lines.join("")}\n` };
  return { status: 200, text: `${query.has("verbose") ? lines.join("") : ""}ok\n` };
}

/** All checks, for metrics that list them before their first run. */
export const probeChecks: readonly ProbeCheck[] = (["livez", "readyz"] as const).flatMap((name) =>
  Object.keys(checks[name]).map((check) => ({ probe: name, name: check })),
);

/** Returns the names of active alarms from this member's own state. */
async function alarms(target: CallTarget): Promise<string[]> {
  const status = await ask(target, { type: "status" });
  if ("problem" in status || status.type !== "status") return [];
  return status.errors.flatMap((text) => /alarm:(\w+)/.exec(text)?.[1] ?? []);
}

async function readProblem(target: CallTarget, serializable: boolean): Promise<string | undefined> {
  const found = await ask(target, {
    type: "range",
    key: new Uint8Array([0]),
    rangeEnd: undefined,
    limit: 1,
    revision: 0,
    sortOrder: "none",
    sortTarget: "key",
    serializable,
    keysOnly: true,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  });
  return "problem" in found ? found.problem : undefined;
}

type Asked = ReturnType<(typeof unaryCalls)["range"]["decodeAnswer"]>["answer"] | { readonly problem: string };

function ask(target: CallTarget, request: Request): Promise<Asked> {
  const call = unaryCalls[request.type];
  return new Promise((resolve) => {
    target.unary(
      call.path,
      call.encodeRequest(request),
      { requireLeader: false, credential: { type: "member" } },
      {
        answer: (bytes) => resolve(call.decodeAnswer(bytes).answer),
        fail: (status) => resolve({ problem: status.text }),
      },
    );
  });
}
