/*
 * Decides which values are secrets. docs/verdicts.md#secrets has the rules for users.
 */

/** A variable, a setting or an option. Several sources can give one name different values. */
export type NamedValue = readonly [name: string, value: string];

/** Whether a variable of this name usually has a secret. */
export const isSecretName = (name: string): boolean =>
  /(?:PASS(?:W(?:OR)?D|PHRASE)?|_PWD?|SECRET|TOKEN|(?:_|API)KEY)(?:_?\d+)?$|SECRET_KEY/i.test(name);

/** A value such as "postgres" or "3600" also occurs in ordinary messages, on which verdicts depend. */
export const isDistinct = (value: string): boolean =>
  value.length >= 6 && !/^(?:[A-Z]?[a-z]{1,11}|\d{1,9})$/.test(value);
export const plainLengthMin = 8;
const passwordInUrl = /(?<=:\/\/[^\s/:@]*:)[^\s/@]+(?=@)/g;

const declaredIn = ([name, value]: NamedValue): string[] => [
  ...(isSecretName(name) ? [value] : []),
  ...(value.match(passwordInUrl) ?? []),
];

/** As in DB_PASSWORD_TEST. A variable such as TOKEN_URL or TLS_KEY_FILE only says where a secret is. */
const qualifiedIn = ([name, value]: NamedValue): string[] =>
  [...name.matchAll(/_/g)].some(({ index }) => isSecretName(name.slice(0, index))) &&
  !/^(?:\w+:\/|\.{0,2})\//.test(value)
    ? [value]
    : [];

/** The words that look generated, such as the key in the URL of a webhook. */
const tokensIn = ([, value]: NamedValue): string[] =>
  (value.match(/[\w+-]+/g) ?? []).filter((word) =>
    word.match(/[a-z\d]{11,}/gi)?.some((run) => /\d/.test(run) && /[a-z]/i.test(run)),
  );

/** Where a folder can have secrets. */
export interface SecretSources {
  /** Those of its commands and containers. */
  readonly variables: readonly NamedValue[];
  /** The lines of the project's files .env. Users keep real secrets there, so more of their values count. */
  readonly ofFiles: readonly NamedValue[];
  /** The names of its services and images, and its command lines. */
  readonly publicTexts: readonly string[];
}

/** The values that no result of a folder may show. */
export function secretsOf({ variables, ofFiles, publicTexts }: SecretSources): NamedValue[] {
  const all = [...variables, ...ofFiles];
  const others = all.flatMap(([name, value]) => [name, isSecretName(name) ? "" : value.replace(passwordInUrl, "")]);
  const known = [...publicTexts, ...others].join("\n").toLowerCase();
  const isPrivate = (word: string): boolean => word.length >= plainLengthMin && !known.includes(word.toLowerCase());
  return [
    ...found(all, declaredIn, isDistinct),
    ...found(ofFiles, declaredIn, isPrivate),
    ...found(ofFiles, qualifiedIn, isDistinct),
    ...found(ofFiles, tokensIn, () => true),
  ];
}

const found = (
  sources: readonly NamedValue[],
  valuesIn: (source: NamedValue) => string[],
  counts: (value: string, name: string) => boolean,
): NamedValue[] =>
  sources.flatMap(([name, whole]) =>
    valuesIn([name, whole]).flatMap((value) => (counts(value, name) ? [[name, value] as const] : [])),
  );

/** A name such as FENCING_TOKEN or LOCK_KEY can have an ordinary word as its value, but these cannot. */
export const isPasswordName = (name: string): boolean =>
  /(?:(?<![a-z])PASS|PASSW(?:OR)?D|PASSPHRASE|_PWD?)(?:_?\d+)?$/i.test(name);

/** Messages have these words for other reasons. */
const usualPasswords = /^(?:password|postgres(?:ql)?|faultline|rabbitmq|zookeeper|database)$/i;

/** The secrets among the values that a user has typed, or written into a nodes file. */
export function secretsOfGiven(given: readonly NamedValue[]): NamedValue[] {
  const isSecret = (value: string, name: string): boolean =>
    isDistinct(value) || (isPasswordName(name) && value.length >= plainLengthMin && !usualPasswords.test(value));
  return given.flatMap(([name, value]) => {
    const password = /^(?:ETCDCTL_)?USER$/i.test(name) ? /^[\w.@-]+:(?!\d+$)(.+)$/s.exec(value)?.[1] : undefined;
    // A short password occurs in other texts too, but not after the name of its user.
    if (password !== undefined) return [isSecret(password, "PASSWORD") ? ["PASSWORD", password] : [name, value]];
    // These are etcd's name of a cluster, and its kind of tokens.
    if (/CLUSTER_TOKEN$/i.test(name) || value.startsWith("jwt,")) return [];
    return found([[name, value]], declaredIn, isSecret);
  });
}

/** Most variables of a shell have nothing to do with the test. One such as CACHE_KEY can have the name of the project. */
export const secretsOfShell = (variables: readonly NamedValue[]): NamedValue[] =>
  secretsOfGiven(
    variables.filter((it) => !/(?<!API|ACCESS|SECRET|PRIVATE)_KEY$/i.test(it[0]) || tokensIn(it).length > 0),
  );
