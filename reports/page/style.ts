/*
 * The style sheet of all pages. It refers to no other file, because a page must open offline. Colours are variables, which
 * the page's script reads too, so that they follow light and dark mode. They come from Okabe and Ito's palette for
 * colour-blind readers, and no meaning depends on a colour alone.
 */
import { cycleStyle } from "./diagram/cycle.ts";

const colours = `
:root {
  color-scheme: light dark;
  --ground: #ffffff; --panel: #f5f7f9; --line: #d8dee4; --text: #1c2430; --quiet: #5a6573;
  --holds: #00735a; --violated: #b93c00; --uncertain: #8a5f00; --link: #0b63a8;
  --ok: #56b4e9; --refused: #aab3bd; --unknown: #f0c83c; --open: #dfb3cd; --evidence: #c74300; --wash: #fdeee5;
  --leader: #0072b2; --candidate: #e69f00; --pre: #f7d98a; --follower: #c3cedb; --down: #3d4651; --paused: #a8518a;
  --unseen: #eceff2; --fault: #7a5c00; --faultBar: #fbeeb4; --shade: rgb(230 190 30 / .2);
  --reply: #0072b2; --progress: #7fa8cc; --laneText: #10202e;
}
@media (prefers-color-scheme: dark) {
  :root {
    --ground: #14181d; --panel: #1c2229; --line: #323b46; --text: #e4e9ef; --quiet: #9aa6b4;
    --holds: #4fd0ac; --violated: #ff9a62; --uncertain: #f0c83c; --link: #82bdff;
    --refused: #8d98a4; --evidence: #ff8a4c; --wash: #38221a;
    --leader: #1f86c9; --pre: #b99a4d; --follower: #46566a; --down: #6b7480;
    --unseen: #20262d; --fault: #f0d264; --faultBar: #463c14; --shade: rgb(240 210 100 / .13);
    --reply: #56b4e9; --progress: #49708f; --laneText: #f4f7fa;
  }
}`;

/** The colours that legends explain. */
const swatches =
  "ok refused unknown open evidence leader follower candidate paused down unseen reply fault shade".split(" ");

