// Chains ProxWarden's steps for one guest. Copy this file and adapt it.
//
//   proxwarden script steps.mjs db       check db, and recover it if that is due
//   proxwarden script steps.mjs db 901   if db is healthy, also back it up and
//                                        restore that backup as stopped vmid 901
const [guest, vmid] = argv._;
if (guest === undefined) {
  console.error('usage: proxwarden script steps.mjs GUEST [VMID]');
  process.exit(2);
}

/** Runs one step and returns its JSON. Any other exit code ends the script. */
async function step(words, codes = [0]) {
  const ran = await $({ nothrow: true, quiet: true })`proxwarden ${words} --json`;
  if (codes.includes(ran.exitCode)) return JSON.parse(ran.stdout);
  console.error(ran.stderr.trim() || ran.stdout.trim());
  return process.exit(ran.exitCode ?? 1);
}

// 3: unhealthy, or an action is planned. 4: blocked.
await step(['check', guest, '--count'], [0, 3, 4]);
const { plan, decisions } = await step(['decide', guest], [0, 3, 4]);

for (const { container, kind, why, verdict, gates } of decisions) {
  console.log(`${container}: ${why}`);
  if (plan !== null) {
    const { text } = await step(['failover', container, '--plan', plan]);
    console.log(text);
  } else if (verdict.kind !== 'healthy') {
    for (const { ok, flip } of gates) if (!ok && flip) console.log(`  ${flip}`);
    process.exitCode = kind === 'blocked' ? 4 : 3;
  } else if (vmid !== undefined) {
    const [{ volid }] = await step(['backup', 'create', container]);
    const { node } = await step(['restore', container, '--backup', volid, '--vmid', vmid]);
    console.log(`restored ${volid} on ${node} as ${vmid}`);
  }
}
