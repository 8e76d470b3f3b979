// yargs formats the help text after every command, in case a caller asks for it. That took 1% of a quiet run.
import { readFileSync } from 'node:fs';

const UNASKED = 'yargs.getInternalMethods().getUsageInstance().cacheHelpMessage();';

/** @type {import('esbuild').Plugin} */
export const yargs = {
  name: 'yargs',
  setup(bundler) {
    bundler.onLoad({ filter: /yargs\/build\/lib\/command\.js$/ }, ({ path }) => {
      const parts = readFileSync(path, 'utf8').split(UNASKED);
      if (parts.length !== 2) throw new Error(`yargs has changed: ${path} lays out the help text elsewhere`);
      return { contents: parts.join('') };
    });
  },
};