const text = `
* { box-sizing: border-box; }
[hidden], .unstyled { display: none !important; }
body { margin: 0; background: var(--ground); color: var(--text); font: 14px/1.45 system-ui, -apple-system, "Segoe UI", Roboto, sans-serif; }
main { max-width: 1400px; margin: 0 auto; padding: 14px 24px 60px; }
h1 { font-size: 22px; line-height: 1.25; margin: 0; font-weight: 650; overflow-wrap: anywhere; }
h2 { font-size: 17px; margin: 34px 0 10px; font-weight: 650; }
h3 { font-size: 14px; margin: 12px 0 6px; font-weight: 650; } h3 .quiet { font-weight: 400; }
p { margin: 6px 0; overflow-wrap: anywhere; }
a { color: var(--link); }
:focus-visible { outline: 2px solid var(--link); outline-offset: 1px; } section:focus-visible { outline: none; }
code, .mono, pre { font-family: ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; font-size: 12px; overflow-wrap: anywhere; }
pre { background: var(--panel); border: 1px solid var(--line); border-radius: 6px; padding: 10px 14px; overflow: auto; max-height: 420px; }
details { margin: 12px 0; } summary { cursor: pointer; font-weight: 600; }
.quiet, footer { color: var(--quiet); } footer { margin-top: 40px; font-size: 12.5px; }
.head { display: flex; align-items: center; gap: 4px 12px; flex-wrap: wrap; }
.promise { margin: 0; } .promise::first-letter { text-transform: uppercase; }
.sentence { font-size: 15px; margin: 6px 0; } .outputs { margin: 6px 0; white-space: pre-wrap; overflow-wrap: anywhere; }
.badge { display: inline-block; padding: 2px 12px; border-radius: 999px; font-weight: 650; color: #fff; white-space: nowrap; }
.badge.holds { background: #00735a; } .badge.violated { background: #b93c00; } .badge.unknown { background: #8a5f00; }
.word { font-weight: 650; white-space: nowrap; } .violation .word { white-space: normal; }
.word.holds { color: var(--holds); } .word.violated { color: var(--violated); } .word.unknown { color: var(--uncertain); }
.origin { display: flex; flex-wrap: wrap; justify-content: space-between; gap: 2px 20px; margin-bottom: 6px; color: var(--quiet); font-size: 12.5px; overflow-wrap: anywhere; }
nav { display: flex; flex-wrap: wrap; gap: 0 14px; }
.facts { display: flex; flex-wrap: wrap; gap: 6px 26px; margin: 12px 0 4px; padding: 0; }
.facts div { display: flex; gap: 7px; } dt { color: var(--quiet); } dd { margin: 0; font-variant-numeric: tabular-nums; overflow-wrap: anywhere; }
.record { display: grid; grid-template-columns: max-content 1fr; gap: 3px 18px; margin: 8px 0 16px; padding: 10px 14px; font-size: 15px; background: var(--panel); border-radius: 6px; }
.finding { border-left: 4px solid var(--violated); background: var(--panel); padding: 5px 12px; margin: 6px 0; }
.repeat { background: var(--panel); border: 1px solid var(--line); border-radius: 6px; padding: 3px 10px; margin: 6px 0 0; }
.cause { border-top: 1px solid var(--line); padding: 12px 0; } .cause h3 { font-size: 17px; }
.evidence-of-runs h2 { margin: 16px 0 6px; } .evidence-of-runs ul { columns: 480px; column-gap: 28px; list-style: none; margin: 0 0 10px; padding: 0; }
.evidence-of-runs small { font-size: 12.5px; font-weight: 400; margin-left: 8px; } .evidence-of-runs li { break-inside: avoid; padding: 2px 0; }
.stack { max-height: 240px; margin: 6px 0; }
.repeat code { user-select: all; }
.scroll { overflow-x: auto; }
#runs:has(#only-failed:checked) tr:has(.word.holds) { display: none; }
table { border-collapse: collapse; width: 100%; }
th { text-align: left; font-weight: 600; color: var(--quiet); font-size: 12.5px; padding: 4px 12px 4px 0; border-bottom: 1px solid var(--line); white-space: nowrap; }
td { padding: 5px 12px 5px 0; border-bottom: 1px solid var(--line); vertical-align: top; overflow-wrap: break-word; }
td.number, th.number { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
td:last-child:not([class]) { min-width: 130px; }
td.name { white-space: nowrap; } td.mono { min-width: 220px; white-space: pre-wrap; }
.violation { border: 1px solid var(--line); border-left: 4px solid var(--violated); border-radius: 6px; padding: 10px 14px; margin: 10px 0; background: var(--panel); }
.violation.unknown { border-left-color: var(--uncertain); }
.legend { display: flex; flex-wrap: wrap; gap: 2px 14px; margin: 2px 0 8px; color: var(--quiet); font-size: 11.5px; }
.legend span { display: inline-flex; align-items: center; gap: 5px; }
.legend i { width: 14px; height: 10px; border-radius: 2px; display: inline-block; }
${swatches.map((name) => `i.${name} { background: var(--${name}); }`).join(" ")}
i.unknown, i.open { background-image: repeating-linear-gradient(135deg, rgb(0 0 0 / .35) 0 1px, transparent 1px 4px); }
.tools { display: flex; flex-wrap: wrap; gap: 8px 10px; align-items: center; margin: 6px 0 8px; }
.tools label { display: inline-flex; gap: 6px; align-items: center; } .hint { color: var(--quiet); font-size: 12.5px; }
button, select, input[type=search], input[type=number] { font: inherit; color: inherit; background: var(--panel); border: 1px solid var(--line); border-radius: 6px; padding: 3px 10px; max-width: 100%; }
td button { border: 0; padding: 0; background: none; color: var(--link); text-decoration: underline dotted; }
button:hover:enabled { border-color: var(--quiet); cursor: pointer; } button:disabled { opacity: .5; }`;

