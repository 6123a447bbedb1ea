/*
 * Faultline's own member as a program. FAULTLINE_MEMBER names the script of another build of it.
 */
import { resolve } from "node:path";
import { ownMember } from "../../scenarios/history/tested.ts";
import type { MemberProgram } from "./member-program.ts";
import { basicEnvironment, faultlineCommand } from "./programs.ts";

const otherBuild = (): string | undefined => process.env["FAULTLINE_MEMBER"] || undefined;

export const ownProgram: MemberProgram = {
  name: "faultline",
  isOwn: true,
  takesOwnProxies: true,
  keepsProposalsInTransfer: true,
  shutdownMsPerPeer: 0,
  otherReleases: [],
  command(flags = []) {
    const script = otherBuild();
    return script ? { command: process.execPath, args: [script, ...flags] } : faultlineCommand("etcd", ...flags);
  },
  environment: basicEnvironment,
  selection() {
    const script = otherBuild();
    return script ? { FAULTLINE_MEMBER: resolve(script) } : {};
  },
  // Its tools are commands of `faultline`.
  tools: () => ({}),
  title: async () => "Faultline's member",
  async tested(flags = []) {
    const environment = ownProgram.selection();
    const binary = environment["FAULTLINE_MEMBER"];
    // Another build does not tell its version.
    return binary === undefined ? { ...ownMember, flags } : { program: "faultline", binary, flags, environment };
  },
  releases: async () => [],
  hasFailpoints: async () => false,
};
