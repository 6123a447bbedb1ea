/*
 * The errors of calls that are no refusals of a member. Like the texts of etcd's errors, they are constants of the format
 * of histories, so code may compare them.
 */

export const connectionRefused = "connection refused";
export const connectionLost = "connection lost";

/** A gRPC status that no refusal of etcd has. */
export const statusErrorOf = (code: string, text: string): string => `${code}: ${text}`;

/** Whether the error of a call or a stream says that the server lacks it, as etcd 3.2 lacks HashKV. */
export const isUnimplemented = (error: string): boolean => error.startsWith(statusErrorOf("UNIMPLEMENTED", ""));
