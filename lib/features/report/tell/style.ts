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
header, main, footer { max-width: 60rem; margin: 0 auto; padding: 0 1.25rem; }
header { padding-top: 1rem; }
h1 { font-size: 1.5rem; line-height: 1.25; margin: 0; }
h1::before { content: ""; display: inline-block; width: .8em; height: .8em; margin-right: .45em; border-radius: 50%; background: var(--bar-none); }
h1.ok::before { background: var(--bar-ok); } h1.warn::before { background: var(--bar-some); } h1.bad::before { background: var(--bar-bad); }
html.old { filter: grayscale(1); }
html.old main { opacity: .6; }
h2 { font-size: 1.15rem; margin: 1rem 0 .4rem; }
h3 { font-size: 1rem; margin: 1.25rem 0 .25rem; }
p { margin: .25rem 0 .75rem; }
.soft, footer { color: var(--soft); }
.small { font-size: .875rem; }
a { color: var(--link); }
:focus-visible { outline: 3px solid var(--link); outline-offset: 2px; border-radius: 2px; }
.skip { position: absolute; left: -999rem; }
.skip:focus { left: 1rem; top: .5rem; background: var(--card); padding: .5rem 1rem; z-index: 1; }
.incident { margin-bottom: .6rem; padding: .6rem .9rem; border-radius: .5rem; background: var(--warn-bg); overflow-wrap: anywhere; }
.incident h2 { margin: 0; font-size: 1.05rem; line-height: 1.35; color: var(--warn); }
.incident.bad { background: var(--bad-bg); } .incident.bad h2 { color: var(--bad); }
.incident p { margin: .4rem 0 0; }
.incident code { background: var(--card); padding: .1rem .25rem; border-radius: .25rem; }
.notice {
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
th, td { text-align: left; vertical-align: top; padding: .4rem .75rem; border-top: 1px solid var(--line); overflow-wrap: anywhere; text-wrap: pretty; }
thead th { background: var(--shade); font-size: .8125rem; color: var(--soft); border-top: 0; white-space: nowrap; }
tbody th { font-weight: 600; overflow-wrap: break-word; }
.guests, .nodes { list-style: none; margin: 0; padding: 0; background: var(--card); border: 1px solid var(--line); border-radius: .5rem; overflow-wrap: anywhere; }
.guests > li + li, .nodes > li + li { border-top: 1px solid var(--line); }
.nodes { margin-bottom: 1.25rem; }
.nodes > li { padding: .5rem .75rem; }
.guests summary { display: grid; grid-template-columns: 1fr auto; align-items: baseline; gap: .1rem .5rem; padding: .5rem .75rem .7rem; color: inherit; font-size: 1rem; }
.guests summary::-webkit-details-marker { display: none; }
.guests summary svg { grid-column: 1 / -1; }
.name::before { content: ""; display: inline-block; margin-right: .25rem; border: .3rem solid transparent; border-left: .4rem solid var(--soft); }
[open] .name::before { transform: translate(-.15rem, .15rem) rotate(90deg); }
.name .soft { display: inline-block; }
dl { display: grid; grid-template-columns: auto 1fr; gap: .25rem .75rem; margin: 0; padding: 0 .75rem .75rem; font-size: .875rem; }
dt { color: var(--soft); } dd { margin: 0; }
.line { display: block; }
.section { border-top: 1px solid var(--line); }
.section > summary { padding: .6rem 0; color: inherit; }
.section > summary h2 { display: inline; font-size: 1rem; }
code { font: .875em/1.5 ui-monospace, "SFMono-Regular", Menlo, Consolas, "Liberation Mono", monospace; overflow-wrap: anywhere; }
code.whole { white-space: nowrap; }
li > code { display: block; background: var(--shade); border-radius: .25rem; padding: .25rem .5rem; margin-top: .35rem; }
svg { display: block; width: 100%; height: 1.5rem; }
svg path { fill: none; stroke: var(--link); }
svg.bars path { stroke-width: 3; }
svg.curve path { stroke-width: 1.5; stroke-linecap: round; stroke-linejoin: round; }
svg .ok { stroke: var(--bar-ok); } svg .some { stroke: var(--bar-some); } svg .bad { stroke: var(--bar-bad); } svg .none { stroke: var(--bar-none); }
summary { cursor: pointer; color: var(--link); font-size: .875rem; }
details table { margin-top: .4rem; font-size: .875rem; }
details th, details td { padding: .15rem .3rem; }
.timeline { list-style: none; margin: 0 0 0 .4rem; padding: 0 0 0 1.1rem; border-left: 2px solid var(--line); }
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
footer { padding-top: 1rem; padding-bottom: 1.5rem; font-size: .875rem; }
.hidden { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }
@media (max-width: 40rem) {
  header, main, footer { padding-left: .75rem; padding-right: .75rem; }
  h1 { font-size: 1.2rem; }
}
@media print { .skip { display: none; } body { background: none; } }
`;
