/*
 * Each process has the locale en-US and the time zone UTC, as a native guest has. V8 takes both from the computer, for
 * all threads at once. So on another computer, these methods name them in each call.
 */

import { inProcesses, type Method, processView, type Replaced } from "./shared-methods.ts";

export const locale = "en-US";
export const timeZone = "UTC";

const zoneText = "GMT+0000 (Coordinated Universal Time)";
const [RealDate, realNavigator, realNow] = [Date, navigator, Temporal.Now];
const { getTime, getUTCFullYear, setUTCFullYear, toUTCString } = Date.prototype;

/** Whether the computer has that locale and that time zone. */
const isLikeProcesses = (): boolean =>
  realNavigator.language === locale && realNow.timeZoneId() === timeZone && String(new RealDate(0)).endsWith(zoneText);

/** Whether a process with that variable has them under Node too. */
export function isUsualSetting(name: string, value: string): boolean {
  if (name === "TZ") return /^:?(?:Etc\/)?(?:UTC0?|GMT0?)?$/.test(value);
  return !/^(?:LC_ALL|LC_MESSAGES|LANG)$/.test(name) || /^(?:C|POSIX|en_US|)(?:\..*)?$/.test(value);
}

/** The locale is also the last choice, because V8 would take the computer's in place of an unknown one. */
const localesOf = (given: unknown): unknown =>
  given === undefined ? locale : [...Reflect.apply(Intl.getCanonicalLocales, Intl, [given]), locale];

const withZone = (options: unknown = {}): unknown =>
  options === null || Object(options).timeZone !== undefined
    ? options
    : Object.create(Object(options), { timeZone: { value: timeZone } });

const withLocale = ([locales, options]: readonly unknown[], isZoned: boolean): unknown[] => [
  localesOf(locales),
  isZoned ? withZone(options) : options,
];

/** @param at the position of the locales among the arguments */
const localized = (host: object, names: string, { at = 0, isZoned = false } = {}): Replaced =>
  inProcesses(
    host,
    names,
    (real) =>
      function (...given) {
        return real.apply(this, [
          ...Array.from({ length: at }, (_, it) => given[it]),
          ...withLocale(given.slice(at), isZoned),
        ]);
      },
  );

const withoutLocales = new WeakSet<object>();

function localizedClass(name: string): readonly Replaced[] {
  const real: Method = Reflect.get(Intl, name);
  const own = (given: unknown[]) => (processView.isShown ? withLocale(given, name === "DateTimeFormat") : given);
  const type = new Proxy(real, {
    apply: (_, self, given) => Reflect.apply(real, self, own(given)),
    construct(_, given, target) {
      const made: object = Reflect.construct(real, own(given), target);
      if (given[0] === undefined) withoutLocales.add(made);
      return made;
    },
  });
  return [
    [Intl, { [name]: type }],
    [real.prototype, { constructor: type }],
  ];
}

/** The parts of `toString`. */
function textsOf(date: unknown): { readonly Date: string; readonly Time: string } | undefined {
  const [, weekday, day, month, year, time] = /^(\w+), (\d+) (\w+) (\S+) (\S+)/.exec(toUTCString.call(date)) ?? [];
  return time === undefined ? undefined : { Date: `${weekday} ${month} ${day} ${year}`, Time: `${time} ${zoneText}` };
}

const ofDates: Readonly<Record<string, Method>> = {
  getTimezoneOffset() {
    return Number.isNaN(getTime.call(this)) ? Number.NaN : 0;
  },
  getYear() {
    return getUTCFullYear.call(this) - 1900;
  },
  setYear(year) {
    return setUTCFullYear.call(this, new RealDate(RealDate.UTC(Number(year))).getUTCFullYear());
  },
  toString() {
    return Object.values(textsOf(this) ?? ["Invalid Date"]).join(" ");
  },
  toDateString() {
    return textsOf(this)?.Date ?? "Invalid Date";
  },
  toTimeString() {
    return textsOf(this)?.Time ?? "Invalid Date";
  },
};

const fields = "FullYear Month Date Hours Minutes Seconds Milliseconds".replace(/\w+/g, "get$& set$&");
const classesOf = (namespace: object, isWanted: (type: Method) => boolean): string[] =>
  Object.getOwnPropertyNames(namespace).filter((name) => isWanted(Reflect.get(namespace, name)));

const methods: readonly Replaced[] = [
  inProcesses(
    Date.prototype,
    `${fields} getDay ${Object.keys(ofDates).join(" ")}`,
    (_, name) => ofDates[name] ?? Reflect.get(Date.prototype, name.replace("et", "etUTC")),
  ),
  localized(Date.prototype, "toLocaleString toLocaleDateString toLocaleTimeString", { isZoned: true }),
  localized(Number.prototype, "toLocaleString"),
  localized(BigInt.prototype, "toLocaleString"),
  localized(String.prototype, "toLocaleLowerCase toLocaleUpperCase"),
  localized(String.prototype, "localeCompare", { at: 1 }),
  // V8 formats a plain date or time as a moment in a zone, so a change to summer time would move it.
  ...classesOf(Temporal, (type) => typeof type === "function").map((name) =>
    localized(Reflect.get(Temporal, name).prototype, "toLocaleString", { isZoned: /^(?:Instant|Plain)/.test(name) }),
  ),
  // V8 shortens a given locale to "en" here, but not the computer's.
  inProcesses(
    Intl.PluralRules.prototype,
    "resolvedOptions",
    (real) =>
      function () {
        return { ...Object(real.call(this)), ...(withoutLocales.has(Object(this)) && { locale }) };
      },
  ),
  // The `Intl` of fake timers also has a flag.
  ...classesOf(Intl, (type) => "supportedLocalesOf" in Object(type)).flatMap(localizedClass),
];

/** What must be replaced on this computer. */
export const localeMethods = (): readonly Replaced[] => (isLikeProcesses() ? [] : methods);

/** V8 reads a text with another month or day, such as "0012-13-01", by its rules for free forms. */
const isoDate = /^(?:\d{4}|(?!-0{6})[+-]\d{6})(?:-(?:0[1-9]|1[0-2])(?:-(?:0[1-9]|[12]\d|3[01]))?)?(t[\d:.]+)?$/i;
const zoneInText = /(?<![a-z])(?:z|utc?|gmt|[ecmp][sd]t)(?![a-z])|:\d\d(?:[.\d]*|.*\s)[+-]\d/i;

/** As `Date.parse`. V8 would take a time without a zone for one of the computer. */
export function parseDate(given: unknown): number {
  const text = `${given}`;
  const [ms, iso] = [RealDate.parse(text), isoDate.exec(text)];
  if (iso !== null) return iso[1] === undefined ? ms : RealDate.parse(`${text}Z`);
  const plain = text.replace(/\(.*?(?:\)|$)/g, " ");
  // V8 ignores the name of a zone before the first number.
  return Number.isNaN(ms) || zoneInText.test(plain.replace(/^\D+/, "")) ? ms : RealDate.parse(`${plain} UTC`);
}
