/** `agent:` fences: a program of ClusterLabs' fence-agents, and the options that it may get. */

import * as z from 'zod';
import type { SwitchConfig } from '../../model/inventory/fence.ts';
import type { SecretRef } from '../../model/inventory/references.ts';
import * as f from './fields.ts';

const DEFAULT_TIMEOUT_MS = 60_000;

/**
 * These agents do not switch power: a node that they have "fenced" keeps running its guests on its local disks. They
 * cut storage or network, always report success, or only wait for an operator.
 */
const NON_POWER_AGENTS = new Set(
  'ack_manual aws_vpc aws_vpc_net brocade cisco_mds compute crosslink dummy evacuate heuristics_ping heuristics_resource ifmib kdump mpath recorder sanbox2 sbd scsi'
    .split(' ')
    .map((name) => `fence_${name}`),
);

/** `missing_as_off` turns a wrong plug into "off"; the other options let an inventory run programs or write files. */
const REFUSED_OPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(action|option)$/, 'is set by ProxWarden'],
  [/^network_fencing$/, 'would disconnect the network but leave the power on'],
  [/^missing_as_off$/, 'would report a nonexistent plug as off'],
  [
    /(_path|_script|^exec|_file|^debug|^logfile|^ssh_options|^kubeconfig|^openrc)$/,
    'names a program or file, which is not allowed in an inventory',
  ],
  [/^(delay|power_wait|random_sleep_range)$/, 'would only delay fencing'],
];
const SECRET_OPTION = /(passw(or)?d|secret|token|apikey|_key$)/;

const optionName = f.text(/^[a-z][a-z0-9_]*$/, "an option name from the agent's man page", 'ip');
// A line break would start another option.
const optionValue = z
  .union([
    z
      .string()
      .max(500)
      .regex(/^[^\r\n]*$/, { error: f.issueMessage('must be one line', 'for example 10.0.0.9') }),
    z.number(),
    z.boolean(),
  ])
  .transform((value) => (typeof value === 'boolean' ? (value ? '1' : '0') : String(value)));

export const agent = f
  .strict({
    name: f
      .text(/^fence_[a-z0-9_]+$/, 'the name of a fence agent', 'fence_ipmilan')
      .describe('Name of the agent in /usr/sbin (package fence-agents).')
      .meta({ written: ['fence_ipmilan'] }),
    options: z
      .record(optionName, optionValue)
      .optional()
      .describe('Options from the agent’s man page. Secrets and paths are not allowed.')
      .meta({ written: [{ ip: '10.0.0.9', username: 'admin', lanplus: 1 }] }),
    password: f.secretRef.optional().describe('Reference to the device’s password.'),
    secrets: z
      .record(optionName, f.secretRef)
      .optional()
      .describe('Other secret options, such as snmp_priv_passwd, each as env:NAME or file:PATH.'),
    timeout: f.duration({ maxMs: 600_000 }).optional().describe('Timeout per call. Default 60s.'),
  })
  .transform((given, context): SwitchConfig => {
    const { name, options = {}, secrets = {}, password, timeout } = given;
    if (NON_POWER_AGENTS.has(name))
      return f.refuse(context, `${name} does not switch the power of a node`, 'use a power fence agent', [
        'name',
      ]);
    for (const [where, keys] of [
      ['options', Object.keys(options)],
      ['secrets', Object.keys(secrets)],
    ] as const)
      for (const key of keys) {
        const [, why] = REFUSED_OPTIONS.find(([pattern]) => pattern.test(key)) ?? [];
        if (why !== undefined) f.refuse(context, why, 'remove the option', [where, key]);
        else if (where === 'options' && SECRET_OPTION.test(key))
          f.refuse(context, 'is a secret', 'move it to password or secrets', [where, key]);
      }
    const all: Record<string, SecretRef> = { ...secrets, ...(password === undefined ? {} : { password }) };
    return { driver: 'agent', agent: name, options, secrets: all, timeoutMs: timeout ?? DEFAULT_TIMEOUT_MS };
  });
