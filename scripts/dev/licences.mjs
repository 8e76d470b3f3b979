// Collects the licenses of all bundled packages. Most of them require their text to be shipped with the code.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The `node_modules/@scope/name/` prefix of a file, also for a nested package. */
const PACKAGE = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//;
const TEXT = /^(licen[cs]e|copying|notice)\b/i;

/**
 * Returns the name, version and license of each bundled package, followed by the `notices` found in the code itself,
 * because packages embed third-party code. Throws if a package has no license file: it needs a manual review first.
 * @param {import('esbuild').Metafile} metafile
 * @param {readonly import('esbuild').OutputFile[]} notices
 */
export function licencesOf({ outputs }, notices) {
  const folders = new Set();
  for (const { inputs } of Object.values(outputs))
    for (const [file, { bytesInOutput }] of Object.entries(inputs)) {
      const folder = PACKAGE.exec(file)?.[1];
      if (bytesInOutput > 0 && folder !== undefined) folders.add(folder);
    }
  const parts = [...folders]
    .toSorted((a, b) => a.localeCompare(b))
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      const texts = readdirSync(folder).filter((file) => TEXT.test(file));
      if (texts.length === 0)
        throw new Error(`${name} ${version} (${license}) has no license file; check ${folder}`);
      const said = texts.map((file) => readFileSync(join(folder, file), 'utf8').trim()).join('\n\n');
      return `${name} ${version} (${license})\n\n${said}\n`;
    });
  const inside = [...new Set(notices.map(({ text }) => text.trim()))];
  if (inside.length > 0) parts.push(`Notices in the bundled code\n\n${inside.join('\n\n')}\n`);
  return `ProxWarden contains code from the following packages, under these licenses.\n\n${parts.join(`\n${'-'.repeat(80)}\n\n`)}`;
}
