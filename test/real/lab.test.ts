/** Plays the sequences of `npm run test:real` in the lab. SEQUENCE=a,b selects by label; SHOW=1 prints the transcripts. */
import { test } from 'node:test';
import { messageOf } from '../../lib/util/errors.ts';
import { LabDriver } from './lab-driver.ts';
import { loadVariants, play } from './sequence.ts';

const words = (process.env['SEQUENCE'] ?? '').split(',');

for (const variant of await loadVariants()) {
  if (!words.some((word) => variant.label.includes(word))) continue;
  test(`sequence ${variant.label}`, async (t) => {
    const driver = new LabDriver(variant.topology);
    t.after(() => {
      if (process.env['SHOW'] !== undefined) console.log(driver.transcript.join('\n'));
      driver.close();
    });
    try {
      await driver.clock.run(play(variant, driver, (kind, text) => driver.log(`${kind}: ${text}`)));
    } catch (error) {
      throw new Error(`${driver.transcript.slice(-40).join('\n')}\n${messageOf(error)}`, { cause: error });
    }
  });
}
