// Collects the licenses of all bundled packages. Most of them require their text to be shipped with the code.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The `node_modules/@scope/name/` prefix of a file, also for a nested package. */
const PACKAGE = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//;
const TEXT = /^(licen[cs]e|copying|notice)\b/i;
/** The license texts of code that a package embeds, often without shipping them: `PACKAGE/EMBEDDED.txt`. */
const EMBEDDED = 'scripts/dev/embedded-licenses';
/** The comment with which esbuild begins each module in a package that is a bundle itself, as zx is. */
const EMBEDDED_MODULE = /^\/\/ node_modules\/@?((?<=@)[^/]+\/[^/]+|[^/]+)\//gm;

/**
 * The licenses of what the package embeds. Throws if one of its bundled `files` names a package without a text here.
 * @param {string} name
 * @param {readonly string[]} files
 */
function embeddedIn(name, files) {
  const directory = join(EMBEDDED, name);
  const texts = existsSync(directory) ? readdirSync(directory).toSorted() : [];
  for (const file of files)
    for (const [, embedded = ''] of readFileSync(file, 'utf8').matchAll(EMBEDDED_MODULE)) {
      const text = `${embedded.replace('/', '-')}.txt`;
      if (!texts.includes(text))
        throw new Error(`${file} embeds ${embedded}; put its license into ${join(directory, text)}`);
    }
  return texts.map(
    (text) =>
      `${basename(text, '.txt')}, embedded in ${name}\n\n${readFileSync(join(directory, text), 'utf8').trim()}\n`,
  );
}

/**
 * Returns the name, version and license of each bundled package and of what it embeds, followed by the `notices` found
 * in the code itself. Throws if a package has no license file: it needs a manual review first.
 * @param {import('esbuild').Metafile} metafile
 * @param {readonly import('esbuild').OutputFile[]} notices
 */
export function licencesOf({ outputs }, notices) {
  /** @type {Map<string, string[]>} */
  const folders = new Map();
  for (const { inputs } of Object.values(outputs))
    for (const [file, { bytesInOutput }] of Object.entries(inputs)) {
      const folder = PACKAGE.exec(file)?.[1];
      if (bytesInOutput > 0 && folder !== undefined)
        folders.set(folder, [...(folders.get(folder) ?? []), file]);
    }
  const parts = [...folders]
    .toSorted(([a], [b]) => a.localeCompare(b))
    .flatMap(([folder, files]) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      const texts = readdirSync(folder).filter((file) => TEXT.test(file));
      if (texts.length === 0)
        throw new Error(`${name} ${version} (${license}) has no license file; check ${folder}`);
      const text = texts.map((file) => readFileSync(join(folder, file), 'utf8').trim()).join('\n\n');
      return [`${name} ${version} (${license})\n\n${text}\n`, ...embeddedIn(name, files)];
    });
  const inside = [...new Set(notices.map(({ text }) => text.trim()))];
  if (inside.length > 0) parts.push(`Notices in the bundled code\n\n${inside.join('\n\n')}\n`);
  return `ProxWarden contains code from the following packages, under these licenses.\n\n${parts.join(`\n${'-'.repeat(80)}\n\n`)}`;
}
