/*
 * Makes the faults of single messages. Each gets its result when it has hit a message.
 */
import type { MessageFault } from "../../../plan/faults/faults.ts";
import { ready } from "../../work.ts";
import { lacking, type Maker, type Makers } from "./maker.ts";

const awaitMessage: Maker<MessageFault> = (fault, { machines: { own }, log }) => {
  if (own.hitMessages === undefined) return lacking();
  own.hitMessages(fault, (result) => log.record(fault, result));
  return ready(undefined);
};

export const messageMakers: Makers<MessageFault["fault"]> = {
  loseMessage: awaitMessage,
  delayMessage: awaitMessage,
  repeatMessage: awaitMessage,
};
