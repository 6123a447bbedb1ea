/*
 * The machine code for arm64.
 */
import { hex, ints, longs } from "../../bytes.ts";
import type { MachineCode } from "../contract/processor.ts";

/** Instructions as a disassembler prints them. */
const words = (text: string): Buffer => hex(text).swap32();

const svc = words("d4000001");
const [movz, movk, callRegister, spareRegister] = [0xd280_0000, 0xf280_0000, 8, 9];
const [kill, prctl, getpid] = [129, 167, 172];
const [setEnabledKeys, addressKeys, sigtrap] = [60, 15, 5];

/** Loads a constant in parts of 16 bits. */
function move(register: number, value: number): Buffer {
  const instructions = [0, 1, 2, 3].flatMap((part) => {
    const bits = longs(value).readUInt16LE(2 * part);
    return part > 0 && bits === 0 ? [] : (part === 0 ? movz : movk) | (part << 21) | (bits << 5) | register;
  });
  return ints(...instructions);
}

const call = (number: number, ...values: readonly number[]): Buffer =>
  Buffer.concat([...values.map((value, register) => move(register, value)), move(callRegister, number), svc]);

/** `adr x9`, for an address at that distance from the instruction. */
const addressAt = (distance: number): string => (0x1000_0000 | ((distance / 4) << 5) | spareRegister).toString(16);

/** The place in the vDSO's code to which a handler returns, unless its action names another. */
export const signalReturnOffset = 0;

const vdsoCode = (sharedOffset: number): Buffer =>
  words(`
  d2801168 d4000001                            ; 00 rt_sigreturn
  b40004c0 aa0003e1 d2800022 d2807d03 1400000a ; 08 gettimeofday: x1 = the result, x2 = the clock, x3 = its unit. Go to 40
  71001c1f 54000448 52801e62 1ac02442 360003e2 ; 1c clock_gettime: clocks of CPU time go to a8
  52800422 1ac02442 92400042 d2800023          ;    0 and 5 are wall clocks
  ${addressAt(sharedOffset - 0x40)}            ; 40 x9 = the shared page
  b9401124 7107d09f 54000083                   ;    after 500 readings:
  d2800f88 d4000001 17fffffa                   ;      sched_yield, so a loop that watches the clock lets others run
  11000484 b9001124                            ;    count the reading
  7100809f 1a9f3084 8b040924 b9404084          ;    x4 = the time of this reading
  b9401925 0b050084 b9001924                   ;    x4 = the time of all readings so far
  f8627925 8b050084                            ;    x4 += the clock
  d2994005 f2a77345 9ac50886 9b0590c4 9ac30884 ;    x6 = seconds, x4 = the rest in that unit
  a9001026 d2800000 d65f03c0                   ;    store both. a0: return 0
  d2800e28 d4000001 d65f03c0                   ; a8 the system call
`);

const seriesLoop = words(`
  f9400128 b4000128          ; the number
  a9408520 a9418d22          ; four arguments
  d4000001 3100101f 54ffff40 ; again after EINTR
  9100a129 36ffff00 d65f03c0 ; the next row, unless the call has failed
  d2800000 d65f03c0          ; return 0
`);

/** The gate needs no moves, because a result arrives in the register of the first argument. */
export const code: MachineCode = {
  vdsoVersion: { name: "LINUX_2.6.39", hash: 0x75f_cb89 },
  vdsoFunctions: {
    __kernel_rt_sigreturn: signalReturnOffset,
    __kernel_gettimeofday: 0x08,
    __kernel_clock_gettime: 0x1c,
  },
  vdso: ({ ownAt, sharedAt }) => vdsoCode(sharedAt - ownAt),
  call,
  // `cmp w0, w9` and `b.eq`.
  unless: (result, skipped) =>
    Buffer.concat([
      move(spareRegister, result),
      ints(0x6b09_001f, 0x5400_0000 | ((skipped.length / 4 + 1) << 5)),
      skipped,
    ]),
  gate: (end) => Buffer.concat([svc, call(end)]),
  firstStop: Buffer.concat([
    // Random keys would sign each return address on the stack. A model without them refuses this call.
    call(prctl, setEnabledKeys, addressKeys, 0, 0, 0),
    // A thread would stay before `brk` forever, so it sends the signal to itself.
    ...[call(getpid), move(1, sigtrap), call(kill)],
  ]),
  series: (tableAt) => Buffer.concat([move(spareRegister, tableAt), seriesLoop]),
};