/** The diagrams whose rows lead to an event of the replay. */
const clickable = ":is(#replay, body:has([data-pictured])) .diagram";

const picture = `
.picture { display: flex; gap: 8px 24px; align-items: flex-start; margin-top: 8px; }
.picture figure { margin: 0; flex: 0 1 820px; min-width: 0; } .picture aside { flex: 1 1 360px; min-width: 0; font-size: 13px; line-height: 1.3; overflow-wrap: anywhere; }
.picture h2 { font-size: 14px; margin: 10px 0 4px; } .picture small { display: block; color: var(--quiet); font-size: 11px; }
.picture details { margin: 4px 0; } .story { list-style: none; margin: 0; padding: 0; }
.story li { display: flex; gap: 8px; padding: 3px 6px 3px 4px; border-radius: 5px; }
.story .number { flex: none; width: 17px; height: 17px; border-radius: 50%; background: var(--text); color: var(--ground); font-size: 10px; line-height: 17px; font-weight: 700; text-align: center; }
.story .wrong { font-weight: 650; } .story .fault { background: var(--shade); } .story .evidence { background: var(--wash); box-shadow: inset -3px 0 var(--evidence); border-radius: 5px 0 0 5px; } .story .evidence .number { background: var(--evidence); }
.order { margin: 0; padding-left: 34px; font-size: 12.5px; } .order li::marker { color: var(--quiet); }
.rejected { list-style: "✗  "; padding-left: 22px; } .rejected li::marker, .picture .rejected small { color: var(--violated); font-size: 12px; }
.diagram { display: block; width: 100%; font-size: 11px; } .picture .narrow { display: none; }
.diagram text { fill: var(--text); text-anchor: middle; } .diagram path { fill: none; stroke: var(--quiet); }
.diagram .name { font-size: 12px; } .diagram .member { font-weight: 700; }
.diagram .when { fill: var(--quiet); text-anchor: end; font-size: 10px; } .diagram .summary { fill: var(--quiet); font-size: 10.5px; }
.diagram .lane { stroke: var(--line); } .diagram .impaired { stroke: var(--shade); stroke-width: 38; }
.diagram .band { stroke-width: 4; stroke: var(--follower); } .diagram .band.leader { stroke: var(--leader); stroke-width: 8; }
.diagram .band.candidate, .diagram .band.preCandidate { stroke: var(--candidate); stroke-width: 6; stroke-dasharray: 9 2; }
.diagram .band.running { stroke: var(--line); stroke-width: 3; }
.diagram .band.down { stroke: var(--down); stroke-width: 6; stroke-dasharray: 2 4; } .diagram .band.unreachable { stroke: var(--follower); stroke-width: 6; stroke-dasharray: 10 2; } .diagram .band.paused { stroke: var(--paused); stroke-width: 6; stroke-dasharray: 5 4; }
.diagram .gap { stroke: var(--line); stroke-dasharray: 1 4; stroke-width: 1.5; }
.diagram .back { fill: transparent; } .diagram .evidence .back { fill: var(--evidence); opacity: .1; } .diagram .current .back, ${clickable} .row:hover .back { fill: var(--link); opacity: .13; }
${clickable} .row { cursor: pointer; }
.diagram .label { paint-order: stroke; stroke: var(--ground); stroke-width: 4; stroke-linejoin: round; }
.diagram .paper { fill: var(--ground); } .diagram .evidence .paper { fill: var(--wash); }
.diagram .tip { fill: var(--quiet); } .diagram .delay, .diagram .send .shaft { stroke-dasharray: 3 3; } .diagram .lose .tip { stroke-width: 2; stroke: var(--text); } .diagram .lose .label { fill: var(--quiet); }
.diagram .request path:is(.shaft, .tip), .diagram .reply path:is(.shaft, .tip) { stroke: var(--text); } .diagram :is(.request, .reply) .tip { fill: var(--text); }
.diagram .box { fill: var(--panel); stroke: var(--line); } .diagram .box + .label, .diagram .box ~ .label { stroke: none; }
.diagram .disk .box { stroke: var(--quiet); stroke-dasharray: 2 2; } .diagram .fault .box { fill: var(--faultBar); stroke: none; } .diagram .fault .label { font-weight: 600; }
.diagram .state.leader .box { fill: var(--leader); stroke: none; } .diagram .state.leader .label { fill: #fff; }
.diagram .state:is(.candidate, .preCandidate) .box { stroke: var(--candidate); stroke-width: 1.5; }
.diagram circle.step { fill: var(--text); } .diagram text.step { fill: var(--ground); font-size: 10px; font-weight: 700; }
.diagram .row.evidence path:is(.shaft, .tip) { stroke: var(--evidence); stroke-width: 2; } .diagram .row.evidence :is(.tip, circle) { fill: var(--evidence); }
.diagram .evidence .label { fill: var(--violated); stroke: var(--wash); } .diagram .evidence .box { stroke: var(--evidence); }
.plus { color: var(--link); } .story .extra { box-shadow: inset -3px 0 var(--link); border-radius: 0; } .story .extra .number { background: var(--link); } .messages { max-height: 70vh; overflow: auto; } .messages td { overflow-wrap: anywhere; }
.diagram .row.extra :is(.shaft, .tip, .box) { stroke: var(--link); stroke-width: 2; } .diagram .row.extra :is(.tip, circle, .label) { fill: var(--link); }
.diagram .failure rect { fill: #b93c00; } .diagram .failure text { fill: #fff; font-weight: 700; }`;

