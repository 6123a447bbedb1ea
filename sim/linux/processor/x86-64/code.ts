/*
 * The machine code for x86-64.
 */
import { hex, ints, longs } from "../../bytes.ts";
import type { MachineCode } from "../contract/processor.ts";

const clockCode = (sharedAt: number): Buffer =>
  hex(`
  49b8 ${longs(sharedAt).toString("hex")} ; 00 now: r8 = the shared page. rcx selects the clock
  418b4010 3df4010000 720b           ;    after 500 readings:
  b818000000 51 0f05 59 ebe0         ;      sched_yield, so a loop that watches the clock lets others run
  ffc0 41894010 eb7a90 490304c8      ;    count the reading, and go to a2. 29: rax += the clock
  31d2 b900ca9a3b 48f7f1 c3          ;    rax = seconds, rdx = nanoseconds
  83ff07 7726 b8f3000000 0fa3f8 731c ; 38 clock_gettime: clocks of CPU time take the system call
  31c9 b821000000 0fa3f8 0f92c1      ;    0 and 5 are wall clocks
  e8a7ffffff 488906 48895608 31c0 c3
  b8e4000000 0f05 c3
  b901000000 e88bffffff 4885ff 7412  ; 6b gettimeofday
  488907 89d0 31d2 b9e8030000 f7f1 48894708 31c0 c3
  b901000000 e867ffffff 4885ff 7403 488907 c3 ; 8f time
  83f820 7202 31c0 418b448040        ; a2 eax = the time of this reading
  41034018 41894018 e96effffff       ;    eax = the time of all readings so far. Go to 29
`);

const seriesCode = (tableAt: number): Buffer =>
  hex(`
  49b8 ${longs(tableAt).toString("hex")}
  498b00 85c0 741f                    ; the number
  498b7808 498b7010 498b5018 4d8b5020 ; four arguments
  0f05 83f8fc 74e2                    ; again after EINTR
  4983c028 85c0 79da c3
`);

/** These load a constant into the register of a call's number, and into those of its arguments. */
const moves = ["48b8", "48bf", "48be", "48ba", "49ba", "49b8", "49b9"];

/** The gate takes the number of its call from rbx. */
export const code: MachineCode = {
  vdsoVersion: { name: "LINUX_2.6", hash: 0x3ae_75f6 },
  vdsoFunctions: { __vdso_clock_gettime: 0x38, __vdso_gettimeofday: 0x6b, __vdso_time: 0x8f },
  vdso: ({ sharedAt }) => clockCode(sharedAt),
  call: (...values) =>
    Buffer.concat([...values.flatMap((value, position) => [hex(moves[position] ?? ""), longs(value)]), hex("0f05")]),
  unless: (result, skipped) => Buffer.concat([hex("3d"), ints(result), Buffer.of(0x74, skipped.length), skipped]),
  gate: (end) => Buffer.concat([hex("89d8 0f05 4889c7 b8"), ints(end), hex("0f05")]),
  firstStop: hex("cc"),
  series: seriesCode,
};
