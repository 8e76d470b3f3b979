/** The page's styles: light or dark by system setting, one column on a phone, and print styles. Loads no resources. */
export const STYLE = `
:root {
  color-scheme: light dark;
  --paper: #fbfbfa; --card: #ffffff; --ink: #1b1f24; --soft: #57606a; --line: #d8dee4; --shade: #f0f2f4;
  --ok: #116329; --ok-bg: #dafbe1; --warn: #7d4e00; --warn-bg: #fff3cd; --bad: #a40e26; --bad-bg: #ffe1e3;
  --mute: #57606a; --mute-bg: #eaeef2; --link: #0550ae;
  --bar-ok: #2da44e; --bar-some: #d4a017; --bar-bad: #cf222e; --bar-none: #d0d7de;
}
@media (prefers-color-scheme: dark) {
  :root {
    --paper: #0e1116; --card: #161b22; --ink: #e6edf3; --soft: #9da7b3; --line: #30363d; --shade: #1c2128;
    --ok: #7ee2a0; --ok-bg: #12361f; --warn: #f2cc60; --warn-bg: #3a2d05; --bad: #ffa198; --bad-bg: #4a1317;
    --mute: #b1bac4; --mute-bg: #2a3038; --link: #79c0ff;
    --bar-ok: #3fb950; --bar-some: #d29922; --bar-bad: #f85149; --bar-none: #3d444d;
  }
}
* { box-sizing: border-box; }
html { -webkit-text-size-adjust: 100%; }
body {
  margin: 0; background: var(--paper); color: var(--ink);
  font: 1rem/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", "Liberation Sans", sans-serif;
}
header, main, footer { max-width: 120rem; margin: 0 auto; padding: 0 1.25rem; }
header { padding-top: 1rem; }
.top { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 1.25rem; }
.top p { margin: 0; }
h1 { font-size: 1.5rem; line-height: 1.25; margin: 0; }
h1::before { content: ""; display: inline-block; width: .8em; height: .8em; margin-right: .45em; border-radius: 50%; background: var(--bar-none); }
h1.ok::before { background: var(--bar-ok); } h1.warn::before { background: var(--bar-some); } h1.bad::before { background: var(--bar-bad); }
html.old { filter: grayscale(1); }
html.old main { opacity: .6; }
h2 { font-size: 1.15rem; margin: 1.5rem 0 .25rem; }
h3 { font-size: 1rem; margin: 1.25rem 0 .25rem; }
p { margin: .25rem 0 .75rem; }
.soft, caption, footer { color: var(--soft); }
.small { font-size: .875rem; }
a { color: var(--link); }
:focus-visible { outline: 3px solid var(--link); outline-offset: 2px; border-radius: 2px; }
.skip { position: absolute; left: -999rem; }
.skip:focus { left: 1rem; top: .5rem; background: var(--card); padding: .5rem 1rem; z-index: 1; }
nav ul { list-style: none; margin: .4rem 0 0; padding: 0; display: flex; flex-wrap: wrap; gap: .25rem 1.25rem; }
nav a { display: inline-block; padding: .3rem 0; }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(10rem, 1fr)); gap: .75rem; margin: .75rem 0 0; }
.tile { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; padding: .4rem .8rem; }
.tile dt { color: var(--soft); font-size: .875rem; }
.tile dd { margin: 0; font-size: 1.35rem; font-weight: 600; line-height: 1.3; overflow-wrap: anywhere; }
.tile dd.note { font-size: .875rem; font-weight: 400; color: var(--soft); }
.notices { list-style: none; margin: .75rem 0 0; padding: 0; }
.notices li, .notice {
  background: var(--warn-bg); color: var(--warn); border-left: .3rem solid currentColor; border-radius: .25rem;
  padding: .55rem .8rem; margin-bottom: .5rem; overflow-wrap: anywhere;
}
.badge {
  display: inline-block; padding: .05rem .5rem; border-radius: 1rem; font-size: .8125rem; font-weight: 600;
  white-space: nowrap; background: var(--mute-bg); color: var(--mute);
}
.badge.ok { background: var(--ok-bg); color: var(--ok); }
.badge.warn { background: var(--warn-bg); color: var(--warn); }
.badge.bad { background: var(--bad-bg); color: var(--bad); }
table { border-collapse: collapse; width: 100%; background: var(--card); border: 1px solid var(--line); }
caption { text-align: left; font-size: .875rem; padding: 0 0 .5rem; }
th, td { text-align: left; vertical-align: top; padding: .4rem .75rem; border-top: 1px solid var(--line); overflow-wrap: anywhere; text-wrap: pretty; }
thead th { background: var(--shade); font-size: .8125rem; color: var(--soft); border-top: 0; white-space: nowrap; }
tbody th { font-weight: 600; overflow-wrap: break-word; }
@media (min-width: 54.01rem) {
  table.containers { table-layout: fixed; }
  table.containers .badge { white-space: normal; }
  table.containers th:nth-child(1) { width: 14.5%; } table.containers th:nth-child(2) { width: 20%; }
  table.containers th:nth-child(3), table.containers th:nth-child(5) { width: 14%; }
  table.containers th:nth-child(4) { width: 9%; } table.containers th:nth-child(6) { width: 12.5%; }
  table.outages td:nth-child(2), table.outages td:nth-child(3), table.nodes td:nth-child(4) { white-space: nowrap; }
}
td .sub, th .sub { display: block; font-weight: 400; color: var(--soft); font-size: .875rem; }
td .line { display: block; }
code { font: .875em/1.5 ui-monospace, "SFMono-Regular", Menlo, Consolas, "Liberation Mono", monospace; overflow-wrap: anywhere; }
code.whole { white-space: nowrap; }
td > code, li > code, p > code.command { display: block; background: var(--shade); border-radius: .25rem; padding: .25rem .5rem; margin-top: .35rem; }
svg { display: block; width: 100%; height: 1.5rem; }
svg path { fill: none; stroke: var(--link); }
svg.bars path { stroke-width: 3; }
svg.curve path { stroke-width: 1.5; stroke-linecap: round; stroke-linejoin: round; }
svg .ok { stroke: var(--bar-ok); } svg .some { stroke: var(--bar-some); } svg .bad { stroke: var(--bar-bad); } svg .none { stroke: var(--bar-none); }
summary { cursor: pointer; color: var(--link); font-size: .875rem; }
details table { margin-top: .4rem; font-size: .875rem; }
details th, details td { padding: .15rem .3rem; }
table.days th, table.days td { white-space: nowrap; font-size: .8125rem; }
.timeline { list-style: none; margin: 0; padding: 0 0 0 1.1rem; border-left: 2px solid var(--line); }
.timeline > li { position: relative; padding: 0 0 1.1rem; overflow-wrap: anywhere; }
.timeline > li::before {
  content: ""; position: absolute; left: -1.55rem; top: .5rem; width: .75rem; height: .75rem; border-radius: 50%;
  background: var(--bar-none); border: 2px solid var(--paper);
}
.timeline > li.ok::before { background: var(--bar-ok); }
.timeline > li.warn::before { background: var(--bar-some); }
.timeline > li.bad::before { background: var(--bar-bad); }
.timeline h3 { margin: 0; }
.timeline time { color: var(--soft); font-size: .875rem; }
.findings { list-style: none; padding: 0; margin: 0; }
.findings > li { background: var(--card); border: 1px solid var(--line); border-radius: .5rem; padding: .7rem .9rem; margin-bottom: .6rem; overflow-wrap: anywhere; }
footer { padding-top: 2rem; padding-bottom: 2.5rem; font-size: .875rem; }
.hidden { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }
@media (max-width: 54rem) {
  header, main, footer { padding-left: 1rem; padding-right: 1rem; }
  table.cards, table.cards > tbody { display: block; border: 0; background: none; }
  table.cards > caption { display: block; }
  table.cards > thead { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
  table.cards > tbody > tr {
    display: block; background: var(--card); border: 1px solid var(--line); border-radius: .5rem;
    margin-bottom: .75rem; padding: .3rem 0;
  }
  table.cards > tbody > tr > * { display: block; border: 0; padding: .35rem .9rem; }
  table.cards > tbody > tr > th { font-size: 1.05rem; }
  h1 { font-size: 1.2rem; }
  nav ul { gap: 0 .9rem; font-size: .875rem; }
  .tiles { grid-template-columns: repeat(auto-fit, minmax(6.5rem, 1fr)); gap: .4rem; }
  .tile { padding: .25rem .5rem; }
  .tile dd { font-size: 1.05rem; }
  .tile dt, .tile dd.note { font-size: .75rem; line-height: 1.3; }
  table.containers > tbody > tr { display: grid; grid-template-columns: repeat(6, minmax(0, 1fr)); margin-bottom: .5rem; padding: .3rem .3rem; line-height: 1.3; }
  table.containers > tbody > tr > * { grid-column: span 3; padding: .1rem .35rem; font-size: .8125rem; }
  table.containers > tbody > tr > th, table.containers td.chart { grid-column: span 2; }
  table.containers td.state { grid-column: span 4; }
  table.containers td.chart:has(details[open]) { grid-column: 1 / -1; }
  table.containers .sub, table.containers summary, table.containers .badge, table.containers > tbody > tr > td[data-label]::before { font-size: .75rem; }
  table.containers svg { height: .9rem; }
  table.containers .badge { white-space: normal; }
  table.nodes > tbody > tr, table.outages > tbody > tr { display: grid; grid-template-columns: 1fr 1fr; }
  table.outages > tbody > tr > th, table.nodes td:last-child, table.outages td:nth-child(n+4) { grid-column: 1 / -1; }
  table.cards > tbody > tr > td.bare::before { display: none; }
  table.cards > tbody > tr > td::before { content: attr(data-label); display: block; color: var(--soft); font-size: .8125rem; }
}
@media print { .skip, nav { display: none; } body { background: none; } }
`;