const replay = `
#replay-status.matches { color: var(--holds); } #replay-status.differs, #replay-status.failed { color: var(--violated); }
#replay-status { overflow-wrap: anywhere; } #slider { width: 100%; margin: 4px 0; accent-color: var(--leader); } #current { min-height: 2.9em; margin: 0; }
#cards { display: grid; grid-template-columns: repeat(auto-fit, minmax(200px, 1fr)); gap: 10px; min-height: 270px; }
.card { border: 1px solid var(--line); border-radius: 8px; padding: 8px 10px; font-size: 12px; min-width: 0; } .card.active { border-color: var(--link); box-shadow: 0 0 0 1px var(--link); }
.card h3 { display: flex; justify-content: space-between; margin: 0 0 4px; } .card h4 { margin: 6px 0 2px; font-size: 10.5px; color: var(--quiet); text-transform: uppercase; letter-spacing: .04em; }
.card p, .card dl { margin: 0; } .card dl div { display: flex; gap: 5px; } .card dt { overflow-wrap: anywhere; flex: 0 0 auto; max-width: 65%; } .card .inline dt { max-width: none; } .card .inline { display: flex; flex-wrap: wrap; gap: 0 12px; }
.role { font-size: 12px; font-weight: 600; padding: 1px 9px; border-radius: 999px; background: var(--follower); }
.role.leader { background: var(--leader); color: #fff; } .role.candidate, .role.preCandidate { background: var(--candidate); color: #1c2430; } .role.down { background: var(--down); color: #fff; } .role.paused { background: var(--paused); color: #fff; }
ol.log { display: flex; flex-wrap: wrap; gap: 2px; list-style: none; margin: 0 0 2px; padding: 0; font-size: 11px; } ol.log.key { margin-left: auto; }
ol.log li { padding: 0 4px; border-radius: 3px; border: 1px dashed var(--quiet); } .log .committed { border: 1px solid var(--leader); } .log .applied { border: 1px solid var(--leader); background: var(--leader); color: #fff; }
.beside { display: grid; grid-template-columns: minmax(0, 3fr) minmax(0, 2fr); gap: 0 24px; }
#parts { position: relative; list-style: none; margin: 0; padding: 0; max-height: 280px; overflow-y: auto; font-size: 12.5px; }
#parts li { display: flex; gap: 6px; align-items: center; padding: 2px 4px; border-left: 3px solid transparent; } #parts .text { flex: 1; overflow-wrap: anywhere; }
#parts .fault { background: var(--shade); } #parts .current { border-left-color: var(--link); } #parts input { width: 72px; padding: 1px 4px; flex: none; } #parts button { padding: 1px 8px; }`;

