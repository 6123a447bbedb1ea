/*
 * Hides the passwords of a compose file in the output of programs, because the text of a cause ends up in a repository.
 */

import type { TestFolder } from "./folder.ts";

/** Whether a variable of this name usually has a secret. */
export const isSecretName = (name: string): boolean =>
  /(?:PASS(?:W(?:OR)?D)?|_PWD?|SECRET|TOKEN|_KEY)$|SECRET_KEY/i.test(name);

/** A value such as "postgres" or "3600" also occurs in ordinary messages, on which verdicts depend. */
const isDistinct = (value: string): boolean => value.length >= 6 && !/^(?:[A-Z]?[a-z]{1,11}|\d{1,9})$/.test(value);

/** Returns the function that replaces each secret in a text. A folder without containers or a project has none. */
export function maskOf({ services, variables, project }: TestFolder): (text: string) => string {
  const ofContainers = services.flatMap(({ container }) => (container ? [container.variables] : []));
  const values = (ofContainers.length === 0 && !project ? [] : [variables, ...ofContainers])
    .flatMap((each) => Object.entries(each))
    .flatMap(([name, value]) => (isSecretName(name) ? value : (/:\/\/[^/:@]*:([^/@]+)@/.exec(value)?.[1] ?? [])));
  const secrets = [...new Set(values)].filter(isDistinct).sort((a, b) => b.length - a.length);
  return (text) => secrets.reduce((masked, secret) => masked.replaceAll(secret, "***"), text);
}
