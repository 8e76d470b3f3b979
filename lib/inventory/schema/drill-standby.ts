/** Settings for drills and standbys, which act before anything has failed. */
import * as z from 'zod';
import * as f from './fields.ts';

const TIME_WINDOW = /^(\d\d):(\d\d)-(\d\d):(\d\d)$/;

const drill = f
  .strict({
    every: f
      .duration({ minMs: 86_400_000 })
      .optional()
      .describe(
        'So long after its last test it is due again. Default: it is tested when you type `proxwarden drill`.',
      )
      .meta({ written: ['7d'] }),
    between: f
      .text(/^([01]\d|2[0-3]):[0-5]\d-([01]\d|2[0-3]):[0-5]\d$/, 'two times of day', '01:00-05:00')
      .transform((text) => {
        const [, fromHour, from, toHour, to] = TIME_WINDOW.exec(text) ?? [];
        return { from: Number(fromHour) * 60 + Number(from), to: Number(toHour) * 60 + Number(to) };
      })
      .optional()
      .describe("When tests may begin, by the clock of ProxWarden's machine. Default at any time.")
      .meta({ written: ['01:00-05:00'] }),
    expect: z
      .enum(['answers', 'starts'])
      .optional()
      .describe(
        'What a copy without a network has to do: pass its checks, or only start and stay up. `starts` is for a service that needs another machine to start, such as a database elsewhere. Default answers.',
      ),
  })
  .refine(({ every, between }) => every !== undefined || between === undefined, {
    error: f.issueMessage('says when, and not how often', 'add every: 7d'),
    path: ['between'],
  });

const standby = f.strict({
  node: f.targetName
    .describe('One of the guest\u2019s `nodes`. While the guest runs there, it has no standby.')
    .meta({ written: ['pve2'] }),
});

export const drillAndStandbyShape = {
  drill: z
    .union([
      z.literal('never', {
        error: f.issueMessage(
          'is neither never nor a plan',
          'write drill: { every: 7d, between: 01:00-05:00 }',
        ),
      }),
      drill,
    ])
    .optional()
    .describe(
      'check-and-failover tests by itself whether it would come back (`proxwarden drill`), one guest at a time and only while all is well. Default never.',
    )
    .meta({ written: ['never'] }),
  standby: z
    .union([
      z.literal('off', {
        error: f.issueMessage('is neither off nor a place', 'write standby: { node: pve2 }'),
      }),
      standby,
    ])
    .optional()
    .describe(
      'check-and-failover keeps its newest backup restored there, as a stopped copy without a network, so that a failover only has to start it (`proxwarden standby`). Takes the room of two copies. Default off.',
    )
    .meta({ written: ['off'] }),
};
