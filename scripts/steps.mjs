// Chains ProxWarden's steps. Copy this file and adapt it. It also runs with zx.
//
//   proxwarden script steps.mjs db       check db, and recover it if that is due
//   proxwarden script steps.mjs db 901   if db is healthy, also back it up and
//                                        restore that backup as stopped vmid 901
//   proxwarden script steps.mjs --all    check all guests, and recover those that are due
//
// Before you schedule it, read "Single steps" in docs/reference/commands.md.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const { _: given, all = false, ...unknown } = argv;
const isValid = all === true ? given.length === 0 : all === false && [1, 2].includes(given.length);
if (!isValid || Object.keys(unknown).length > 0) {
  console.error('usage: proxwarden script steps.mjs GUEST [VMID], or steps.mjs --all');
  process.exit(2);
}
const [names, vmid] = [given.slice(0, 1), given[1]];

// A clone has the program in dist/, and not on the PATH.
const built = fileURLToPath(new URL('../dist/proxwarden.js', import.meta.url));
const proxwarden = existsSync(built) ? [process.execPath, built] : ['proxwarden'];

/** Runs one step and returns its JSON. Any other exit code ends the script. */
async function step(words, codes = [0]) {
  const ran = await $({ nothrow: true, quiet: true })`${proxwarden} ${words} --json`;
  if (codes.includes(ran.exitCode) && ran.stdout !== '') {
    if (ran.exitCode === 5) process.exitCode = 5;
    return JSON.parse(ran.stdout);
  }
  console.error(ran.stderr.trim() || ran.stdout.trim());
  return process.exit(ran.exitCode ?? 1);
}

// 3: unhealthy, or an action is planned. 4: blocked.
// 5: inconclusive, which must not keep the other guests down.
const codes = all ? [0, 3, 4, 5] : [0, 3, 4];
await step(['check', ...names, '--count'], codes);
const { plan, decisions } = await step(['decide', ...names], codes);

const due = [];
for (const { guest, kind, why, verdict, gates } of decisions) {
  console.log(`${guest}: ${why}`);
  if (['failover', 'start', 'restart'].includes(kind)) due.push(guest);
  else if (verdict.kind !== 'healthy') {
    for (const { ok, remedy } of gates) if (!ok && remedy) console.log(`  ${remedy}`);
    process.exitCode = Math.max(process.exitCode ?? 0, kind === 'blocked' ? 4 : 3);
  } else if (vmid !== undefined) {
    const [{ volid }] = await step(['backup', 'create', guest]);
    const { node } = await step(['restore', guest, '--backup', volid, '--vmid', vmid]);
    console.log(`restored ${volid} on ${node} as ${vmid}`);
  }
}

if (due.length > 0) {
  const result = await step(['failover', ...due, '--plan', plan]);
  for (const { text } of result.operations ?? [result]) console.log(text);
}
