/*
 * The rows of the manual's table of labels, in its order. The compiler demands one for each label of a result.
 */
import type { Label } from "../../reports/host/labels.ts";

export const labelMeanings: { readonly [Name in Label]: string } = {
  run: "The tested program, whether it was simulated, and the seeds. One simulated run also has its digest, a hash of all events that is equal in an exact replay.",
  found: "A new failure, on standard error. You can open its page while the command continues.",
  failure: "The harm of a violation. The broken [check](checks.md) and the steps follow.",
  cause:
    "The [signature](verdicts.md#failure-signatures) of a failure, its proof, and further violations that may be the same bug.",
  advice: "What you can do next, such as a likely repair.",
  repeat: "The command that replays the run. It sets only the variables that its arguments mention, and no secrets.",
  accept: "The command that [accepts the failure](ci.md#accept-a-failure).",
  checked: "The checks that held with evidence.",
  tried: "The calls and the [faults](faults.md) that had an effect, or the [points](README.md#terms) of a test folder.",
  impact:
    "What the faults did: [their effect on the clients](drills.md#the-impact-of-each-fault) of a drill, the state of your own nodes, or the files that `crash` found damaged.",
  excused: "An error or a violation that does not fail the command, such as an accepted one.",
  untested:
    "[A gap](#what-was-not-tested), such as a short search, a fault that no run had, or a check that [could not be decided](#when-a-run-is-unknown).",
  doubt: "Something that Faultline has seen and [cannot explain](#doubts).",
  note: "A remark that does not change the verdict.",
  "must run": "A command that a drill on [your own nodes](your-nodes.md) has left to you.",
  wrote: "A file that the command has written, such as a shrunk plan or the result of a [shard](ci.md#shards).",
  report: "The HTML report of a failure, or of the whole command.",
  holds: "The verdict of a command that passes. The exit code is 0.",
  violated: "The verdict of a command that has found a new violation. The exit code is 1.",
  unknown: "The verdict of any other command. The exit code is not 0.",
};
