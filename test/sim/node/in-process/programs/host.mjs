// What would tell a node about the computer: the locale, the time zone, colours, and variables.
import assert from "node:assert";
import { Console } from "node:console";
import { Writable } from "node:stream";
import util from "node:util";

const date = new Date(2001, 1, 3, 4, 5, 6);
console.log(date.getTime(), `${date}`, date.toDateString(), date.toTimeString(), date.getHours(), date.getDay(), date.getYear());
console.log(date.toLocaleString(), date.toLocaleTimeString([]), date.toLocaleDateString("xx", { timeZone: "Asia/Tokyo" }));
console.log(date.setHours(23), date.setDate(9), date.setYear(99), date.getTimezoneOffset(), `${new Date(NaN)}`, `${new Date(-1e14)}`);
for (const text of [
  ...["2020", "2020-05-06", "2020-05-06T07:08", "2020-05-06T07:08:09.1Z", "2020-05-06T07:08+01:00", "2020-05-06 07:08", "2020-5-6"],
  ...["May 6, 2020", "5/6/2020 7:08 PM", "6 May 2020 07:08 EST", "Wed May 6 07:08:09 2020 +0200", "2020-05-06 07:08:09-03", "none"],
  ...["Wed May 06 2020 07:08:09 GMT+0545 (Nepal Time)", "May 6 2020 (UTC)", "2020-05-06 07:08Z", "EST 1/2/2020", "z 1 2 2020", "0012-13-01", "0012-01-45"],
])
  console.log(text, Date.parse(text), new Date(text).getTime());
for (const value of [["2020-01-02 10:00"], Object("1/2/2020"), { [Symbol.toPrimitive]: (hint) => `${hint} 1/2/2020` }, Object(5), new Date(7)])
  console.log(new Date(value).getTime());
// The clocks of Kathmandu skipped this time.
console.log(Temporal.PlainDateTime.from("1986-01-01T00:05").toLocaleString(), Temporal.PlainTime.from("00:05").toLocaleString());
console.log((1234.5).toLocaleString(), 12345n.toLocaleString(), [1234.5].toLocaleString(), "i".toLocaleUpperCase(), "I".toLocaleLowerCase([]));
console.log("ı".localeCompare("i"), ["ç", "cz"].sort(new Intl.Collator().compare), navigator.language, navigator.languages);
for (const name of ["DateTimeFormat", "NumberFormat", "PluralRules", "RelativeTimeFormat", "ListFormat", "Segmenter", "DurationFormat"])
  console.log(name, new Intl[name]().resolvedOptions().locale, new (new Intl[name]().constructor)().resolvedOptions().locale);
class Format extends Intl.DateTimeFormat { zone() { return this.resolvedOptions().timeZone; } }
console.log(new Format().zone(), Intl.DateTimeFormat().format(0), new Format().format() === new Format().format(new Date()));
console.log(Temporal.Now.timeZoneId(), Temporal.Now.zonedDateTimeISO().offset, date.toTemporalInstant().toLocaleString());
console.log(Temporal.PlainDate.from("2020-05-06").toLocaleString(), Temporal.Duration.from({ hours: 1234 }).toLocaleString());

console.log(util.styleText("red", "plain"), util.debuglog("own").enabled, util.debug === util.debuglog);
new Console(new Writable({ write: (text) => console.log(JSON.stringify(String(text))) })).log(1);
try { assert.deepStrictEqual([1], [2]); } catch (error) { console.log(JSON.stringify(error.message)); }
process.env.FORCE_COLOR = "1";
console.log(JSON.stringify(util.styleText("red", "coloured")));
