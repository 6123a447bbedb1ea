/*
 * The one list of what a run or a command did not test. The terminal, the pages, JUnit and JSON all show it.
 */

export interface Untested {
  readonly kind: "interruption" | "check" | "fault" | "situation" | "setting" | "flag" | "test" | "file";
  /** For example the name of the check, the fault or the file. */
  readonly name: string;
  /** Why it was not tested, and the remedy if there is one. It begins in lower case. */
  readonly reason: string;
  /** How often that happened. Default: once. */
  readonly count?: number;
  /** The user asked for it, or a store promises it. So the verdict cannot be "holds". */
  readonly isRequired?: true;
}
