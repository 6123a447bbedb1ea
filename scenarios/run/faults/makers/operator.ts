/*
 * Hands changes of the membership and of the release, and maintenance, to the operator of the world.
 */
import type { Fault, FaultTarget } from "../../../plan/faults/faults.ts";
import type { operatorFaults } from "../../../plan/faults/operator.ts";
import { type MembershipFault, memberChangeOf, namesOf } from "../../session/operator.ts";
import { computed, type Work } from "../../work.ts";
import { type FaultResult, phaseEnded, skipped } from "../fault-effect.ts";
import { memberOfTarget, withMember, withoutMember } from "../fault-targets.ts";
import type { Machines, Operator } from "../machines.ts";
import { type Makers, onMember, type Run, skip } from "./maker.ts";

const withOperator = <Result>(
  { machines: { operator } }: Run,
  make: (operator: Operator) => Work<Result>,
): Work<Result | FaultResult> => (operator === undefined ? skip("it needs the API of etcd") : make(operator));

export const operatorMakers: Makers<keyof typeof operatorFaults> = {
  addMember: changeMembers,
  removeMember: changeMembers,
  promoteMember: changeMembers,
  changeMembers,
  transferLeader: changeMembers,
  defragment: onMember((member, _, run) =>
    withOperator(run, (operator) =>
      run.machines.stateOf(member) === "running" ? operator.defragment(member) : skip("it is down or paused", [member]),
    ),
  ),
  disarmAlarms: (_, { machines }) =>
    computed(() => {
      machines.operator?.disarm({ isHealing: false });
      return { members: machines.names, detail: "NOSPACE alarms are disarmed for some seconds" };
    }),
  changeRelease: onMember((name, { version }, run) =>
    withOperator(run, (operator) =>
      run.machines.stateOf(name) === "down" ? skip("it is down", [name]) : operator.changeRelease(name, version),
    ),
  ),
  enableDowngrade: ({ version }, run) =>
    withOperator(run, (operator) =>
      withMember("leader", run.machines, (leader) => operator.enableDowngrade(leader, version)),
    ),
  operation: (fault, run) => {
    const { machines } = run;
    const { operations } = machines;
    if (operations === undefined) return skip("only a store file defines operations");
    return besideOthers(
      fault,
      run,
      withMember(fault.target, machines, (name) =>
        machines.stateOf(name) === "running" ? operations.run(fault.name, name) : skip("it is down or paused", [name]),
      ),
    );
  },
};

function changeMembers(fault: MembershipFault, run: Run): Work<FaultResult | undefined> {
  const { machines } = run;
  return withOperator(run, (operator) => {
    // A transfer to a member that is cut off would hold back the repair that it waits for, until it is given up.
    const mayNeedRepair = fault.fault === "transferLeader" && run.isCut;
    const making = askOperator(fault, operator, machines);
    const beginsAtOnce = operator.overlapsChanges || (operator.delaysFaults && !mayNeedRepair);
    return beginsAtOnce ? making : besideOthers(fault, run, making);
  });
}

function* askOperator(fault: MembershipFault, operator: Operator, machines: Machines): Work<FaultResult> {
  const candidates = yield* machines.candidates();
  const [leader, follower] = [candidates.leader(), memberOfTarget("follower", candidates)];
  const nameOf = (target: FaultTarget) => (target === "leader" ? leader : target === "follower" ? follower : target);
  const change = memberChangeOf(fault, nameOf);
  if (change === undefined) return withoutMember(leader === undefined ? "leader" : "follower");
  const unknown = namesOf(change).find((name) => !machines.names.includes(name));
  return unknown === undefined ? yield* operator.change(change, leader) : withoutMember(unknown);
}

/** Makes the fault after all earlier ones of this sort. Of the other faults, only `healAll` waits for it. */
function besideOthers(fault: Fault, run: Run, making: Work<FaultResult>): Work<undefined> {
  return computed(() => {
    const phase = run.endedPhases;
    function* inTurn(): Work {
      run.log.record(fault, run.endedPhases === phase ? yield* making : skipped(phaseEnded));
    }
    run.world.launch(run.turns.take(inTurn()));
    return undefined;
  });
}
