/** Asks one question for each kind of obstacle. */

import { InputError } from '../../../../../util/errors.ts';
import { listed, plainText, shellWord } from '../../../../../util/text.ts';
import type { Obstacle } from '../../../decide/obstacles.ts';
import { askOrDecline } from '../ask.ts';
import type { InitContext, InitFlags } from '../types.ts';

interface Question {
  readonly kind: Obstacle['kind'];
  readonly about: string;
  readonly question: string;
  readonly flag: string;
  /** Undefined: the flags leave the question open. `--yes` accepts no loss. */
  readonly answerIn: (flags: InitFlags) => boolean | undefined;
}

const QUESTIONS: readonly Question[] = [
  {
    kind: 'share',
    about:
      'These bind mounts are network shares. A copy can keep them if its node has the same share mounted:',
    question: 'Keep these mounts?',
    flag: '--keep-shares',
    answerIn: ({ keepShares, yes }) => keepShares ?? (yes || undefined),
  },
  {
    kind: 'device',
    about: 'These devices and files were not found on every target node:',
    question: 'Let a copy run without them until the failback?',
    flag: '--without-devices',
    answerIn: ({ withoutDevices }) => withoutDevices,
  },
  {
    kind: 'cores',
    about: 'These VMs have more cores than a target node, and cannot start there:',
    question: 'Let a copy run with fewer cores until the failback?',
    flag: '--fewer-cores',
    answerIn: ({ fewerCores }) => fewerCores,
  },
];

/** Returns the obstacles whose answer the operator accepts. */
export async function askAbout(obstacles: readonly Obstacle[], context: InitContext): Promise<Obstacle[]> {
  const { flags, log } = context;
  const accepted = obstacles.filter(({ kind }) => kind === 'unused');
  for (const { kind, about, question, flag, answerIn } of QUESTIONS) {
    const open = obstacles.filter((obstacle) => obstacle.kind === kind);
    if (open.length === 0) continue;
    show(about, open, context);
    if (answerIn(flags) ?? (await askOrDecline(context, question, true))) accepted.push(...open);
    else log(`To allow ${kind === 'share' ? 'this' : 'a reduced copy'}, run \`proxwarden init ${flag}\`.`);
  }
  return [
    ...accepted,
    ...(await askAboutData(
      obstacles.filter(({ kind }) => kind === 'data'),
      context,
    )),
  ];
}

async function askAboutData(open: readonly Obstacle[], context: InitContext): Promise<Obstacle[]> {
  const { asker, flags, log } = context;
  const labels = open.map(labelOf);
  if (labels[0] === undefined) return [];
  show(
    'This data is in no backup, so it blocks a failover. If you drop a mount, the copy starts without its data:',
    open,
    context,
  );
  let chosen = flags.dropMount ?? [];
  if (asker !== null && !flags.yes && flags.dropMount === undefined)
    for (;;) {
      const answer = await asker.ask(`Which mounts may a copy drop (for example ${labels[0]})?`, 'none');
      chosen = answer.split(/[\s,]+/).filter((word) => !/^(?:|no?|none)$/i.test(word));
      if (chosen.every((label) => labels.includes(label))) break;
      log(`Enter some of ${listed(labels, 20)}, or none.`);
    }
  const kept = labels.find((label) => !chosen.includes(label));
  if (kept !== undefined)
    log(
      `To keep the data, put it on a volume with backup=1, or on a network share and run \`proxwarden init --root-shell\`. To drop a mount instead, run for example \`proxwarden init --drop-mount ${shellWord(kept)}\`.`,
    );
  return open.filter((obstacle) => chosen.includes(labelOf(obstacle)));
}

/** Null: `--drop-mount` names only these mounts. */
export function unknownMountsError(
  known: readonly string[],
  { dropMount = [] }: InitFlags,
): InputError | null {
  const unknown = dropMount.filter((label) => !known.includes(label));
  if (unknown.length === 0) return null;
  return new InputError(
    `--drop-mount names no mount that backups lack: ${plainText(listed(unknown, 20), 500)}`,
    {
      hint:
        known.length === 0
          ? 'no protected guest has one'
          : `choose from ${plainText(listed(known, 20), 500)}`,
    },
  );
}

export function labelOf({ guest, name }: Pick<Obstacle, 'guest' | 'name'>): string {
  return `${guest.name}:${plainText(name, 200)}`;
}

function show(about: string, obstacles: readonly Obstacle[], { log }: InitContext): void {
  log(`\n${about}`);
  for (const each of obstacles)
    log(`  ${labelOf(each)}${each.detail === each.name ? '' : ` (${plainText(each.detail, 200)})`}`);
}
