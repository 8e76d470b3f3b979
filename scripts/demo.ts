import { join } from 'node:path';
import { defineCommand } from '../lib/cli/command.ts';
import { runDemo } from '../lib/lab/cli/demo.ts';
import { runIfMain } from './run-if-main.ts';

export const demo = defineCommand({
  flags: (y) => y.example('$0 demo', 'needs no cluster or setup; shows live progress in a terminal'),
  run: (_args, invocation, commands) => runDemo(invocation, commands, join(import.meta.dirname, '..')),
});

runIfMain(import.meta.url);
