import { programNamed } from "../../chaos/cluster/programs.ts";

/** @throws in CI, which must run every test */
export function whyNoRedis(): string | undefined {
  if (programNamed("redis-server") !== undefined) return undefined;
  if (process.env["CI"] === "true") throw new Error("Redis is missing: install the Debian package redis-server");
  return "Redis is not installed (Debian package redis-server)";
}
