/*
 * The command `faultline etcd`: runs one member, joins or leaves a cluster, or starts a temporary cluster.
 */
import type { CompileEtcd } from "../../cluster/stock-etcd.ts";
import { serve } from "../../member/main.ts";

/** @returns the exit code */
export async function run(argv: readonly string[], compileEtcd?: CompileEtcd): Promise<number> {
  if (argv[0] === "join" || argv[0] === "leave") {
    const { runJoin, runLeave } = await import("./membership-command.ts");
    return argv[0] === "join" ? runJoin(argv.slice(1), serve) : runLeave(argv.slice(1));
  }
  if (argv.some((word) => /^--?members(=|$)/.test(word))) {
    return (await import("./members-command.ts")).run(argv, compileEtcd);
  }
  return serve(argv);
}
