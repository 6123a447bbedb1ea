/*
 * The keys of a nodes file that name the program which runs a node's server. With one of them, the preset supplies the
 * commands that the file lacks.
 */

/** A unit of systemd has no ".service" in its name. */
export type Supervisor = { readonly type: "unit"; readonly name: string };