/** The rules for `.uplot` and `.u-` are those that uPlot needs to place its parts. */
const timeline = `
input[type=search] { width: 230px; }
.frame { border: 1px solid var(--line); border-radius: 8px; background: var(--ground); }
.frame .top { position: sticky; top: 0; z-index: 2; background: var(--ground); border-bottom: 1px solid var(--line); border-radius: 8px 8px 0 0; }
canvas { display: block; width: 100%; }
#overview { cursor: crosshair; } #lanes { cursor: grab; touch-action: pan-y; } #lanes.dragging { cursor: grabbing; }
#tip { position: fixed; z-index: 5; pointer-events: none; display: none; max-width: min(560px, 95vw); background: var(--ground); border: 1px solid var(--quiet); border-radius: 6px; padding: 7px 11px; box-shadow: 0 4px 18px rgb(0 0 0 / .25); font-size: 12.5px; overflow-wrap: anywhere; }
#picked { position: sticky; bottom: 0; max-height: 35vh; overflow-y: auto; padding: 8px 14px; border-top: 1px solid var(--line); border-radius: 0 0 8px 8px; background: var(--panel); overflow-wrap: anywhere; }
#latency, #throughput { overflow: hidden; } .u-wrap { position: relative; } .u-over, .u-under, .u-axis { position: absolute; } .uplot canvas { position: relative; height: 100%; }
.u-cursor-x, .u-cursor-pt { position: absolute; left: 0; top: 0; pointer-events: none; } .u-cursor-x { height: 100%; border-right: 1px dashed var(--quiet); } .u-cursor-pt { border-radius: 50%; } .u-select, .u-cursor-x.u-off, .u-cursor-pt.u-off { display: none; }
.u-legend, .u-legend tbody { display: flex; flex-wrap: wrap; justify-content: center; gap: 0 10px; font-size: 12px; } .u-legend :is(th, td) { border: 0; padding: 0 2px; cursor: pointer; } .u-legend div { display: inline-block; }
#throughput { margin-bottom: 14px; } .u-marker { width: 12px; height: 12px; margin-right: 4px; vertical-align: middle; } .u-series.u-off { opacity: .4; }`;

const account = `
.tiles { display: flex; flex-wrap: wrap; gap: 10px; } .tiles div { flex: 1 1 140px; background: var(--panel); border: 1px solid var(--line); border-radius: 8px; padding: 8px 14px; color: var(--quiet); }
.tiles b { display: block; font-size: 22px; color: var(--text); font-variant-numeric: tabular-nums; }
.bars { columns: 300px; column-gap: 36px; font-size: 12.5px; } .bars div { display: grid; grid-template-columns: 130px 1fr 56px; gap: 8px; align-items: center; break-inside: avoid; }
.bars i { height: 9px; min-width: 2px; border-radius: 2px; background: var(--leader); } .bars span:last-child { text-align: right; font-variant-numeric: tabular-nums; }`;

const otherScreens = `
@media (max-width: 1000px) { .picture { display: block; } .beside { grid-template-columns: minmax(0, 1fr); } }
@media (max-width: 620px) { main { padding: 12px 16px 40px; } .picture .wide { display: none; } .picture .narrow { display: block; } .sentence { font-size: 14px; } }
@media print { .tools, #picked, #replay { display: none; } }
`;

export const style = [colours, text, picture, cycleStyle, replay, timeline, account, otherScreens].join("");
